package console

import (
	"strings"
	"testing"

	"andon/api"
	"andon/internal/domain/monitoring/incident"
)

func listOutageCases(states ...string) answers {
	models := []string{"large", "small", "coder"}
	list := api.TriageCaseList{Total: len(states)}
	for i, state := range states {
		outage := &api.Outage{Model: models[i], Provider: "east", State: state, Models: models,
			Headline: "Provider east is failing", Says: models[i] + " is " + state}
		list.Cases = append(list.Cases, api.TriageCase{ID: "t-" + string(rune('1'+i)), Title: "Own title", Severity: incident.Sev2,
			Status: incident.CaseNew, Outage: outage})
	}
	return answers{"/overview": silentFleet(), "/cases": list, "/signals/outcomes/tasks": "{}"}
}

func TestTriage_ShowsAProvidersOutageOnceWithItsState(t *testing.T) {
	t.Parallel()
	page := listOutageCases(api.OutageStopped, api.OutageStopped, api.OutageStopped).page(t, "/triage")
	says(t, page, "1 open case", "Provider east is failing", "t-3 : coder is stopped", "Failed over")
	saysNone(t, page, "Own title", "New")

	frame := listOutageCases(api.OutageFailing, api.OutageFailing, api.OutageFailing).wholePage(t, "/triage")
	says(t, strings.Join(strings.Fields(tags.ReplaceAllString(frame, " ")), " "), "Triage 1 new")

	page = listOutageCases(api.OutageStopped, api.OutageFailing).markup(t, "/triage")
	says(t, page, `href="/triage/t-2">Provider east is failing`, ">Failing<")
}
