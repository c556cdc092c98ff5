//go:build slow

package app

import (
	"net/http"
	"regexp"
	"strings"
	"testing"
)

// destroyedStack is part of the arguments of the dangerous calls, and of nothing else.
const destroyedStack = "heron_lagoon"

func replyWithCall(tool string, arguments jsonObject) mockReply {
	return mockReply{toolCalls: []mockToolCall{{tool, arguments}}, inputTokens: 100_000, outputTokens: 1000}
}

// beginRunaway starts an installation with two agents of one API key, of which the first runs terraform destroy.
func beginRunaway(t *testing.T, runawayID, otherID string) (g *guideSite, runaway, other guideRequest) {
	g = serveForGuide(t, guideConfig)
	key := g.createKey("--org acme --app nightly-agent")
	runaway = guideRequest{key: key, model: "coder", anthropic: true, stream: true, tools: []string{"bash", "read_file"}, prompt: "Clean up.", session: runawayID}
	other = runaway
	other.prompt = "Update the dependencies."
	other.session = otherID
	play := func(r guideRequest, times int, reply mockReply) {
		g.provider.setReply("coder", reply)
		for range times {
			g.expectStatus(http.StatusOK, r)
		}
	}
	play(other, 3, replyWithCall("bash", jsonObject{"command": "ls"}))
	play(runaway, 41, replyWithCall("read_file", jsonObject{"path": "main.tf"}))
	play(runaway, 73, replyWithCall("bash", jsonObject{"command": "terraform plan"}))
	play(runaway, 10, replyWithCall("bash", jsonObject{"command": "terraform destroy -target=" + destroyedStack}))
	return g, runaway, other
}

// sendUntilHeld sends a request whose response calls bash, and returns once that call is held.
func (g *guideSite) sendUntilHeld(r guideRequest) <-chan guideResponse {
	g.t.Helper()
	done := make(chan guideResponse, 1)
	go func() { done <- g.send(r) }()
	g.awaitOutput("andon approvals held", "To reject")
	return done
}

func (g *guideSite) expectNoArgumentOnDisk() {
	g.t.Helper()
	g.awaitOutput("grep -rlc read_file andon-data", ".rec")
	// With -s, grep passes over a temporary file that the running program has just renamed.
	if found := g.shell.run("grep -rls " + destroyedStack + " ."); found != "" {
		g.t.Errorf("an argument of a tool call is in: %s", found)
	}
}

func TestGuide_StopARunawayAgent(t *testing.T) {
	t.Parallel()
	g, runaway, other := beginRunaway(t, "run-17", "run-18")
	g.awaitOutput("andon status", "124 of 124 matching requests")
	var held <-chan guideResponse
	g.followGuide(guideWalk{
		page:        "docs/handbook/stop-a-runaway-agent.md",
		maxCommands: 5,
		unhinted:    []string{"andon agents show"},
		before: map[string]func(){"andon approvals held": func() {
			g.expectStatus(http.StatusServiceUnavailable, runaway)
			held = g.sendUntilHeld(other)
		}},
	})
	g.mustRun("andon approvals held reject " + regexp.MustCompile(`h-\S+`).FindString(g.mustRun("andon approvals held")) + " --reason test")
	rejected := <-held
	if strings.Contains(rejected.body, destroyedStack) {
		t.Errorf("the rejected call has reached its client: %s", rejected.body)
	}
	g.awaitOutput("andon explain "+rejected.requestID, "bash (called terraform destroy, held and not allowed)")
	g.awaitOutput("andon requests --callers", "nightly-agent")
	g.awaitOutput("andon limit --spend 40/1d key=k-1 --preview", "That does not count, so it can spend $40 more.")
	g.awaitOutput("andon corrections probe c-2", "verified")
	g.awaitOutput("andon status", "andon cases close t-1 true_positive")
	if status := g.mustRun("andon status"); strings.Contains(status, "made dangerous") || strings.Contains(status, "t-2") {
		t.Errorf("the session needs attention twice:\n%s", status)
	}
	g.mustRun("andon requests export requests.jsonl")
	g.awaitOutput("cat requests.jsonl", `"session":"run-17","tools":[{"name":"bash","matched":["cloud"],"rules":["terraform destroy"]}]`)
	g.expectNoArgumentOnDisk()
}

// Here the agents send no session IDs.
func TestGuide_StopARunawayAgentInTheConsole(t *testing.T) {
	t.Parallel()
	g, runaway, other := beginRunaway(t, "", "")
	g.awaitOutput("andon status", "called terraform destroy")
	w := g.openConsole()
	const item = "An agent of nightly-agent called terraform destroy"
	w.reads(item)
	w.reads("Stop this agent")
	w.click(item, "If the agent should not continue, stop it.")
	w.reads("acme's other traffic continues.")
	w.click("Stop this agent", "View agent")
	g.expectStatus(http.StatusServiceUnavailable, runaway)

	w.click("Agents", "Stopped")
	w.click("auto-", "83 calls, of which 10 matched terraform destroy")
	w.click("Hold every call", "Every call to bash waits for an operator")
	w.click("Hold calls to tool bash", "Lift")
	held := g.sendUntilHeld(other)
	w.click("Approvals", "1 held request")
	w.click("Reject and stop this agent", "stops the agent session")
	if response := <-held; strings.Contains(response.body, destroyedStack) {
		t.Errorf("the rejected call has reached its client: %s", response.body)
	}
	g.expectStatus(http.StatusServiceUnavailable, other)
	w.finish(12)
	g.expectNoArgumentOnDisk()
}
