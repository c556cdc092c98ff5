package core

import (
	"andon/authority"
	"andon/internal/control/state"
)

// AskToDisclose returns the question that the approval rules answer before an authority or a peer learns of an incident.
func AskToDisclose(s *state.State, incidentID string) authority.Question {
	return authority.Question{Act: authority.Disclose, Severity: SeverityOfIncident(s, incidentID)}
}
