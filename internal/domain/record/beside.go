package record

import (
	"slices"
	"time"

	"andon/correction"
	"andon/internal/domain/effect"
	"andon/order"
)

// Beside is what is in force in addition to the previewed correction. A preview considers only
// what affects versions: pins, and corrections that refuse a version. It leaves out those that
// depend on end users, addresses, texts or percentages.
type Beside struct {
	Policy  *correction.Policy // nil: nothing is in force
	Models  effect.Catalog
	Channel effect.Channel // of the gateway's most capable endpoint

	HooksPrecheck bool // whether the gateway's agent hooks are a precheck
	AllOrgs       bool // See order.PreviewsAsk.

	// Cutoff leaves the calls that ended before it uncounted, because ClickHouse has answered for them.
	Cutoff time.Time

	// Unpriced reports whether a model has no price: then a clamp on what sessions spend
	// refuses it.
	Unpriced func(model, derivative string) bool
}

// has reports whether a correction with this id is in force.
func (b Beside) has(id string) (found bool) {
	if b.Policy == nil || id == "" {
		return false
	}
	b.Policy.Each(func(r *correction.Rule) bool {
		found = r.Correction.ID == id
		return !found
	})
	return found
}

// stand adds what else is in force to the plan. The plan's correction must be compiled
// already.
func (p *plan) stand(b Beside, lists correction.Lists) (err error) {
	p.models = b.Models
	p.origins = b.Models.Origins()
	p.usualChannel = b.Channel
	p.agentChannel = effect.ChannelAt(order.NewAgentHooks(b.HooksPrecheck))
	pins := p.c.Params.Pin != ""
	if b.Policy == nil || !pins && !namesVersions(&p.c) {
		return nil
	}
	var all []correction.Correction
	b.Policy.Each(func(r *correction.Rule) bool {
		if c := r.Correction; c.ID != p.c.ID && (c.Params.Pin != "" || pins && (c.Kind == correction.Stop || c.Kind == correction.Access) && namesVersions(c)) && ofProfiles(c) {
			all = append(all, *c)
		}
		return true
	})
	if all == nil {
		return nil
	}
	if pins {
		all = append(all, p.c)
	}
	p.beside, err = correction.CompileWith(all, lists)
	return err
}

func namesVersions(c *correction.Correction) bool {
	if len(c.Scope.Versions)+len(c.Covers) > 0 || correction.WhenAsks(c.Scope.When, "versions") {
		return true
	}
	for _, s := range c.Except.Alternatives() {
		if len(s.Versions) > 0 || correction.WhenAsks(s.When, "versions") {
			return true
		}
	}
	return false
}

// ofProfiles reports whether a correction has the same effect on all calls of a profile.
func ofProfiles(c *correction.Correction) bool {
	if c.Mode == correction.Shadow || c.Level() == 1 || c.Share > 0 && c.Share < 1 || c.ReachesByClaim() || c.Returned != nil {
		return false
	}
	rows := func(s *correction.Scope) bool { return len(s.IPs)+len(s.Countries) > 0 || s.When != "" }
	if rows(&c.Scope) {
		return false
	}
	for _, s := range c.Except.Alternatives() {
		if rows(s) {
			return false
		}
	}
	return true
}

// pinned returns the effect on a call after pins are applied. e is the effect on the call as
// it was made; the version that a pin requires may be refused.
func (w *worker) pinned(q *correction.Request, p *profile, e impact) impact {
	v, own := &w.stands, w.p.c.Params.Pin != ""
	world := effect.World{Policy: w.p.beside, Models: w.p.models, Now: w.p.now}
	asked := world.Models.Requested(q)
	route := effect.NewRoute(asked, w.channel.Constraints())
	w.p.beside.Decide(q, w.p.now, v)
	step := world.Next(&route, v)
	switch {
	case step.Pin == nil, own && (e < reached || step.Pin.Correction.ID != w.p.c.ID):
		return e
	case own && slices.Contains(v.Refused, step.Pin): // It conflicts with another pin.
		return refused
	case step.Kind != effect.ChangeVersion:
		return e
	}
	defer asked.Describe(q)
	route.Model.Describe(q)
	if effect.CoversNameOf(&w.p.c, &asked) { // A pinned request is sent under another name.
		return w.ask(q, p)
	}
	if !own {
		return max(e, w.ask(q, p))
	}
	w.p.beside.Decide(q, w.p.now, v)
	if step = world.Next(&route, v); step.Kind == effect.Refuse && step.Fallback == "" {
		return refused
	}
	return e
}
