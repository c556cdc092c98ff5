package registry

import (
	"slices"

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
	p.Stages = make(map[string]order.Stage, len(b.Stages))
	for name, report := range b.Stages {
		if report.Waiting == nil { // An older gateway does not say, but only a lease makes it open a stage.
			report.Waiting = new(b.Stale && !report.Closed)
		}
		p.Stages[name] = report
	}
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
	case !p.KnowsStages():
		return "is too old to restore access in stages"
	case p.cannotJudge(cl):
		return "is too old to check responses with an eval's judge"
	case cl.Proven && (hasPolicy || p.Seen.IsZero()): // A stage that has passed needs no control plane.
		return ""
	case report.Closed:
		return "closed the restoration stage after losing contact with the control plane"
	case report.IsWaiting(), !hasReported && (!hasPolicy || p.LacksLease):
		return "has not confirmed that it opened the restoration stage"
	}
	return ""
}

// KnowsStages reports whether the gateway obeys correction.Clause. The caller holds mu.
func (p *Point) KnowsStages() bool { return slices.Contains(p.Features, correction.NeedsReturned) }

// KnowsJudges reports whether the gateway checks a stage's responses with the judges of evals. The caller holds mu.
func (p *Point) KnowsJudges() bool {
	return slices.Contains(p.Features, correction.NeedsReturnedJudges)
}

func (p *Point) cannotJudge(cl *correction.Clause) bool {
	return len(cl.Judges) > 0 && !cl.Proven && !p.KnowsJudges()
}

// IsTooOldForStage reports whether the gateway keeps restricting the callers of a correction's newest stage because of
// its release. The caller holds mu.
func (p *Point) IsTooOldForStage(r *state.Record) bool {
	return !p.KnowsStages() || len(r.Returned) > 0 && p.cannotJudge(&r.Returned[len(r.Returned)-1])
}
