package cli

import (
	"strings"
	"testing"

	"andon/api"
	"andon/internal/domain/monitoring/incident"
)

func TestIncidentsShow_OffersBlockUntilCallerIsRestricted(t *testing.T) {
	t.Parallel()
	enforced := api.CorrectionStatus{Phase: api.PhaseEnforced}
	block := api.IncidentCorrection{Kind: "access", Status: enforced}
	mistyped := api.IncidentCorrection{Kind: "access", Status: enforced, Warning: `there is no key "k4"`}
	limit := api.IncidentCorrection{Kind: "rate", Status: enforced}
	for _, tc := range []struct {
		correction api.IncidentCorrection
		status     incident.Status
		again      string
		hints      int
	}{
		{block, incident.StatusOpen, "", 0},
		{mistyped, incident.StatusOpen, "", 1},
		{limit, incident.StatusContained, "", 0},
		{limit, incident.StatusContained, "trigger t fired again", 1},
	} {
		var v api.Incident
		v.ID = "i-1"
		v.Subject.Keys = []string{"k-4"}
		v.Status = tc.status
		v.Again = tc.again
		v.Corrections = []api.IncidentCorrection{tc.correction}
		r := newFake(t).on("GET /incidents/i-1", 200, toJSON(t, v)).run(t, "incidents", "show", "i-1")
		r.want(t, 0)
		if got := strings.Count(r.out, "hint: To block"); got != tc.hints {
			t.Errorf("%+v: got %d hints:\n%s", tc, got, r.out)
		}
	}
}
