package incident

import (
	"testing"
	"time"

	"andon/internal/lib/words"
)

func TestNext_ContainedIncident(t *testing.T) {
	active := Held{ID: "c-1", Since: time.Now(), Stands: true}
	for want, f := range map[string]Facts{
		"andon evals create i-1 FILE":                  {},
		"andon evals run ev-1 --reason 'test the fix'": {HasEval: true, PendingEval: &PendingEval{ID: "ev-1", Failed: true}},
		"andon evals show ev-1 --follow":               {HasEval: true, PendingEval: &PendingEval{ID: "ev-1", Running: true}},
		"andon corrections criteria c-2 --add TEXT":    {Corrections: []Held{{ID: "c-2", Since: time.Now(), Stands: true, NoCriteria: true}}},
		"andon restore i-1 --preview":                  {HasEval: true},
		"andon restore c-1 --preview":                  {HasEval: true, Corrections: []Held{{ID: "c-2", Stands: true, Kept: true}}},
	} {
		f.Corrections = append(f.Corrections, active)
		if got := f.Next(new(Book), &Incident{ID: "i-1", Kind: Real, Status: StatusContained}).Action.Command(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestNext_StopsOnlyAtSev1(t *testing.T) {
	failing := []Failing{{Step: words.Step{Repairs: "c-1", Action: words.Stop.With("sim-large")}}}
	for _, f := range []Facts{{}, {Reported: true}, {Failing: failing}} {
		for _, severity := range Severities {
			f.Suspects = Subject{Models: []string{"sim-large"}}
			n := f.Next(new(Book), &Incident{ID: "i-1", Kind: Real, Status: StatusOpen, Severity: severity, Subject: f.Suspects})
			if n.Action.Is(words.Stop) != (severity == Sev1) {
				t.Errorf("%s: %s", severity, n.Line())
			}
		}
	}
}
