package retention

import (
	"andon/internal/control/monitoring/reports"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
)

// retainedReports returns the texts and contacts of public reports. Their retention period starts
// when their case is closed, or the incident that it became part of.
func retainedReports(s *state.State, yield func(*Retained) bool) bool {
	for _, r := range s.Reports.All() {
		k := reports.CaseOf(s, r)
		x := Retained{Class: "incidents", item: r.ID, what: "public report", since: r.At, values: Left(s, r.Words, r.Contact), seq: r.Entry}
		if len(x.values) == 0 {
			continue
		}
		followCase(s, &x, k)
		if !yield(&x) {
			return false
		}
	}
	return true
}

// followCase starts the retention period when a case is closed, or the incident that it became part of.
func followCase(s *state.State, x *Retained, k *incident.Case) {
	x.incident = k.Incident
	switch k.Status {
	case incident.CasePromoted:
		ended(s, x)
	case incident.CaseDone:
		x.since = k.ClosedAt
	default:
		x.open = "case " + k.ID + " is open"
	}
}
