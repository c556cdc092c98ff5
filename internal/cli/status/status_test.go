package status

import (
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/cli/term"
)

func TestOverview_UnreportedGatewayIsNotCalledUnenforced(t *testing.T) {
	t.Parallel()
	c := &command{&term.Command{Now: time.Now, Lookup: func(string) (string, bool) { return "", false }}}
	reconnecting := api.Point{Name: "gw-1", State: "sent"}
	for _, tc := range []struct {
		other api.Point
		want  string
	}{
		{api.Point{State: "synced", LastSeen: time.Now()}, "waiting for 1 of 2 gateways to report"},
		{api.Point{State: "sent", LastSeen: time.Now()}, "NOT enforced"},
		{api.Point{State: "stale"}, "NOT enforced"},
	} {
		var out strings.Builder
		if c.printOverview(&out, &overview{Points: []api.Point{reconnecting, tc.other}}); !strings.Contains(out.String(), tc.want) {
			t.Errorf("want %q in:\n%s", tc.want, &out)
		}
	}
}

func TestStatus_DetailsDoNotRepeatTheTitle(t *testing.T) {
	t.Parallel()
	item := api.WaitingItem{Kind: "triage", Case: "t-1", Title: "big is back", Details: "big is back: provider primary works"}
	if got := findDetails(&item); got != "Provider primary works" {
		t.Errorf("the details are %q", got)
	}
}
