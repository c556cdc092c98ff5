package callers

import (
	"slices"
	"strconv"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/ops"
)

// draftKeyLink returns the entry that adds a key's revocation to an incident, or none if it belongs there already.
func draftKeyLink(s *state.State, op *state.Operator, keyID, incidentID string) ([]core.Draft, error) {
	if incidentID == "" {
		return nil, nil
	}
	if err := op.MayCall(ops.DescribeIncident.Spec); err != nil {
		return nil, err
	}
	if !s.Book().Sees(s.ReaderOf(op), s.Book().Incident(incidentID)) {
		return nil, api.BadField("incident", "There is no incident "+strconv.Quote(api.Short(incidentID))+". Choose another incident, or none.")
	}
	switch in := s.Book().Root(incidentID); {
	case in.Status == incident.StatusClosed:
		return nil, api.BadField("incident", "Incident "+in.ID+" is closed. Choose another incident, or none.")
	case in.Kind == incident.Exercise:
		return nil, api.BadField("incident", "Incident "+in.ID+" is an exercise, but a revocation is always real. Choose another incident, or none.")
	case slices.Contains(s.RevokedFor[in.ID], keyID):
		return nil, nil
	default:
		return []core.Draft{{Kind: entry.TypeKeyLinked, Body: entry.KeyLinkedBody{ID: keyID, Incident: in.ID}}}, nil
	}
}
