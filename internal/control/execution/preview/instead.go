package preview

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
)

// A fallback may itself be refused to some callers. They are refused, while others get the
// fallback's answers.

// mostRefusers is how many such corrections are reported and previewed.
const mostRefusers = 5

// refuserOf is a correction in force that refuses a fallback to some callers.
type refuserOf struct {
	correction.Correction
	instead api.Instead
}

// refusers returns the corrections in force that refuse a correction's fallbacks to some of
// its callers. Those that refuse them to all are already considered in instead. The caller
// must not hold mu.
func (c *Service) refusers(cor *correction.Correction, id string, instead []api.Instead) (out []refuserOf) {
	if !slices.ContainsFunc(instead, func(i api.Instead) bool { return i.By != "" }) {
		return nil
	}
	models, now := c.fleet.Models(), c.EarliestNow()
	c.RLock()
	defer c.RUnlock()
	for _, r := range c.Unended() {
		if r.ID == id || len(r.Scope.Models) == 0 || r.Mode == correction.Shadow || r.StateAt(now) != "active" || !refusesCallers(&r.Correction) || apartFrom(&r.Scope, &cor.Scope) {
			continue
		}
		for _, i := range instead {
			at := func(model string) bool {
				return slices.Contains(r.Scope.Models, model) || slices.Contains(r.Scope.Models, models[model].Base)
			}
			if i.By != "" && at(i.By) && !at(i.Model) {
				if out = append(out, refuserOf{r.Correction, i}); len(out) == mostRefusers {
					return out
				}
				break
			}
		}
	}
	return out
}

// refusesCallers reports whether a correction refuses some but not all callers.
func refusesCallers(r *correction.Correction) bool {
	return (r.Kind == correction.Access || r.Kind == correction.Stop && r.Level() > 0) &&
		(!onlyModels(&r.Scope) || r.Except != nil || r.Share > 0 && r.Share < 1) && r.BackTo() != correction.BackToAll
}

// apartFrom reports whether two scopes name different callers.
func apartFrom(a, b *correction.Scope) bool {
	for i, l := range CallersOf(a) {
		of := *CallersOf(b)[i]
		if len(*l) > 0 && len(of) > 0 && !slices.ContainsFunc(of, func(v string) bool { return slices.Contains(*l, v) }) {
			return true
		}
	}
	return false
}

// refusedAtFallback warns about callers who are refused instead of getting the fallback.
func (c *Service) refusedAtFallback(cor *correction.Correction, id string, instead []api.Instead) (out []api.Warning) {
	for _, r := range c.refusers(cor, id, instead) {
		who := r.Scope
		who.Models, who.Versions, who.Surfaces = nil, nil, nil
		what := fmt.Sprintf("callers of %s get answers from %s, except some: %s refuses it to ", r.instead.Model, r.instead.By, r.ID)
		switch {
		case AllowsOnly(&r.Correction):
			what += "everyone except " + who.String()
		case onlyModels(&who) || who.All:
			what += "a part of them"
		default:
			what += who.String()
		}
		out = append(out, api.Warning{Code: "fallback_refused", Field: "fallback", Detail: what + ". They are refused"})
	}
	return out
}

// substituted subtracts callers who are refused at the fallback from the number of
// substituted requests, if gateways can count them.
func (c *Service) substituted(ctx context.Context, v *api.Preview, cor *correction.Correction) {
	if v.Substituted == nil || !onlyModels(&cor.Scope) || cor.Except != nil {
		return
	}
	for _, r := range c.refusers(cor, cor.ID, v.Instead) {
		probe := r.Correction
		probe.Scope.Models, probe.Scope.Versions, probe.StartsAt, probe.AppliedAt = []string{r.instead.Model}, cor.Scope.Versions, time.Time{}, time.Time{}
		m, err := c.count(ctx, &probe)
		if err != nil {
			return
		}
		*v.Substituted = max(0, *v.Substituted-m.Refused)
	}
}

const (
	mostInstead = 50 // models in one answer
	mostHops    = 4  // fallbacks of fallbacks that a gateway follows
)

// Instead returns what callers get instead of each model that a correction refuses,
// considering the stops that are in force for everyone. It is empty if the correction
// refuses no model. The caller must not hold mu.
func (c *Service) Instead(cor *correction.Correction) []api.Instead {
	if !c.hasInstead(cor) {
		return nil
	}
	p := insteadProbe{cor: cor, stop: probeStop(cor), models: c.fleet.Models(), now: correction.At(c.EarliestNow())}
	c.RLock()
	stops := append(stopsOfVersions(c.State, c.EarliestNow()), p.stop)
	c.RUnlock()
	var err error
	if p.asked, err = correction.Compile(stops); err == nil {
		p.atFallback, err = correction.Compile(slices.DeleteFunc(slices.Clone(stops), func(o correction.Correction) bool { return o.ID != p.stop.ID && len(o.Scope.Versions) > 0 }))
	}
	if err != nil {
		c.Log.Error("cannot determine which model answers instead of another", "error", err)
		return nil
	}
	var out []api.Instead
	for _, name := range slices.Sorted(maps.Keys(p.models)) {
		if out = append(out, p.ofModel(name)...); len(out) >= mostInstead {
			return out[:mostInstead]
		}
	}
	return out
}

// insteadProbe finds out what callers get while a correction refuses them.
type insteadProbe struct {
	cor        *correction.Correction
	stop       correction.Correction // that cor works like
	asked      *correction.Policy    // stop and those in force
	atFallback *correction.Policy    // without the stops of versions in force: a pin may decide which version answers
	models     map[string]api.Model
	now        correction.Span
}

// ofModel returns one answer for each group of a model's versions whose callers get the same.
func (p *insteadProbe) ofModel(name string) (out []api.Instead) {
	m := p.models[name]
	named := len(p.cor.Scope.Versions) > 0 && m.Base == ""
	versions := []string{m.Version}
	if named {
		versions = p.cor.Scope.Versions
	} else if m.Base == "" {
		versions = slices.AppendSeq(versions, maps.Values(m.Versions))
		slices.Sort(versions)
		versions = slices.Compact(versions)
	}
	for _, version := range versions {
		view, refused := p.ofVersion(name, version)
		if !refused {
			continue
		}
		at := slices.IndexFunc(out, func(o api.Instead) bool { return o.By == view.By && slices.Equal(o.APIs, view.APIs) })
		if at < 0 {
			at, out = len(out), append(out, view)
		}
		out[at].Versions = append(out[at].Versions, version)
	}
	if len(out) == 1 && !named {
		out[0].Versions = nil
	}
	return out
}

// ofVersion returns what the callers of one version get, if the correction refuses them.
func (p *insteadProbe) ofVersion(name, version string) (view api.Instead, refused bool) {
	m := p.models[name]
	q := core.ModelCalled(&m)
	q.Version = version
	var v correction.Verdict
	p.asked.Decide(&q, p.now, &v)
	if !slices.ContainsFunc(v.Refused, func(r *correction.Rule) bool { return r.Correction.ID == p.stop.ID }) {
		return view, false
	}
	view.Model = name
	if by, apis, ok := followFallbacks(p.atFallback, p.models, m, &v, p.now); ok {
		view.By = by
		if len(apis) < len(core.ModelApis(&m)) {
			view.APIs = apis
		}
		if p.cor.Fallback == "" && p.models[m.Base].Fallback == by && !p.stop.Scope.All && !slices.Contains(p.cor.Scope.Models, m.Base) {
			view.FallbackOf = m.Base // reported, since the base model itself is not refused
		}
	}
	return view, true
}

// hasInstead reports whether a correction refuses models in a way that a fallback may answer. The
// caller must not hold mu.
func (c *Service) hasInstead(cor *correction.Correction) bool {
	if cor.Mode == correction.Shadow || cor.Kind != correction.Stop && (cor.Fallback == "" || cor.Fallback == correction.NoFallback) {
		return false
	}
	if cor.Kind == correction.Capability || cor.Kind == correction.Rate {
		return c.unserved(cor) // else it changes or limits calls, and does not refuse the model
	}
	return true
}

// probeStop returns the stop, for everyone, that a correction works like for the callers that it
// affects.
func probeStop(cor *correction.Correction) correction.Correction {
	probe := correction.Correction{ID: "probe", Kind: correction.Stop, Params: correction.Params{Level: "L3"}, Fallback: cor.Fallback, Reason: cor.Reason,
		Scope: correction.Scope{Models: cor.Scope.Models, Versions: cor.Scope.Versions}}
	if cor.Kind == correction.Stop {
		probe.Params.Level = cor.Params.Level
	}
	probe.Scope.All = len(probe.Scope.Models)+len(probe.Scope.Versions) == 0
	return probe
}

// followFallbacks returns the model that answers instead of m, and on which APIs; ok is false if none
// does. v is the verdict that refuses m, and is overwritten.
func followFallbacks(policy *correction.Policy, models map[string]api.Model, m api.Model, v *correction.Verdict, now correction.Span) (by string, apis []string, ok bool) {
	apis = core.ModelApis(&m)
	for range mostHops {
		next, known := models[v.Fallback(m.Fallback)]
		if apis, ok = common(apis, core.ModelApis(&next)); !known || !ok {
			break
		}
		q := core.ModelCalled(&next)
		if policy.Decide(&q, now, v); v.Allowed() {
			return next.Name, apis, true
		}
		m = next
	}
	return "", nil, false
}

// stopsForAll returns the stops in force that apply to all callers of a model.
func stopsForAll(s *state.State, now time.Time) []correction.Correction {
	return slices.DeleteFunc(stopsOfVersions(s, now), func(o correction.Correction) bool { return len(o.Scope.Versions) > 0 })
}

// stopsOfVersions returns the stops in force that apply to all callers of a model, or of some of its versions.
func stopsOfVersions(s *state.State, now time.Time) (out []correction.Correction) {
	for _, r := range s.List {
		who := r.Scope
		if who.Versions = nil; r.Gone == "" && r.Kind == correction.Stop && r.Mode != correction.Shadow && r.Except == nil && (r.Share == 0 || r.Share == 1) &&
			onlyModels(&who) && r.StateAt(now) == "active" {
			out = append(out, r.Correction)
		}
	}
	return out
}

// partStop is a stop that reaches some callers of a model, as if it reached all of them.
type partStop struct {
	correction.Correction
	who string // " (org acme)"
}

// stopsForSome returns the stops in force that reach some callers of a model, and may reach some
// in a scope.
func stopsForSome(s *state.State, scope *correction.Scope, now time.Time) (out []partStop) {
	for _, r := range s.List {
		if r.Gone != "" || apartFrom(&r.Scope, scope) || r.Kind != correction.Stop || r.Mode == correction.Shadow || len(r.Scope.Versions) > 0 || r.StateAt(now) != "active" ||
			r.Except == nil && (r.Share == 0 || r.Share == 1) && onlyModels(&r.Scope) && r.Returned == nil || r.BackTo() == correction.BackToAll {
			continue
		}
		whole := *r.Keeping(func(*correction.Clause) bool { return false })
		whole.Scope, whole.Except, whole.Share = correction.Scope{All: len(r.Scope.Models) == 0, Models: r.Scope.Models}, nil, 0
		if out = append(out, partStop{whole, partWords(s, r)}); len(out) == mostInstead {
			break
		}
	}
	return out
}

// partWords describes the callers whom a stop reaches, with the dependent systems of the plan among
// them.
func partWords(s *state.State, r *state.Record) string {
	who := correction.Scope{When: r.Scope.When}
	for i, l := range CallersOf(&who) {
		*l = *CallersOf(&r.Scope)[i]
	}
	var words []string
	if !onlyModels(&who) {
		words = append(words, who.String())
	}
	if p := core.Planned(s); p != nil {
		for i := range p.Dependants {
			if d := &p.Dependants[i]; slices.ContainsFunc(d.Orgs, func(o string) bool { return slices.Contains(r.Scope.Orgs, o) }) {
				words = append(words, "dependent system "+d.Name)
			}
		}
	}
	if r.Except != nil {
		words = append(words, "except "+r.Except.Spared())
	}
	if len(r.Returned) > 0 {
		words = append(words, "unless "+r.ID+" is given back to them")
	}
	if len(words) == 0 {
		return ""
	}
	return " (" + strings.Join(words, ", ") + ")"
}

// onlyModels reports whether a scope names only models, or everything.
func onlyModels(s *correction.Scope) bool {
	return len(s.Versions)+len(s.Surfaces)+len(s.Orgs)+len(s.Users)+len(s.Keys)+len(s.Tiers)+len(s.IPs)+len(s.Countries)+len(s.Attributes)+
		len(s.Tools)+len(s.UseCases)+len(s.Sessions)+len(s.Lists) == 0 && s.When == ""
}
