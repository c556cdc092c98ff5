package overview

import (
	"strings"

	"andon/api"
	"andon/internal/domain/monitoring/problem"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// listFaultyVersions returns an item for each faulty version that callers can get, even if its incident is closed.
func (m *maker) listFaultyVersions() (items []api.WaitingItem, _ error) {
	if m.listExposed == nil || !m.may(ops.GetIncident.Spec) {
		return nil, nil
	}
	for _, v := range m.listExposed() {
		item := api.WaitingItem{Kind: problem.Version.Name, ID: v.Incident, Says: strings.TrimSuffix(v.Says, "."), Action: v.Action}
		item.Chore = v.Route == api.ExposedByException
		item.Late = !item.Chore
		if v.Action != nil {
			operation := ops.CreateCorrection.Spec
			item.Route = operation.RequestLine()
			if v.Action.Is(words.ReopenIncident) {
				operation = ops.ReopenIncident.Spec
				item.Route = operation.RequestLine(v.Incident)
			}
			item.Yours = m.may(operation)
			m.waitsFor(&item, nil, operation.Permission.Roles)
		}
		// Stopping the default version stops the model, and an open incident's own step may be milder.
		if item.Late && v.Route != api.ExposedByDefault {
			m.noteHarm(&item)
		}
		items = append(items, item)
	}
	return items, nil
}
