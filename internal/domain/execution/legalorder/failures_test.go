package legalorder

import (
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/domain/execution/assessment"
)

func TestShortfalls_IncludeABypassThatIsOver(t *testing.T) {
	t.Parallel()
	deadline := time.Date(2026, 12, 1, 9, 0, 0, 0, time.UTC)
	verified := assessment.Finding{Verdict: api.VerdictVerified}
	m := Measure{ID: "c-1"}
	m.AddFailures(assessment.History{Finding: verified, Recorded: assessment.Changes{
		{Finding: assessment.Conclude(api.DoubtSourceBypassed), At: deadline.Add(time.Hour)},
		{Finding: verified, At: deadline.Add(2 * time.Hour)},
		{Finding: assessment.Conclude(api.DoubtProbeFailed), At: deadline.Add(3 * time.Hour), IsTooWide: true},
		{Finding: verified, At: deadline.Add(4 * time.Hour)},
	}})
	var order Recorded
	order.Deadline = deadline
	got := m.listPastGaps(&order)
	if len(got) != 1 || !strings.Contains(got[0], "not fully enforced from 2026-12-01T10:00:00Z to 2026-12-01T11:00:00Z") {
		t.Errorf("the shortfalls are %q", got)
	}
}

func TestShortfalls_IncludeContraryEvidenceThatIsOver(t *testing.T) {
	t.Parallel()
	deadline := time.Date(2026, 12, 1, 9, 0, 0, 0, time.UTC)
	m := Measure{ID: "c-1", Doubts: []api.DoubtCode{api.DoubtUnreviewed}}
	m.AddPastDoubts(assessment.Changes{
		{Finding: assessment.Conclude(api.DoubtCountsLost), At: deadline.Add(-2 * time.Hour)},
		{Finding: assessment.Conclude(api.DoubtNotProbed), At: deadline.Add(-time.Hour)},
		{Finding: assessment.Conclude(api.DoubtUnexplainedUsage), At: deadline.Add(time.Hour)},
		{Finding: assessment.Conclude(api.DoubtUnreviewed), At: deadline.Add(2 * time.Hour)},
	})
	statement := Statement{Measures: []Measure{m}}
	statement.Order.Deadline = deadline
	got := strings.Join(statement.shortfalls(), "\n")
	want := "was in doubt from 2026-12-01T10:00:00Z to 2026-12-01T11:00:00Z, when the following applied: a usage source"
	if strings.Count(got, "was in doubt") != 1 || !strings.Contains(got, want) {
		t.Errorf("the shortfalls are:\n%s", got)
	}
}
