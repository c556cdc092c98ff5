package registry

import (
	"andon/correction"
	"andon/internal/control/state"
	"andon/order"
)

// noteStages applies the stages of a heartbeat. The caller holds mu.
func (p *Point) noteStages(b *order.Beat) {
	p.Stages = nil
	if len(b.Stages) == 0 || len(b.Stages) > order.MaxStages {
		return
	}
	p.Stages = b.Stages
}

// ListWithheldStages returns the stages of a correction whose callers the gateway may still restrict. why completes a
// sentence that begins with the gateway, and is "" if there are none. The caller holds mu.
func (p *Point) ListWithheldStages(r *state.Record) (names []string, why string) {
	for i := range r.Returned {
		if reason := p.explainWithheld(&r.Returned[i], r.Revision); reason != "" {
			names = append(names, r.Returned[i].Stage)
			why = reason
		}
	}
	return names, why
}

// explainWithheld says why the gateway may not obey a clause of a correction with this revision, or returns "".
func (p *Point) explainWithheld(cl *correction.Clause, revision uint64) string {
	report, hasReported := p.Stages[cl.Stage]
	hasPolicy := p.Revision >= revision
	switch {
	case cl.Proven && (hasPolicy || p.Seen.IsZero()): // A stage that has passed needs no control plane.
		return ""
	case report.Closed:
		return "closed the restoration stage after losing contact with the control plane"
	case report.IsWaiting(), !hasReported && (!hasPolicy || p.LacksLease):
		return "has not confirmed that it opened the restoration stage"
	}
	return ""
}
