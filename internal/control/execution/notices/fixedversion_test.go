package notices

import (
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/control/records/incidentaccount"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery/evaluation"
	"andon/ledger"
)

// recordEval returns a state in which an eval of large-1 has ended with a result for a version.
func recordEval(t *testing.T, version, result string) *state.State {
	s := state.New()
	fold := func(apply func(), err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		apply()
	}
	e := ledger.Entry{At: time.Now()}
	fold(s.Book().Fold(incident.Meta{Seq: 1, At: e.At, Actor: "op-1"}, &incident.Opened{Incident: "i-1", Title: "unsafe", Severity: "SEV-3"}))
	file := incident.Attached{Name: "eval.yaml", Media: "text/plain", Size: 1, SHA256: strings.Repeat("a", 64)}
	fold(s.Book().Fold(incident.Meta{Seq: 2, At: e.At, Actor: "op-1"}, &incident.On[incident.Attached]{Incident: "i-1", Step: file}))
	eval := api.EvaluationCase{ID: "ev-1", Attachment: "a-1", Incident: "i-1", Model: "large", IncidentVersion: "large-1", Runs: 1, Requests: 1}
	fold(s.Evaluations.Add(e, evaluation.Added{EvaluationCase: eval}))
	ref := s.Evaluations.Get("ev-1").Ref()
	fold(s.Evaluations.Request(e, evaluation.Requested{Ref: ref, Allowance: &api.EvaluationAllowance{}}))
	fold(s.Evaluations.Start(e, evaluation.Started{Ref: ref}))
	counts := api.EvaluationCounts{Fix: api.EvaluationCount{Version: version, Runs: 59}}
	fold(s.Evaluations.Finish(e, evaluation.Finished{Ref: ref, State: result, EvaluationCounts: counts}))
	return s
}

func TestPartner_MayResumeOnlyTheFixedVersion(t *testing.T) {
	for _, c := range []struct {
		version, result string
		isNamed         bool
	}{
		{"large-2", evaluation.Passed, true},
		{"large-2", evaluation.Failed, false},
		{"large-1", evaluation.Passed, false}, // A filter was the fix.
	} {
		d := new(draft)
		d.wordResumption(&topic{FixedVersions: findFixedVersions(incidentaccount.ReadTests(recordEval(t, c.version, c.result), "i-1"))}, []string{"large"})
		inText := strings.Contains(d.Text, "only to the fixed version, "+c.version)
		if inText != c.isNamed || strings.Contains(d.Subject, "fixed version only") != c.isNamed {
			t.Errorf("%+v: %s\n%s", c, d.Subject, d.Text)
		}
	}
}
