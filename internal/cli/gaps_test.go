package cli

import (
	"strings"
	"testing"
)

const (
	guardrailGap   = "gw-2 refuses new requests, but its LiteLLM guardrail cannot end running streams."
	limitedGateway = `{"revision":2,"points":[{"name":"gw-2","state":"synced","revision":2,"mode":"enforce","limits":"` + guardrailGap + `",
		"endpoints":[{"type":"guardrail","capabilities":["refuse"]}],"check":{"level":1,"url":"http://localhost:4000/v1","at":"2026-01-01T00:00:00Z"}}]}`
	limitedStop = `{"id":"c-3","state":"active","kind":"stop","scope":{"models":["gpt-x"]},"params":{"level":"L3"},"status":{"phase":"enforced"},
		"warnings":[{"code":"not_enforced","detail":"` + guardrailGap + `"}],
		"effect":{"desired":2,"enforcing":1,"limited":1,"points":[{"name":"gw-1","state":"synced"},
		{"name":"gw-2","state":"limited","missing":["end_streams"],"gap":"` + guardrailGap + `"}]}}`
)

func TestGaps_AStopDoesNotWaitForALimitedGateway(t *testing.T) {
	t.Parallel()
	f := newFake(t).on("POST /corrections", 201, limitedStop).on("GET /corrections/c-3", 200, limitedStop)
	stop := strings.Fields("stop gpt-x --reason r --wait 10m")
	r := f.run(t, stop...)
	r.want(t, 4, "Fully enforced on 1 of 2 gateways.")
	if strings.Count(r.out, guardrailGap) != 1 || strings.Contains(r.out, "Disconnected") {
		t.Error(r.out)
	}
	f.run(t, append(stop, "-o", "json")...).want(t, 4, "end_streams", "pending")
}

func TestGaps_NoStatusIsPromisedIfAGatewayCannotRefuse(t *testing.T) {
	t.Parallel()
	for missing, promised := range map[string]bool{"end_streams": true, "refuse": false} {
		stop := strings.Replace(limitedStop, `["end_streams"]`, `["`+missing+`"]`, 1)
		r := newFake(t).on("POST /corrections", 201, stop).on("GET /corrections/c-3", 200, stop).run(t, "stop", "gpt-x", "--reason", "r")
		if strings.Contains(r.out, "get status") != promised {
			t.Error(missing, r.out)
		}
	}
}

func TestGaps_AGatewayShowsItsCapabilities(t *testing.T) {
	t.Parallel()
	f := newFake(t).on("GET /points", 200, limitedGateway).on("GET /corrections", 200, `{"corrections":[]}`).
		on("GET /drills", 200, `{"drills":[{"id":"dr-1"}]}`).on("GET /drills/dr-1", 200, `{"id":"dr-1","gateways":[{"name":"gw-2","halt_ms":12}]}`)
	f.run(t, "gateways").want(t, 0, guardrailGap)
	f.run(t, "gateways", "gw-2").want(t, 0, "guardrail: refuse", guardrailGap, "Level 1 of 3", "dr-1 halted")
	f.run(t, "gateways", "gw-9").want(t, 2)
}
