package overview_test

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"andon/api"
	"andon/internal/control/overview"
)

// TestTheNextStepsAfterARestore checks the commands that are offered with and without a restore.
func TestTheNextStepsAfterARestore(t *testing.T) {
	now := time.Now()
	points := []api.Point{
		{Name: "gw-1", State: "refused", Foreign: true, Error: "ahead"},
		{Name: "gw-2", State: "synced", Error: "rolled back", SplitView: "rolled back"},
	}
	for restoredAt, want := range map[time.Time][]string{
		{}:  {"andon backups restore --help", "andon ledger witnesses"},
		now: {"", "andon operators", "andon alerts list", "andon gateways", "andon ledger witnesses"},
	} {
		o, err := overview.Make(fakeOverviewSource(func(_ string, into any) error {
			switch v := into.(type) {
			case *api.PointList:
				v.Points = points
			case *api.RecoveredList:
				v.RestoredAt, v.AccessKnown = restoredAt, true
			case *api.CorrectionList:
			default:
				return &api.Problem{Status: http.StatusNotFound}
			}
			return nil
		}), now)
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, item := range o.Waiting {
			got = append(got, item.Do)
		}
		if !slices.Equal(got, want) {
			t.Errorf("restored at %v: %q, want %q", restoredAt, got, want)
		}
	}
}

// Exempting users needs the permission to lift a correction, which responders have.
func TestRecovered_RespondersCanRepeatAnExemption(t *testing.T) {
	all := waitingOf(t, map[string]string{
		"/whoami":    `{"id":"op-1","name":"res","roles":["responder"]}`,
		"/recovered": `{"undone":[{"id":"c-1","users":["u-1"]}]}`,
	})
	if len(all) != 1 || all[0].Route != "POST /api/v1/corrections/c-1/except" || !all[0].Yours {
		t.Errorf("%+v", all)
	}
}
