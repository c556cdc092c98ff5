package gateway

import (
	"time"

	"andon/internal/gateway/follow"
	"andon/internal/gateway/ruleset"
)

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
	rl, err := g.compile(o, before)
	if err != nil {
		return 0, err
	}
	if before == nil && g.stopped != nil { // For a stored policy, Start loads them.
		g.loadPauses(rl)
	}
	if replaced := g.current.Swap(rl); replaced != nil {
		replaced.MarkReplaced()
	}
	cut = g.sweepAndCount(rl, o.Cuts)
	g.pauses.Wake() // A filter that is new here may have paused sessions already.
	if before != nil && rl.Keys.LacksAnyOf(&before.Keys) {
		g.formerKeys.NoteRevocation()
	}
	g.captures.NoteChange(before, rl, g.lease.Over(g.clock.Mono()))
	return cut, nil
}

// compile compiles an order with the models that its names stand for here. before is the active ruleset, or nil.
func (g *Gateway) compile(o *follow.Ordered, before *ruleset.Ruleset) (*ruleset.Ruleset, error) {
	k := g.catalog()
	resolved := *o
	resolved.State = k.WidenStops(o.State)
	resolved.Emergencies = g.emergencies.Resolve(k, o.Emergencies)
	return g.compiler.Compile(&resolved, k.Classifiers, before)
}

// resume puts the stored order in force when the gateway starts. No call runs yet.
func (g *Gateway) resume(o *follow.Ordered) error {
	rl, err := g.compile(o, nil)
	if err != nil {
		return err
	}
	g.current.Store(rl)
	return nil
}

func (e enforcer) InForce() *follow.InForce {
	rl := e.g.current.Load()
	if rl == nil || rl.IsProvisional {
		return nil
	}
	return &follow.InForce{Revision: rl.Revision, Head: rl.Head, Corrections: rl.Policy.Len(), Lists: rl.Lists}
}

func (e enforcer) Recheck() { e.g.sweep(e.g.current.Load()) }

// NextChange is the next time after the given one at which a correction begins or ends, or a key
// expires.
func (e enforcer) NextChange(after time.Time) time.Time {
	rl := e.g.current.Load()
	if rl == nil {
		return time.Time{}
	}
	next, expiry := rl.Policy.NextChange(after), rl.Keys.NextExpiry(after)
	if next.IsZero() || !expiry.IsZero() && expiry.Before(next) {
		return expiry
	}
	return next
}

func (e enforcer) Retry(retries map[string]uint64) { e.g.failovers.ApplyRetries(retries, time.Now()) }

// A gateway in observe mode (gateway.mode) compiles every correction in shadow mode, so the stages record what it
// would have done. Beyond that, it ignores on_stale, answer_within and keep_alive, uses no fallback, and passes
// on what it does not know (request_03_read_passthrough.go).

// observeWithoutPolicy lets an observing gateway serve before its first policy arrives. With API keys it cannot,
// because the policy has the keys.
func (g *Gateway) observeWithoutPolicy() error {
	if !g.cfg.Observes() || g.cfg.Identity.Mode == "keys" || g.current.Load() != nil {
		return nil
	}
	rl, err := g.compiler.CompileProvisional()
	if err != nil {
		return err
	}
	g.current.Store(rl)
	return nil
}

// isStale reports whether models follow their on_stale setting at this time of the monotonic clock.
func (g *Gateway) isStale(mono int64) bool { return g.lease.Over(mono) && !g.cfg.Observes() }
