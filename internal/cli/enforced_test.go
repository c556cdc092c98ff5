package cli

import (
	"strings"
	"testing"

	"andon/internal/lib/testx/bubble"
)

const enforcedOnOneGateway = `{"id":"c-1","state":"active","effect":{"points":[{"name":"gw-1","state":"synced"}]}}`

func TestExitCode_NotEnforcedEverywhere(t *testing.T) {
	t.Parallel()
	const (
		run        = `{"id":"r-1","state":"running","corrections":[{"id":"c-1","state":"active","status":{"phase":"enforced"}}]}`
		aCase      = `{"id":"case-1","correction":"c-1"}`
		effect     = `"effect":{"points":[{"name":"gw-1","state":"synced"},{"name":"gw-2","state":"STATE"}]}`
		correction = `{"id":"c-1","state":"active",` + effect + `}`
	)
	commands := []struct{ line, request, response string }{
		{"playbooks contain leak --reason r", "POST /playbooks/leak/stop-gap", run},
		{"playbooks run leak --reason r", "POST /runs", run},
		{"playbooks runs confirm r-1 block", "POST /runs/r-1/confirm", run},
		{"playbooks runs decide r-1 widen yes --reason r", "POST /runs/r-1/decide", run},
		{"approvals approve a-1", "POST /approvals/a-1/approve", `{"id":"a-1","state":"carried","revision":2,` + effect + `}`},
		{"corrections custody create sim-large --reason r --legal-basis l", "POST /custody", aCase},
		{"corrections custody unseal case-1 --reason r", "POST /custody/case-1/unseal", aCase},
	}
	for _, c := range commands {
		for state, exit := range map[string]int{"synced": 0, "stale": 4} {
			for _, output := range []string{"", " -o json"} {
				t.Run(c.line+output+" "+state, func(t *testing.T) {
					bubble.Run(t, func(t *testing.T) {
						fill := strings.NewReplacer("STATE", state).Replace
						f := newFake(t).on(c.request, 200, fill(c.response)).on("GET /corrections/c-1", 200, fill(correction))
						f.run(t, strings.Fields(c.line+output)...).want(t, exit)
					})
				})
			}
		}
	}
}
