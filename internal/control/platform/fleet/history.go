package fleet

import (
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/state"
	"andon/internal/domain/execution/assessment"
	"andon/internal/domain/execution/probe/verdict"
)

// AssessHistory returns a correction's assessment together with the recorded changes of its verdict. Documents use it
// to say what held at the time that they describe. The caller holds mu.
func (c *Service) AssessHistory(s *state.State, r *state.Record) assessment.History {
	return assessment.History{
		Finding:   assessment.Reduce(c.Assess(s, r)),
		Recorded:  s.Assessments.Of(r.ID),
		IsApplied: c.IsApplied(s, r),
		HasEnded:  r.Status(c.EarliestNow()).Ended(),
	}
}

// AddAssessment adds the assessment to an incident's correction. The caller holds mu.
func (c *Service) AddAssessment(s *state.State, x *api.IncidentCorrection, r *state.Record) {
	probed := c.above.Probes.Verified(s, r, "", 0)
	x.Assessment = c.assessWith(s, r, probed)
	counted := api.Correction{Correction: r.Correction, CurrentStatus: x.Status, Assessment: x.Assessment, Held: r.Held, Hits: c.viewHits(s, r)}
	x.NoMatchYet = counted.HasNoMatchYet()
	if x.Status.Active() && probed != nil {
		x.Warning = probed.Warning
	}
}

// assessEnded returns the last assessment of a correction that has ended without an open bypass, or nil if that is not
// known. Memory has the texts of its doubts for a while. After that, and after a restart, the ledger has their codes.
func (c *Service) assessEnded(s *state.State, r *state.Record, probed *api.Verified) *api.Assessment {
	kept := c.above.Probes.LastAssessment(r)
	if probed != nil && verdict.Failed(probed.State) && kept != nil && !kept.HasFailed() { // The probes before a lift are newer.
		var found Findings
		c.addProbeDoubts(&found, r, probed)
		return found.conclude()
	}
	recorded := s.Assessments.Of(r.ID).Last().Without(api.DoubtSourceBypassed).Expand()
	if kept == nil || kept.Verdict == api.VerdictPending && recorded != nil {
		return recorded
	}
	return kept
}

// SourceResult is what one usage source says about an active stop.
type SourceResult struct {
	Source         string
	IsBypassed     bool
	ConfirmedUntil time.Time // zero unless the source confirms the stop
	Why            string    // why it does not
}

// ListSourceResults returns what the usage sources say about an active stop. The caller holds mu.
func (c *Service) ListSourceResults(s *state.State, r *state.Record) (results []SourceResult) {
	var rows api.Verified
	c.AddSourceRows(s, &rows, r, true)
	for _, row := range rows.Points {
		result := SourceResult{Source: strings.TrimPrefix(row.Name, "source:"), IsBypassed: row.State == verdict.Bypassed, Why: row.Why}
		if row.State == verdict.Effective {
			result.ConfirmedUntil = row.Until
		}
		results = append(results, result)
	}
	return results
}

// FindSurfaceBypass returns the last entry about whether a surface's public address avoids the gateways, and whether it
// does. The entry is 0 if no bypass was ever found.
func FindSurfaceBypass(s *state.State, surface string) (entry uint64, isBypassed bool) {
	last := s.Verdicts.Of(verdict.Change{Surface: surface}.Subject())
	return last.Entry, verdict.Failed(last.State)
}
