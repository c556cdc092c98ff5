package gateway

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/correction"
	"andon/internal/domain/limit"
	"andon/internal/gateway/autonomy"
	"andon/internal/lib/timex"
)

// longestSessionWait is how long a request waits to learn from other gateways which session it continues.
const longestSessionWait = 250 * time.Millisecond

// shared reports whether other gateways count the call's sessions, too.
func (se *sessionStage) shared() bool { return se.x.probe == nil && se.x.g.counters.Peers() > 0 }

// share tells the other gateways what was added to one of the call's sessions, and which new IDs
// lead to it. It never blocks: if the update is dropped, the session's next one makes up for it.
func (se *sessionStage) share(w work, change autonomy.Use, issued ...uint64) {
	if w.parallel || !se.shared() {
		return
	}
	g := se.x.g
	if w.relation != ofOwnSession {
		g.counters.SpreadUpdate(w.of.EncodeUpdate(slices.Concat(w.names, issued), 0, change, g.clock.Mono()))
		return
	}
	var begins uint64
	names := slices.Clone(issued)
	for _, name := range se.names.list() {
		switch {
		case g.autonomy.Get(name) != w.of:
		case se.names.begins && !se.names.announced && name == se.names.last():
			begins, se.names.announced = name, true
		default:
			names = append(names, name)
		}
	}
	if name := se.family.ownName; name != 0 && g.autonomy.Get(name) == w.of {
		names = append(names, name)
	}
	g.counters.SpreadUpdate(w.of.EncodeUpdate(names, begins, change, g.clock.Mono()))
}

// awaitSession waits briefly if the call continues a response that this gateway does not know. A fast
// client can be here before the update of the gateway that served that response, and would otherwise
// begin a new session with every step.
func (se *sessionStage) awaitSession(c *call) {
	x := se.x
	known := func(name uint64) bool { return x.g.autonomy.Get(name) != nil }
	if len(x.env.Session) == 0 || !se.shared() || slices.ContainsFunc(se.names.list(), known) {
		return
	}
	ctx, stop := c.wait(x.r.Context())
	defer stop()
	for range longestSessionWait / firstLook {
		if timex.Sleep(ctx, firstLook) != nil || slices.ContainsFunc(se.names.list(), known) {
			return
		}
	}
}

// takeSlots counts a call under session_parallel and session_agents on all gateways. It returns the rule that refuses
// the call and its clamp, or nil. The sessions have already counted the call exactly on this gateway.
func (se *sessionStage) takeSlots(c *call, rules []*correction.Rule) (by *correction.Rule, clamp string) {
	if se.x.probe != nil {
		return nil, ""
	}
	for _, r := range rules {
		for _, clamp := range [...]string{autonomy.Parallel, autonomy.Agents} {
			most, capped := r.Correction.Params.Clamp[clamp]
			if !capped {
				continue
			}
			for _, name := range se.listSlotNames(c, r, clamp) {
				key := limit.Key{Rule: r.Correction.ID, Value: "\x00" + strings.TrimPrefix(clamp, "session_") + " " + strconv.FormatUint(name, 16)}
				if !se.takeSlot(c, key, limit.Spec{Limit: int64(min(most, 1<<40))}) {
					return r, clamp
				}
			}
		}
	}
	return nil, ""
}

// listSlotNames returns the hashes under which the call counts as running for a clamp. All gateways compute the same ones.
func (se *sessionStage) listSlotNames(c *call, r *correction.Rule, clamp string) (names []uint64) {
	for _, w := range se.work {
		_, applies := w.judges.FindLimit(r, clamp)
		switch origin := w.of.Origin(); {
		case !applies:
		case clamp == autonomy.Agents:
			if name := se.nameAgentSlot(w); name != 0 {
				names = append(names, name)
			}
		case w.claim != 0:
		case w.parallel:
			names = append(names, se.callerHash(c))
		case len(se.x.env.Session) > 0:
			names = append(names, cmp.Or(origin, se.names.list()[0]))
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// takeSlot reserves one place in a bucket. Among several gateways it waits for up to longestShare, because an
// agent's next call can arrive here before the news that its last one has ended elsewhere.
func (se *sessionStage) takeSlot(c *call, key limit.Key, spec limit.Spec) bool {
	g := se.x.g
	giveUp := g.clock.Mono() + int64(longestShare)
	for {
		mono := g.clock.Mono()
		slot, no, ok := g.limits.Take(key, spec, g.limits.Now(mono), limit.Ask{N: 1})
		if ok {
			se.slots = append(se.slots, slot)
			return true
		}
		if mono >= giveUp || !no.Share && !se.shared() {
			return false
		}
		ctx, stop := c.wait(se.x.r.Context())
		err := timex.Sleep(ctx, firstLook)
		stop()
		if err != nil {
			return false
		}
	}
}

// freeSlots ends the call's part under session_parallel and session_agents.
func (se *sessionStage) freeSlots(mono int64) {
	for i := range se.slots {
		se.slots[i].Free(se.x.g.limits.Now(mono))
	}
	se.slots = se.slots[:0]
}
