package outages

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"andon/internal/sim"
	"andon/internal/sim/sink"
)

func TestCase_IsOnlyMitigatedWhileTheProviderHangs(t *testing.T) {
	play(t, twoRegions, func(t *testing.T, w *world) {
		w.east.Fail("big", sim.Overloaded)
		w.expect(503, 24, chat("big"))
		w.east.Recover("big")
		w.east.Hang("big")
		w.expectPatterns(w.run("failover big --to small"), "with 15s between tests")
		w.expect(200, 24, chat("big"))
		time.Sleep(time.Minute)
		w.expectPatterns(w.run("cases show t-1"), "Problem:? +Mitigated, because a fallback serves the callers")
	})
}

func TestFailover_ATypoSuggestsOnlyOtherModels(t *testing.T) {
	const models = `name: chat-large, upstream: east, aliases: [chat-larger]
		name: small, upstream: other`
	play(t, models, func(t *testing.T, w *world) {
		for _, command := range []string{"failover chat-large", "failover --upstream east"} {
			output, code := w.RunCommand(strings.Fields(command + " --to chat-lage")...)
			if code == 0 || strings.Contains(output, "chat-large") || !strings.Contains(output, "small") {
				t.Errorf("andon %s exited with %d:\n%s", command, code, output)
			}
			w.expectRefusal(command+" --to smal", `Did you mean "small"?`)
		}
	})
}

const planWithDependent = `
andon: 1
org: globex
owner: operations
review_by: 2100-01-01
teams: [{name: operations, members: [first], roles: [administrator, responder], contact: duty}]
authority: [{name: alone, acts: [tighten, loosen, plan, staff], roles: [administrator], approvals: 0}]
surfaces: [{name: api, route: direct, owner: operations}]
models: [{name: big, surfaces: [api], owner: operations}]
dependants: [{name: support, orgs: [acme], models: [big], criticality: high, notice: 15m, contacts: [acme-desk]}]
contacts:
  - {name: duty, channels: [{kind: email, address: duty@globex.example}]}
  - {name: acme-desk, channels: [{kind: email, address: desk@acme.example}]}
`

func TestNotice_WithoutRecipientsSuggestsACustomerWithoutAContact(t *testing.T) {
	play(t, twoRegions, func(t *testing.T, w *world) {
		folder := t.TempDir()
		err := os.WriteFile(filepath.Join(folder, "plan.yaml"), []byte(planWithDependent), 0o600)
		if err != nil {
			t.Fatal(err)
		}
		w.run("plan apply " + folder + " --reason test")
		w.expect(200, 2, chat("big"))
		w.run("incidents create harm")
		w.run("block org=acme --incident i-1 --reason harm --yes")
		w.run("stop big --incident i-1 --reason harm --yes")
		w.expectRefusal("notices send --to customers --incident i-1 --preview", "--org globex ")
	})
}

func TestWording_SaysIfNobodyWillHearOfTheRecovery(t *testing.T) {
	for _, command := range []string{"failover large", "failover --upstream east"} {
		t.Run(command, func(t *testing.T) {
			play(t, threeAtEast, func(t *testing.T, w *world) {
				for _, receiver := range []*sink.Sink{w.Chat, w.Alerts} { // Status 410 disables all but the pager.
					if err := receiver.Answer(sink.Answer{Status: 410}); err != nil {
						t.Fatal(err)
					}
				}
				w.failEast()
				output := strings.Join(strings.Fields(w.run(command)), " ")
				if !strings.Contains(output, "nobody will be told when it is back") || strings.Contains(output, "alerts you") {
					t.Errorf("the output promises an alert, or does not say that there will be none: %s", output)
				}
			})
		})
	}
}
