package status

import (
	"strings"
	"testing"

	"andon/api"
	"andon/internal/cli/term"
)

func TestCorrection_VerifiedStopNamesItsUsageSources(t *testing.T) {
	t.Parallel()
	var stop api.Correction
	stop.Assessment = &api.Assessment{Verdict: api.VerdictVerified}
	stop.Verified = &api.Verified{State: "effective", Points: []api.VerifiedPoint{
		{Name: "gw-1", State: "effective"},
		{Name: "source:own", Via: api.ViaSource, State: "unknown", Why: "no counts have settled yet"},
	}}
	var out strings.Builder
	page := correctionPage{&term.Command{Stdout: &out}, &stop, busyTime}
	page.probes()
	got := strings.Join(strings.Fields(out.String()), " ")
	if got != "Usage source own unknown: no counts have settled yet" {
		t.Errorf("the page has %q", got)
	}
}
