package cli

import (
	"strings"
	"testing"

	"andon/api"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/testx/bubble"
)

func TestIncidentsShow_OffersBlockUntilCallerIsRestricted(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for kind, hints := range map[string]int{"access": 0, "rate": 1} {
			var v api.Incident
			v.ID = "i-1"
			v.Subject.Keys = []string{"k-4"}
			v.Status = incident.StatusOpen
			v.Corrections = []api.IncidentCorrection{{Kind: kind, Status: api.CorrectionStatus{Phase: api.PhaseEnforced}}}
			r := newFake(t).on("GET /incidents/i-1", 200, toJSON(t, v)).run(t, "incidents", "show", "i-1")
			r.want(t, 0)
			if got := strings.Count(r.out, "hint: To block"); got != hints {
				t.Errorf("%s: got %d hints:\n%s", kind, got, r.out)
			}
		}
	})
}
