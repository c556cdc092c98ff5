package legalorder

import (
	"slices"
	"time"

	"andon/api"
	"andon/internal/domain/effect"
	"andon/internal/domain/execution/assessment"
)

// contraryDoubts are the doubts that rest on evidence against a correction, so they still matter when they are over.
// The others mean that a confirmation was missing, or are recorded as past gaps.
var contraryDoubts = []api.DoubtCode{
	api.DoubtUnexplainedUsage, api.DoubtUnreviewed, api.DoubtPartialReview, api.DoubtCountsLost, api.DoubtPinMismatch,
	api.DoubtVersionChanged, api.DoubtUnlistedTool, api.DoubtUnknownModel, api.DoubtFallbackBypass, api.DoubtDerivativeServed,
	api.DoubtMasked, api.DoubtJobRunning,
}

// PastDoubt is a period in which Andon had evidence that a correction did not fully work.
type PastDoubt struct {
	Code  api.DoubtCode `json:"code"`
	From  time.Time     `json:"from"`
	Until time.Time     `json:"until,omitzero"` // missing: no end is recorded
}

// AddPastDoubts adds the periods of contraryDoubts from a correction's history, except those that its present doubts show.
func (m *Measure) AddPastDoubts(recorded assessment.Changes) {
	for _, code := range contraryDoubts {
		var from time.Time
		for _, change := range recorded {
			hasDoubt := slices.Contains(change.Doubts, code)
			switch {
			case hasDoubt && from.IsZero():
				from = change.At
			case !hasDoubt && !from.IsZero():
				m.PastDoubts = append(m.PastDoubts, PastDoubt{Code: code, From: from, Until: change.At})
				from = time.Time{}
			}
		}
		isPresent := m.stands() && slices.Contains(m.Doubts, code)
		if from.IsZero() || isPresent {
			continue
		}
		last := PastDoubt{Code: code, From: from}
		if !m.stands() && m.Until.After(from) {
			last.Until = m.Until
		}
		m.PastDoubts = append(m.PastDoubts, last)
	}
}

// listPastDoubts lists the times since the order's deadline at which there was evidence against a correction.
func (m *Measure) listPastDoubts(o *Recorded) (out []string) {
	for _, doubt := range m.PastDoubts {
		period := effect.Period{From: doubt.From, Until: doubt.Until}
		_, matters := period.Intersect(effect.Period{From: o.Deadline, Until: o.Until})
		if matters {
			out = append(out, "correction "+m.ID+" was in doubt "+describePeriod(period)+", when the following applied: "+doubt.Code.Summary())
		}
	}
	return out
}
