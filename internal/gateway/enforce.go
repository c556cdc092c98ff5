package gateway

import (
	"time"

	"github.com/go-json-experiment/json"

	"andon/correction"
	"andon/internal/gateway/explain"
	"andon/internal/gateway/follow"
	"andon/internal/lib/bus"
	"andon/order"
)

// features is what this gateway can enforce, and which fields of corrections it knows.
var features = append([]string{
	string(correction.Access), string(correction.Access) + ".linked", string(correction.Rate), string(correction.Capability) + ".disable",
	string(correction.Capability) + ".clamp", string(correction.Capability) + ".filter", string(correction.Capability) + ".pin", string(correction.Capability) + ".instruct",
	string(correction.Use) + ".declared", string(correction.Use) + ".inferred", string(correction.Use) + ".acknowledge", string(correction.Stop),
}, correction.KnownNeeds()...)

// Version is the version of the program. Release builds set it.
var Version = "dev"

// enforcer is the gateway as package follow uses it.
type enforcer struct{ g *Gateway }

// Enforce compiles an order, makes it the active policy, and then sweeps the running calls. In
// this sequence no call is missed. It returns how many calls it ended.
func (e enforcer) Enforce(o *follow.Ordered) (cut int, err error) {
	g := e.g
	before := g.current.Load()
	if before == nil { // The gateway serves nothing yet, so this delays no restriction.
		g.counters.AwaitLoad(g.stopped)
	}
	known := before
	if o.Afresh {
		known = nil
	}
	rl, err := g.ruleBy(o, known)
	if err != nil {
		return 0, err
	}
	rl.screens = g.newScreens(rl, before)
	if was := g.current.Swap(rl); was != nil && was != rl {
		close(was.over)
	}
	cut = g.sweep(rl)
	g.captures.keep(before, rl, g.lease.Over(g.clock.Mono()))
	return cut, nil
}

// ruleBy compiles an order. It takes over what has not changed from before, which may be nil.
func (g *Gateway) ruleBy(o *follow.Ordered, before *ruleset) (*ruleset, error) {
	mode := correction.Enforce
	if g.cfg.Observes() {
		mode = correction.Shadow
	}
	rl, err := compile(g.catalog().WidenStops(o.State), g.emergencies.Resolve(g.catalog(), o.Emergencies), before, o.Lists, mode)
	if err != nil {
		return nil, err
	}
	rl.policy = rl.policy.WithPseudonyms(g.pseudo.Of, o.State.ListsPseudonyms())
	return rl, nil
}

// resume puts the stored order in force when the gateway starts. No call runs yet.
func (g *Gateway) resume(o *follow.Ordered) error {
	rl, err := g.ruleBy(o, nil)
	if err != nil {
		return err
	}
	rl.screens = g.newScreens(rl, nil)
	g.current.Store(rl)
	return nil
}

func (e enforcer) InForce() *follow.InForce {
	rl := e.g.current.Load()
	if rl == nil || rl.provisional {
		return nil
	}
	return &follow.InForce{Revision: rl.revision, Head: rl.head, Corrections: rl.policy.Len(), Lists: rl.lists}
}

func (e enforcer) Recheck() { e.g.sweep(e.g.current.Load()) }

// NextChange is the next time after the given one at which a correction begins or ends, or a key
// expires.
func (e enforcer) NextChange(after time.Time) time.Time {
	rl := e.g.current.Load()
	if rl == nil {
		return time.Time{}
	}
	next, expiry := rl.policy.NextChange(after), rl.keys.NextExpiry(after)
	if next.IsZero() || !expiry.IsZero() && expiry.Before(next) {
		return expiry
	}
	return next
}

// Describe fills in a heartbeat.
func (e enforcer) Describe(b *order.Beat) {
	g := e.g
	k := g.catalog()
	b.Version = Version
	b.Started = g.started
	b.Live = int64(g.live.len())
	b.Probing = g.probes.announced
	b.Notice = g.notice()
	b.Escaped = g.restartCheck.ListEscaped()
	b.Knows = &order.Knows{
		Identity:   g.cfg.Identity.Mode,
		Countries:  g.geo.Loaded() || g.cfg.CountryHeader != "",
		Surface:    g.cfg.Surface,
		Pseudonyms: g.pseudo.ID(),
		Requests:   true,
		Related:    true,
		Previews:   true,
	}
	k.Describe(b)
	if rl := g.current.Load(); rl != nil {
		b.Hits, b.Shadows = g.hits.Report(rl.policy)
		b.PinMismatches = g.pinCheck.List(k, rl.policy)
	}
	repeatFor := 2*g.cfg.Lease + 10*time.Second
	b.Served = g.versions.Report(!b.Stale, repeatFor)
	b.PromptChanges = g.promptChanges.Report(time.Now(), !b.Stale, repeatFor)
}

func (e enforcer) Retry(retries map[string]uint64) { e.g.failovers.ApplyRetries(retries, time.Now()) }

// listsNow returns the named lists that the active policy uses.
func (g *Gateway) listsNow() correction.Lists {
	if rl := g.current.Load(); rl != nil {
		return rl.lists.Policy()
	}
	return nil
}

// listenQuestions answers the control plane's questions: why a request was decided as it was,
// what a correction would have done, which requests it has recorded, and what a snapshot for
// evidence holds.
func (g *Gateway) listenQuestions(b Bus) error {
	if _, err := b.Subscribe(order.SubjectExplain, func(m bus.Msg) {
		var q order.ExplainRequest
		if json.Unmarshal(m.Data, &q) != nil {
			return
		}
		d := g.decisions.Find(q.RequestID)
		if d == nil {
			d = explain.FromRecord(g.cfg.Name, q.RequestID, g.recorder.Request(q.RequestID))
		}
		if d == nil && q.All {
			d = &order.Decision{Gateway: g.cfg.Name}
		}
		if d == nil {
			return
		}
		if data, err := follow.Encode(d); err == nil {
			m.Respond(data)
		}
	}); err != nil {
		return err
	}
	if _, err := b.Subscribe(order.SubjectLive, func(m bus.Msg) {
		if live, err := g.preview(m.Data); err == nil {
			if data, err := follow.Encode(live); err == nil {
				m.Respond(data)
			}
		}
	}); err != nil {
		return err
	}
	if _, err := b.Subscribe(order.SubjectPreviews, g.onPreviews); err != nil {
		return err
	}
	if err := g.listenRecorded(b); err != nil {
		return err
	}
	_, err := b.Subscribe(order.Named(order.SubjectSnapshot, g.cfg.Name), g.onSnapshot)
	return err
}
