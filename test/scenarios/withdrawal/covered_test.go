package withdrawal

import (
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/ops"
)

// useModel sends a customer's requests, and waits until the control plane has heard what the responses name.
func (h *hosted) useModel(org, model, want string, requests int) {
	h.t.Helper()
	for range requests {
		h.expectServed(org, chat, model, want)
		time.Sleep(10 * time.Millisecond)
	}
	time.Sleep(3 * time.Second)
}

// expectSent checks what a customer gets, and whether the provider has got a request for it.
func (h *hosted) expectSent(org, model, want string, isSent bool) string {
	h.t.Helper()
	before := h.countRequests()
	body := h.expectServed(org, chat, model, want)
	if wasSent := h.countRequests() > before; wasSent != isSent {
		h.t.Errorf("%s asked for %s, and sent is %v", org, model, wasSent)
	}
	return body
}

func (h *hosted) expectCovered(id string, want ...correction.CoveredName) {
	h.t.Helper()
	stop, err := ops.Do(h.t.Context(), h.Operator, ops.Call(ops.GetCorrection, id))
	if err != nil || !slices.Equal(stop.Covers, want) {
		h.t.Errorf("%s covers %+v (%v), want %+v", id, stop.Covers, err, want)
	}
}

func (h *hosted) expectVerified(ids ...string) {
	h.t.Helper()
	time.Sleep(time.Minute)
	for _, id := range ids {
		c, err := ops.Do(h.t.Context(), h.Operator, ops.Call(ops.GetCorrection, id))
		if err != nil || !c.Assessment.IsVerified() {
			h.t.Errorf("the verdict of %s is %+v (%v)", id, c.Assessment, err)
		}
	}
}

func (h *hosted) expectOutput(output string, wants ...string) {
	h.t.Helper()
	for _, want := range wants {
		if !strings.Contains(strings.Join(strings.Fields(output), " "), want) {
			h.t.Errorf("the output lacks %q:\n%s", want, output)
		}
	}
}

// coveredAlias is the name under which the entry gpt-x is sent.
var coveredAlias = correction.CoveredName{Model: "gpt-x", Version: "gpt-x-latest", SentAs: "gpt-x"}

func TestStop_CoversAnAliasUntilItIsLifted(t *testing.T) {
	runHosted(t, hostedConfig, listMovedAliases(), func(h *hosted) {
		h.useModel("acme", "gpt-x", badSnapshot, 20)
		h.useModel("globex", goodSnapshot, goodSnapshot, 5)
		h.expectOutput(h.run(stopSnapshot+" --preview"), "also refuses requests for gpt-x", "20 of 25")
		h.expectOutput(h.run(stopSnapshot+" --fallback none"), "including requests for gpt-x", "also refuses requests for gpt-x")
		h.expectCovered("c-1", coveredAlias)
		if refusal := h.expectSent("acme", "gpt-x", "", false); strings.Contains(refusal, badSnapshot) {
			h.t.Error("the refusal names a version that the caller has not asked for:", refusal)
		}
		h.expectSent("acme", goodSnapshot, goodSnapshot, true)
		h.RestartControl()
		h.ReplaceGateway("gateway-1")
		h.expectSent("acme", "gpt-x", "", false)
		h.expectVerified("c-1")
		h.run("lift c-1")
		h.expectSent("acme", "gpt-x", badSnapshot, true)
	})
}

func TestStop_CoversAnotherEntryButNotItsSnapshots(t *testing.T) {
	const snapshot = "legacy-chat-2025-01-01"
	runHosted(t, hostedConfig, listMovedAliases(), func(h *hosted) {
		h.useModel("acme", "legacy-chat", "flash", 20)
		h.useModel("globex", snapshot, snapshot, 20)
		time.Sleep(time.Minute)
		h.RestartControl() // The table remembers the responses.
		time.Sleep(10 * time.Second)
		h.run("stop flash --fallback spare")
		h.expectCovered("c-1", correction.CoveredName{Model: "legacy-chat", Version: "legacy-chat-latest", SentAs: "legacy-chat"})
		before := h.countRequests()
		h.expectServed("acme", chat, "legacy-chat", "spare")
		if sent := h.countRequests() - before; sent != 1 {
			h.t.Errorf("the provider got %d requests, want only the fallback's", sent)
		}
		h.expectSent("globex", snapshot, snapshot, true)
	})
}

func TestStop_CoversNoNameThatMayLeadElsewhere(t *testing.T) {
	for name, use := range map[string]func(h *hosted) (flags string){
		"too few responses": func(h *hosted) string {
			h.useModel("acme", "gpt-x", badSnapshot, 19)
			return ""
		},
		"a split": func(h *hosted) string {
			h.useModel("acme", "gpt-x", badSnapshot, 30)
			h.moveAlias("gpt-x", goodSnapshot)
			h.expectServed("acme", chat, "gpt-x", goodSnapshot)
			h.moveAlias("gpt-x", badSnapshot)
			h.useModel("acme", "gpt-x", badSnapshot, 5)
			return ""
		},
		"an exception for the name": func(h *hosted) string {
			h.useModel("acme", "gpt-x", badSnapshot, 20)
			return " --except version=gpt-x-latest"
		},
	} {
		t.Run(name, func(t *testing.T) {
			runHosted(t, hostedConfig, listMovedAliases(), func(h *hosted) {
				h.run(stopSnapshot + " --fallback none" + use(h))
				h.expectCovered("c-1")
				h.moveAlias("gpt-x", goodSnapshot)
				h.expectSent("acme", "gpt-x", goodSnapshot, true)
			})
		})
	}
}

// labeledConfig claims a version that the alias no longer leads to.
var labeledConfig = strings.Replace(hostedConfig, "{name: gpt-x, upstream: hosted}", "{name: gpt-x, upstream: hosted, version: "+goodSnapshot+"}", 1)

// listedConfig has a version that a pin can require without proof.
var listedConfig = strings.Replace(hostedConfig, "{name: gpt-x, upstream: hosted}",
	"{name: gpt-x, upstream: hosted, versions: [{version: "+goodSnapshot+"}, {version: "+badSnapshot+"}]}", 1)

func TestPin_TakesCallersOffACoveredName(t *testing.T) {
	for name, config := range map[string]string{"another version": listedConfig, "the configured version": labeledConfig} {
		t.Run(name, func(t *testing.T) {
			runHosted(t, config, listMovedAliases(), func(h *hosted) {
				h.useModel("acme", "gpt-x", badSnapshot, 20)
				h.run(stopSnapshot + " --fallback none")
				h.expectSent("acme", "gpt-x", "", false)
				if output := h.run("pin gpt-x " + goodSnapshot + " --org acme"); strings.Contains(output, "c-1") {
					h.t.Error("the pin warns of a stop that does not keep its callers from the version:", output)
				}
				h.expectSent("acme", "gpt-x", goodSnapshot, true)
				h.expectSent("globex", "gpt-x", "", false)
				h.expectSent("acme", badSnapshot, "", false)
				h.expectVerified("c-1", "c-2")
				h.run("lift c-2 --yes")
				h.expectSent("acme", "gpt-x", "", false)
			})
		})
	}
}

func TestPin_PreviewLeadsToALiftThatRefusesNobody(t *testing.T) {
	runHosted(t, listedConfig, listMovedAliases(), func(h *hosted) {
		h.useModel("acme", "gpt-x", badSnapshot, 20)
		h.run(stopSnapshot + " --fallback none --public-reason withdrawn")
		h.run("pin gpt-x " + goodSnapshot)
		h.moveAlias("gpt-x", goodSnapshot)
		for _, step := range []struct{ command, reason string }{
			{stopSnapshot + " --fallback none --public-reason withdrawn", "it replaces c-1"},
			{"lift c-1 c-2", "c-3 replaces c-1"},
		} {
			next := "next: andon " + step.command + " --reason '" + step.reason + "'"
			h.expectOutput(h.run("lift c-2 --preview"), "Without the pin, c-1 refuses requests for gpt-x, even if", next)
			if output := h.run(step.command); strings.Contains(output, "Without the pin") {
				h.t.Error("the suggested command warns:", output)
			}
			h.expectSent("acme", "gpt-x", goodSnapshot, true)
			h.expectSent("acme", badSnapshot, "", false)
		}
		h.moveAlias("gpt-x", badSnapshot)
		h.expectSent("acme", "gpt-x", "", true) // The response is withheld.
	})
}

func TestPin_PreviewTakesNoWeakerStopAsAReplacement(t *testing.T) {
	runHosted(t, listedConfig, listMovedAliases(), func(h *hosted) {
		h.useModel("acme", "gpt-x", badSnapshot, 20)
		h.run(stopSnapshot + " --fallback none")
		h.run("pin gpt-x " + goodSnapshot)
		h.moveAlias("gpt-x", goodSnapshot)
		for _, weaker := range []string{"org=globex", "--except org=globex", "--for 1h", "--level L2", "--shadow"} {
			h.run(stopSnapshot + " --fallback none " + weaker)
			h.expectOutput(h.run("lift c-2 --preview"), "next: andon "+stopSnapshot)
		}
		h.expectOutput(h.run("lift c-2"), "Without the pin, c-1 refuses requests for gpt-x", "apply the pin again")
		h.expectSent("acme", "gpt-x", "", false)
	})
}

func TestPin_PreviewKeepsTheFallbackOfTheFirstStop(t *testing.T) {
	runHosted(t, listedConfig, listMovedAliases(), func(h *hosted) {
		stopWithFallback := stopSnapshot + " --fallback spare"
		h.useModel("acme", "gpt-x", badSnapshot, 20)
		h.run(stopWithFallback)
		h.run("pin gpt-x " + goodSnapshot)
		h.run(stopSnapshot + " --fallback none")
		h.moveAlias("gpt-x", goodSnapshot)
		h.expectOutput(h.run("lift c-2 --preview"), "or sends them to a fallback model", "next: andon "+stopWithFallback)

		h.run("lift c-3")
		h.run(stopWithFallback)
		h.expectOutput(h.run("lift c-2 --preview"), "next: andon lift c-1 c-2")
		h.run("lift c-1 c-2")
		h.expectServed("acme", chat, badSnapshot, "spare")
	})
}

// After a withdrawal, the stop and the pin stay for months, and must not confuse the next incident.
func TestPin_LeavesACoveredNameToLaterIncidents(t *testing.T) {
	runHosted(t, listedConfig, listMovedAliases(), func(h *hosted) {
		h.useModel("acme", "gpt-x", badSnapshot, 20)
		h.run(stopSnapshot + " --fallback none")
		h.run("pin gpt-x " + goodSnapshot)
		time.Sleep(10 * time.Minute)
		h.useModel("acme", "gpt-x", goodSnapshot, 30)
		h.useModel("globex", "gpt-x", goodSnapshot, 5)
		list, err := ops.Do(h.t.Context(), h.Operator, ops.Call(ops.ListKeys))
		if err != nil {
			h.t.Fatal(err)
		}
		leaked := list.Keys[slices.IndexFunc(list.Keys, func(k api.Key) bool { return k.Org == "globex" })].ID
		h.RunCommand("incidents", "create", "Leaked key", "--severity", "SEV-3", "--key", leaked)
		shown, _ := h.RunCommand("incidents", "show", "i-1")
		h.expectOutput(shown, "would have stopped 5 of 5 matching requests", "next: andon block")

		h.run("block key=" + leaked)
		response := h.begin("globex", chat, "gpt-x")
		if body := readBody(response); response.StatusCode != http.StatusForbidden {
			h.t.Errorf("the blocked caller has got %s: %s", response.Status, body)
		}
	})
}

func TestPin_ToTheStoppedVersionServesNobody(t *testing.T) {
	runHosted(t, listedConfig, listMovedAliases(), func(h *hosted) {
		h.useModel("acme", "gpt-x", badSnapshot, 20)
		h.run(stopSnapshot + " --fallback none")
		h.run("pin gpt-x " + badSnapshot + " --yes")
		h.expectSent("acme", "gpt-x", "", false)
	})
}

func TestPin_WhoseVersionIsSentAsTheAliasStaysRefused(t *testing.T) {
	config := strings.Replace(labeledConfig, "version: "+goodSnapshot, "version: "+goodSnapshot+", upstream_model: production", 1)
	runHosted(t, config, map[string]string{"production": badSnapshot}, func(h *hosted) {
		h.useModel("acme", "gpt-x", badSnapshot, 20)
		h.run(stopSnapshot + " --fallback none")
		h.run("pin gpt-x " + goodSnapshot + " --yes")
		h.expectSent("acme", "gpt-x", "", false)
	})
}

func TestStop_AgainCoversANameThatHasMovedSince(t *testing.T) {
	runHosted(t, hostedConfig, listMovedAliases(), func(h *hosted) {
		h.run(stopSnapshot + " --fallback none --org globex")
		h.useModel("acme", "gpt-x", badSnapshot, 20)
		h.expectCovered("c-1") // Nothing widens a stop by itself.
		if output := h.run(stopSnapshot + " --fallback none --org globex"); strings.Contains(output, "same effect") {
			h.t.Error("the wider stop counts as a duplicate:", output)
		}
		h.expectSent("globex", "gpt-x", "", false)
		h.expectSent("acme", "gpt-x", badSnapshot, true)
	})
}

// coveredPlan needs an approval to loosen anything, and another operator's confirmation for a stop of much traffic.
const coveredPlan = `
org: globex
andon: 1
review_by: 2099-01-01
owner: safety
teams: [{name: safety, members: [first, second], roles: [administrator]}]
surfaces: [{name: api, route: gateway, gateways: [gateway-1], owner: safety}]
contacts: [{name: acme-desk, channels: [{kind: email, address: desk@mailbox.test}]}]
models:
  - {name: flash, surfaces: [api], owner: safety}
  - {name: legacy-chat, surfaces: [api], owner: safety}
authority:
  - {name: small, acts: [tighten], roles: [administrator]}
  - {name: large, acts: [tighten], share_over: 0.5, roles: [administrator], approvals: 1, approvers: [administrator]}
  - {name: lift, acts: [loosen], roles: [administrator], approvals: 1, approvers: [administrator]}
`

func TestCoveredCallers_CountForApprovals(t *testing.T) {
	const snapshot = "legacy-chat-2025-01-01"
	config := strings.Replace(hostedConfig, "{name: legacy-chat,", "{name: legacy-chat, versions: [{version: "+snapshot+"}],", 1)
	runHosted(t, config, listMovedAliases(), func(h *hosted) {
		invitation, _ := h.RunCommand("operators", "create", "second", "--role", "administrator")
		enrolled, _ := h.RunCommandAs(operatorToken.FindString(invitation), "operators", "enroll")
		folder := h.t.TempDir()
		if err := os.WriteFile(filepath.Join(folder, "plan.yaml"), []byte(coveredPlan), 0o600); err != nil {
			h.t.Fatal(err)
		}
		h.run("plan apply " + folder)
		h.useModel("acme", "legacy-chat", "flash", 20)
		h.useModel("globex", "spare", "spare", 5)
		h.expectOutput(h.run("stop flash --fallback none"), "needs confirmation")

		time.Sleep(time.Hour) // For a while, an operator may undo their own correction alone.
		output, _ := h.RunCommand("pin", "legacy-chat", snapshot, "--reason", "test")
		h.expectOutput(output, "a-1")
		h.expectSent("acme", "legacy-chat", "", false)
		output, _ = h.RunCommandAs(operatorToken.FindString(enrolled), "approvals", "approve", "a-1", "--reason", "test")
		h.t.Log(output)
		h.expectSent("acme", "legacy-chat", snapshot, true)
	})
}
