package oversight

import (
	"slices"

	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
)

// boundStop returns a period outside which a stop was never in force. It is zero for other corrections.
func boundStop(c *state.Record) effect.Period {
	if c.Kind != correction.Stop {
		return effect.Period{}
	}
	bounds := effect.Period{From: c.Created()}
	if c.EndRecorded() {
		bounds.Until = c.Changed
	}
	return bounds
}

// checkObservedStop adds a problem if a gateway was in observe mode while a stop was in force. The result is not kept
// in a state.Memo, because a gateway can report such a time after the stop has ended.
func (r *report) checkObservedStop(from *state.State, position int, bounds effect.Period) {
	if bounds.From.IsZero() {
		return
	}
	var observed []effect.Period
	for _, limited := range from.Limited {
		if _, overlaps := limited.Intersect(bounds); overlaps && limited.Observes {
			observed = append(observed, limited.Period)
		}
	}
	if len(observed) == 0 {
		return
	}
	c := from.CorrectionAt(position)
	isOpen := func(p effect.Period) bool { return p.Until.IsZero() }
	if c.Status(r.EarliestNow()).Active() && slices.ContainsFunc(observed, isOpen) {
		return // The stop is already reported as not verified.
	}
	for _, applied := range core.Periods(from, c)("").Periods {
		for _, period := range observed {
			both, overlaps := applied.Intersect(period)
			isEarlier := !both.Until.IsZero() && both.Until.Before(r.Since)
			if !overlaps || isEarlier || both.From.After(r.At) {
				continue
			}
			name := nameCorrection(from, c)
			text := " was not enforced on every gateway on " + formatDay(both.From) + ", because a gateway only observed requests."
			r.addProblem(name+text, c.ID, c.History[0].Entry)
			return
		}
	}
}
