package console

import (
	"testing"

	"andon/api"
	"andon/internal/domain/monitoring/defaultcase"
	"andon/internal/domain/monitoring/incident"
)

func TestCaseSuggestion(t *testing.T) {
	t.Parallel()
	for want, step := range map[string]*api.Step{
		"/requests?who=k-1":   defaultcase.SuggestStep("traffic.unusual", "", &incident.Subject{Keys: []string{"k-1"}}),
		"/requests?org=a%26b": defaultcase.SuggestStep("traffic.unusual", "", &incident.Subject{Orgs: []string{"a&b"}}),
		"/related?like=r-1":   defaultcase.SuggestStep("traffic.campaign", "r-1", &incident.Subject{}),
		"/changes?model=m":    defaultcase.SuggestStep("model.changed", "", &incident.Subject{Models: []string{"m"}}),
	} {
		d := caseData{triageRow: triageRow{api.TriageCase{Status: incident.CaseNew, Step: step}}}
		if got := d.Suggestion(); got == nil || got.Path != want {
			t.Errorf("got %+v, want a link to %s", got, want)
		}
	}
}
