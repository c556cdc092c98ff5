package console

import (
	"strings"
	"testing"

	"andon/api"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/words"
)

func TestCaseSuggestion_ForAgents(t *testing.T) {
	t.Parallel()
	agent := api.CaseAgent{ID: "<run&17>", Org: "acme", Key: "k-1"}
	for want, action := range map[string]*api.Action{
		"session=%3Crun%2617%3E": agent.Session().StopAction(),
		"/agents?key=k-1":        words.ListAgents.With("--key", "k-1"),
		"t-1?do=close":           words.CloseCase.On("t-1", "true_positive"),
	} {
		k := api.TriageCase{ID: "t-1", Status: incident.CaseTriaged, Agents: []api.CaseAgent{agent}, Step: &api.Step{Action: action}}
		d := caseData{triageRow: triageRow{k}}
		if got := d.Suggestion(); got == nil || !strings.Contains(got.Path, want) {
			t.Errorf("got %+v, want a link with %s", got, want)
		}
	}
}
