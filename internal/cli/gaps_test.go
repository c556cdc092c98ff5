package cli

import (
	"strings"
	"testing"

	"andon/internal/lib/testx/bubble"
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
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("POST /corrections", 201, limitedStop).on("GET /corrections/c-3", 200, limitedStop)
		stop := strings.Fields("stop gpt-x --reason r --wait 10m")
		r := f.run(t, stop...)
		r.want(t, 4, "Fully enforced on 1 of 2 gateways.")
		if strings.Count(r.out, guardrailGap) != 1 || strings.Contains(r.out, "Disconnected") {
			t.Error(r.out)
		}
		f.run(t, append(stop, "-o", "json")...).want(t, 4, "end_streams", "pending")
	})
}

func TestGaps_NoStatusIsPromisedIfAGatewayCannotRefuse(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for missing, promised := range map[string]bool{"end_streams": true, "refuse": false} {
			stop := strings.Replace(limitedStop, `["end_streams"]`, `["`+missing+`"]`, 1)
			r := newFake(t).on("POST /corrections", 201, stop).on("GET /corrections/c-3", 200, stop).run(t, "stop", "gpt-x", "--reason", "r")
			if strings.Contains(r.out, "get status") != promised {
				t.Error(missing, r.out)
			}
		}
	})
}

func TestGaps_AGatewayShowsItsCapabilities(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("GET /points", 200, limitedGateway).on("GET /corrections", 200, `{"corrections":[]}`).
			on("GET /drills", 200, `{"drills":[{"id":"dr-1"}]}`).on("GET /drills/dr-1", 200, `{"id":"dr-1","gateways":[{"name":"gw-2","halt_ms":12}]}`)
		f.run(t, "gateways").want(t, 0, guardrailGap)
		f.run(t, "gateways", "gw-2").want(t, 0, "guardrail: refuse", guardrailGap, "Level 1 of 3", "dr-1 halted")
		f.run(t, "gateways", "gw-9").want(t, 2)
	})
}

func TestGaps_NoStatusIsNamedIfItVaries(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		stop := strings.Replace(limitedStop, `{"id"`, `{"status_varies":true,"id"`, 1)
		newFake(t).on("POST /corrections", 201, stop).on("GET /corrections/c-3", 200, stop).run(t, "stop", "gpt-x", "--reason", "r").want(t, 4, "New requests are refused.")
	})
}

func TestGaps_EveryChangeExitsWith4(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		effect := limitedStop[strings.Index(limitedStop, `"effect"`):]
		approval, restoration := `{"id":"a-1","state":"carried","revision":2,`+effect, `{"id":"rs-1","state":"running",`+effect
		f := newFake(t).on("POST /corrections", 201, limitedStop).on("GET /corrections/c-3", 200, limitedStop).on("GET /points", 200, limitedGateway).
			on("GET /corrections/c-1", 200, effectOf("synced", "2026-11-20T12:00:00Z")).
			on("POST /restore", 200, `{"lift":[{"id":"c-1"}],"reinstate":[{"id":"c-3"}],"revision":7,"done":true}`).
			on("POST /approvals/a-1/approve", 200, approval).on("GET /approvals/a-1", 200, approval).
			on("POST /restorations/rs-1/abort", 200, restoration).on("GET /restorations/rs-1", 200, restoration).
			on("POST /runs", 200, `{"id":"r-1","state":"running","corrections":[{"id":"c-3","state":"active","status":{"phase":"enforced"}}]}`)
		for _, line := range []string{"stop gpt-x", "corrections revert --before c-1", "approvals approve a-1", "restorations abort rs-1", "playbooks run leak"} {
			for _, wait := range []string{"0", "10m"} {
				args := strings.Fields(line + " --reason r --wait " + wait)
				bubble.Case(t, line+" "+wait, func(t *testing.T) {
					f.run(t, args...).want(t, 4, guardrailGap)
					f.run(t, append(args, "-o", "json")...).want(t, 4)
				})
			}
		}
	})
}

func TestGaps_ExplainSaysThatRequestsAreServed(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("GET /explain", 200, `{"caller":{"org":"acme"},"models":[{"model":"gpt-x","outcome":"refused","refuse":["c-1"],"unenforced":true}],
		"corrections":[{"id":"c-1","state":"active","hits":{"calls":0,"observed":3}}]}`)
		f.run(t, "explain", "org=acme").want(t, 0, "served, because no gateway enforces", "0 (3 served in observe mode)")
	})
}
