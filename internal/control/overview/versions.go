package overview

import (
	"strings"

	"andon/api"
	"andon/internal/ops"
)

// listFaultyVersions returns an item for each faulty version that callers can get, even if its incident is closed.
func (m *maker) listFaultyVersions() (items []api.WaitingItem, _ error) {
	if m.listExposed == nil || !m.may(ops.GetIncident.Spec) {
		return nil, nil
	}
	for _, v := range m.listExposed() {
		item := api.WaitingItem{Kind: "version", ID: v.Incident, Says: strings.TrimSuffix(v.Says, "."), Action: v.Action}
		item.Chore = v.Route == api.ExposedByException
		item.Late = !item.Chore
		if v.Action != nil {
			item.Route = ops.CreateCorrection.Spec.RequestLine()
			item.Yours = m.may(ops.CreateCorrection.Spec)
			m.waitsFor(&item, nil, ops.CreateCorrection.Spec.Permission.Roles)
		}
		// Stopping the default version stops the model, and an open incident's own step may be milder.
		if item.Late && v.Route != api.ExposedByDefault {
			m.noteHarm(&item)
		}
		items = append(items, item)
	}
	return items, nil
}
