package respond

import (
	"testing"

	"andon/api"
	"andon/internal/domain/monitoring/incident"
)

func TestABlockIsOfferedUntilOneRestrictsTheCaller(t *testing.T) {
	enforced := api.CorrectionStatus{Phase: api.PhaseEnforced}
	block := api.IncidentCorrection{Kind: "access", Status: enforced}
	mistyped := api.IncidentCorrection{Kind: "access", Status: enforced, Warning: `there is no key "k4"`}
	limit := api.IncidentCorrection{Kind: "rate", Status: enforced}
	for _, x := range []struct {
		in     api.IncidentCorrection
		status incident.Status
		again  string
		want   int
	}{
		{block, incident.StatusOpen, "", 0},
		{mistyped, incident.StatusOpen, "", 1},
		{limit, incident.StatusContained, "", 0},
		{limit, incident.StatusContained, "trigger t fired again", 1},
	} {
		var v api.Incident
		v.Subject.Keys, v.Status, v.Again, v.Corrections = []string{"k-4"}, x.status, x.again, []api.IncidentCorrection{x.in}
		if got := blockCommands(&v); len(got) != x.want {
			t.Errorf("%+v: %v", x, got)
		}
	}
}
