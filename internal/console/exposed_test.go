package console

import (
	"testing"

	"andon/api"
	"andon/internal/lib/words"
)

func TestIncidentSummary_OffersToStopAFaultyVersion(t *testing.T) {
	t.Parallel()
	a := newIncidentAnswers()
	in := a["/incidents/i-7"].(api.Incident)
	stop := words.Stop.With("big", "--version", "big-1", "--incident", "i-7")
	in.Exposed = []api.ExposedVersion{{Route: api.ExposedByName, Says: "Callers can still request big-1.", Action: stop}}
	a["/incidents/i-7"] = in
	says(t, a.markup(t, "/incidents/i-7"), "Callers can still request big-1.", "model=big&amp;version=big-1")

	in.Exposed[0].Action = words.ReopenIncident.On("i-7")
	says(t, a.markup(t, "/incidents/i-7"), "Reopen the incident", "/incidents/i-7/details?edit=reopen")
}
