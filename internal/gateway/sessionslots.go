package gateway

import (
	"cmp"
	"slices"
	"strconv"

	"andon/correction"
	"andon/internal/gateway/autonomy"
	"andon/internal/gateway/limit"
	"andon/internal/lib/timex"
)

// takeSlots counts a call under session_parallel on all gateways, and returns the rule that refuses it, or nil.
// The sessions have already counted it exactly on this gateway.
func (se *sessionStage) takeSlots(c *call, rules []*correction.Rule) *correction.Rule {
	if se.x.probe != nil {
		return nil
	}
	for _, r := range rules {
		most, capped := r.Correction.Params.Clamp[autonomy.Parallel]
		if !capped {
			continue
		}
		for _, name := range se.listSlotNames(c) {
			key := limit.Key{Rule: r.Correction.ID, Value: "\x00parallel " + strconv.FormatUint(name, 16)}
			if !se.takeSlot(c, key, limit.Spec{Limit: int64(min(most, 1<<40))}) {
				return r
			}
		}
	}
	return nil
}

// listSlotNames returns the hashes under which the call counts as running. All gateways compute the same ones.
func (se *sessionStage) listSlotNames(c *call) (names []uint64) {
	for _, w := range se.work {
		switch origin := w.of.Origin(); {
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

// freeSlots ends the call's part under session_parallel.
func (se *sessionStage) freeSlots(mono int64) {
	for i := range se.slots {
		se.slots[i].Free(se.x.g.limits.Now(mono))
	}
	se.slots = se.slots[:0]
}
