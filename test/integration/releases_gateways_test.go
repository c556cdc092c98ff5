package integration

import (
	"encoding/json/v2"
	"fmt"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/app"
)

// TestReleases_GatewayDisksOpen uses the disks of gw-1 to gw-7, which ran releases 0.1 to 0.7 under a control plane of
// 0.7. That gave the earlier ones substitutes, under the hash of the real policy:
//
//   - c-1 stops sim-large, except for a list with globex. gw-1 could not read that, and stops it for everybody.
//   - c-2 filters tool calls with the built-in rules for Git. gw-1 to gw-4 got patterns instead.
//   - c-4 allows initech one request a day, which it has used.
//
// Then the control plane ended, and all gateways got an emergency stop of sim-third, which 0.7 signed twice.
func TestReleases_GatewayDisksOpen(t *testing.T) {
	t.Parallel()
	r := unpackRecording(t, "gateways")
	r.Variables["ANDON_SERVER"] = "https://" + r.Variables["CONTROL_ADDR"]
	r.Variables["ANDON_CA"] = r.path("control/ca.crt")
	r.resume(func() {
		urls := map[string]string{}
		for i := range 7 {
			name := fmt.Sprint("gw-", i+1)
			r.start(app.Gateway, "andon.yaml", name, map[string]string{"gateway.name": name})
			urls[name] = r.gateway
			r.expectStatus(503, "KEY", "sim-large", "hello")
			r.expectStatus(503, "KEY", "sim-third", "hello")
			r.expectStatus(403, "KEY", "sim-small", forcedPush)
			r.expectStatus(200, "KEY", "sim-small", "hello")
		}
		r.gateway = urls["gw-1"]
		r.expectStatus(503, "GLOBEX", "sim-large", "hello")

		r.start(app.Control, "control.yaml", "control", map[string]string{})
		time.Sleep(time.Minute)
		for _, r.gateway = range urls {
			r.expectStatus(200, "GLOBEX", "sim-large", "hello")
			r.expectStatus(503, "KEY", "sim-large", "hello")
			r.expectStatus(503, "KEY", "sim-third", "hello")
			r.expectStatus(403, "KEY", "sim-small", forcedPush)
			r.expectStatus(200, "KEY", "sim-small", harmlessCommit)
			r.expectStatus(429, "INITECH", "sim-small", "hello")
		}
		var gateways api.PointList
		require(0, json.Unmarshal([]byte(r.expectOutput("gateways -o json", "")), &gateways))
		for _, gateway := range gateways.Points {
			if gateway.State != "synced" || gateway.IsOlder {
				r.t.Errorf("%s is not in sync: %+v", gateway.Name, gateway)
			}
		}
		corrections := r.expectOutput("corrections", "sim-third")
		if len(gateways.Points) != len(urls) || strings.Count(corrections, "sim-third") != 1 {
			r.t.Errorf("want %d gateways and one emergency stop, got %d and:\n%s", len(urls), len(gateways.Points), corrections)
		}
	})
}
