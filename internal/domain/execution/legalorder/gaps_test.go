package legalorder

import (
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/domain/effect"
)

func TestShortfalls_ListGapsSinceTheDeadline(t *testing.T) {
	t.Parallel()
	at := func(hour int) time.Time { return time.Date(2026, 1, 1, hour, 0, 0, 0, time.UTC) }
	s := Statement{At: at(9), Measures: []Measure{{ID: "c-1", Status: api.CorrectionStatus{Phase: api.PhaseEnforced},
		Effect: api.Effect{Desired: 1, Limited: 1, Points: []api.PointEffect{{Name: "gw-1", State: "limited", Gap: "present gap."}}},
		PastGaps: []effect.PastGap{
			{From: at(1), Until: at(2), Text: "early gap."},
			{From: at(3), Until: at(5), Text: "late gap."},
		}}}}
	s.Order.Deadline = at(4)
	all := s.shortfalls()
	for gap, want := range map[string]bool{"present gap": true, "early gap": false, "late gap": true} {
		if slices.ContainsFunc(all, func(text string) bool { return strings.Contains(text, gap) }) != want {
			t.Errorf("%s: %q", gap, all)
		}
	}
}

func TestShortfalls_ListAGapOnce(t *testing.T) {
	t.Parallel()
	s := Statement{Feasibility: api.Feasibility{Gaps: []string{"gw-1 has a gap.", "no requests are recorded"}},
		Measures: []Measure{{ID: "c-1", Status: api.CorrectionStatus{Phase: api.PhaseEnforced},
			Effect: api.Effect{Desired: 1, Limited: 1, Points: []api.PointEffect{{Name: "gw-1", State: "limited", Gap: "gw-1 has a gap."}}}}}}
	if all := strings.Join(s.shortfalls(), "\n"); strings.Count(all, "has a gap") != 1 || !strings.Contains(all, "no requests are recorded") {
		t.Error(all)
	}
}
