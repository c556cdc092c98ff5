package overview

import (
	"strings"

	"andon/api"
	"andon/internal/domain/monitoring/problem"
	"andon/internal/ops"
)

// listResponseProblems returns an item for each way in which a stop's callers get the stopped model, and for each model
// whose responses a stop keeps withholding.
func (m *maker) listResponseProblems(corrections []api.Correction) (items []api.WaitingItem) {
	for i := range corrections {
		v := &corrections[i]
		for _, doubt := range v.Assessment.ListDoubts() {
			if doubt.Code == api.DoubtStoppedModelServed {
				item := m.newResponseItem(problem.Leak.Name, v.ID, doubt.Text, doubt.Action)
				item.Says = "Callers still get the model that " + v.ID + " stops"
				item.Late = true
				m.noteHarm(&item)
				items = append(items, item)
			}
		}
		for _, warning := range v.Warnings {
			if warning.Code == api.WarningResponsesWithheld {
				item := m.newResponseItem(problem.Withheld.Name, v.ID, warning.Detail, warning.Action)
				item.Says = "Stop " + v.ID + " keeps withholding responses that the provider bills"
				items = append(items, item)
			}
		}
	}
	return items
}

// newResponseItem returns an item about a stop, whose remedy is another correction.
func (m *maker) newResponseItem(kind, stop, details string, remedy *api.Action) api.WaitingItem {
	operation := ops.CreateCorrection.Spec
	item := api.WaitingItem{Kind: kind, ID: stop, Details: strings.TrimSuffix(details, "."), Action: remedy, Route: operation.RequestLine()}
	item.Yours = m.may(operation)
	m.waitsFor(&item, nil, operation.Permission.Roles)
	return item
}
