package cli

import (
	"strings"
	"testing"

	"andon/internal/lib/testx/bubble"
)

// expectClaim checks whether a command's output makes a claim.
func expectClaim(t *testing.T, what string, r result, claim string, want bool) {
	t.Helper()
	if strings.Contains(r.out+r.err, claim) != want {
		t.Errorf("%s: want %q to be printed: %t\n%s%s", what, claim, want, r.out, r.err)
	}
}

func TestStop_NoRequestsWereRunningNeedsEveryGatewaysCount(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const (
			first  = `{"name":"gw-1","state":"synced","enforcing_at":"2026-11-20T12:00:00Z"}`
			second = `{"name":"gw-2","state":"synced","enforcing_at":"2026-11-20T12:00:00Z"}`
		)
		for _, tc := range []struct {
			what, second, measured string
			want                   bool
		}{
			{"both have counted", second, first + "," + second, true},
			{"one is disconnected", `{"name":"gw-2","state":"stale"}`, first, false},
			{"one has reconnected since the command", `{"name":"gw-2","state":"synced"}`, first, false},
		} {
			view := `{"id":"c-1","kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"state":"active","status":{"phase":"enforced"},
			"revision":7,"effect":{"points":[` + first + "," + tc.second + `]},"first_effect":{"revision":7,"points":[` + tc.measured + `]}}`
			f := newFake(t).on("POST /corrections", 201, `{"id":"c-1"}`).on("GET /corrections/c-1", 200, view)
			expectClaim(t, tc.what, f.run(t, "stop", "sim-large", "--reason", "r"), "No requests were running", tc.want)
		}
	})
}

func TestLift_CountsOnlyGatewaysThatConfirmed(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for state, want := range map[string]string{"synced": "Removed from 2 of 2 gateways", "stale": "Removed from 1 of 2 gateways"} {
			view := `{"id":"c-1","state":"lifted","status":{"phase":"ended","lifted":true},
			"effect":{"points":[{"name":"gw-1","state":"synced"},{"name":"gw-2","state":"` + state + `"}]}}`
			f := newFake(t).on("POST /corrections/c-1/lift", 200, view).on("GET /corrections/c-1", 200, view)
			expectClaim(t, state, f.run(t, "lift", "c-1", "--reason", "r"), want, true)
		}
	})
}

func TestJobs_NoneNeedsAnAnswerOfEveryGateway(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for list, want := range map[string]bool{
			`{"points":2,"answered":2}`:                         true,
			`{"points":2,"answered":1}`:                         false,
			`{"points":1,"answered":1,"disconnected":["gw-2"]}`: false,
		} {
			r := newFake(t).on("GET /works", 200, list).run(t, "callers", "jobs")
			expectClaim(t, list, r, "know of no background jobs", want)
		}
		f := accepted(t).on("GET /works", 200, `{"points":1,"answered":1,"revision":7,"disconnected":["gw-2"]}`)
		f.run(t, "stop", "sim-large", "--reason", "r").want(t, 0, "may still be running: gw-2")
	})
}

func TestRequests_NoMatchNeedsEveryGatewaysRecords(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for missing, want := range map[string]bool{``: true, `{"gateway":"gw-2","why":"it did not respond"}`: false} {
			r := newFake(t).on("GET /requests", 200, `{"requests":[],"callers":[],"missing":[`+missing+`]}`).run(t, "requests")
			expectClaim(t, missing, r, "No recorded requests match", want)
		}
	})
}

func TestAlerts_AnUntestedEndpointSaysSo(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("GET /alerts", 200, `{"alerts":[{"name":"pager","state":"ready","untested":true}]}`)
		f.run(t, "alerts", "list").want(t, 0, "never accepted an alert")
	})
}

func TestErase_SaysIfTheTextIsStillOnDisk(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for gone, want := range map[string]bool{"true": false, "false": true} {
			f := newFake(t).on("GET /appeals/ap-1", 200, `{"id":"ap-1","personal":{"text":"ab12"}}`).
				on("POST /personal/ab12/erase", 200, `{"commitment":"ab12","entry":7,"gone":`+gone+`}`)
			r := f.run(t, "callers", "appeals", "erase", "ap-1", "--reason", "r")
			r.want(t, 0, "Permanently erased")
			expectClaim(t, "gone is "+gone, r, "stays on disk", want)
		}
	})
}
