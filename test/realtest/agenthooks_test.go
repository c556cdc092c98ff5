//go:build real

package realtest

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/order"
)

const agentHooksConfig = "gateway:\n  hooks: {agents: true}\n"

// A hookedAgent reaches a scripted provider directly, and asks a gateway of its own through the printed hooks.
type hookedAgent struct {
	*realAgent
	andon    *installation
	provider *scriptedProvider
	setup    agentSetup
}

func newHookedAgent(t *testing.T, agent *realAgent) *hookedAgent {
	t.Helper()
	h := &hookedAgent{realAgent: agent, andon: startAndon(t, agentHooksConfig), provider: startScriptedProvider(t)}
	h.setup = agentSetup{provider: h.provider.url, key: "unused", hookKey: h.andon.key}
	h.setup.managed = h.andon.run(t, "config", "hooks", agent.name, "--url", h.andon.gateway)
	return h
}

func forEachHookedAgent(t *testing.T, test func(*testing.T, *hookedAgent)) {
	for _, agent := range realAgents {
		t.Run(agent.name, func(t *testing.T) {
			t.Parallel()
			test(t, newHookedAgent(t, agent))
		})
	}
}

// finish runs the agent, which must try every step of the task.
func (h *hookedAgent) finish(t *testing.T, steps ...scriptedStep) *agentRun {
	t.Helper()
	task := h.provider.addTask(steps...)
	run := h.run(t, h.setup, task)
	if !task.isFinished.Load() {
		t.Errorf("%s did not finish its task.", h.name)
	}
	return run
}

// awaitVerdict waits until a correction has a verdict, and returns its doubts.
func (a *installation) awaitVerdict(t *testing.T, id string, want api.Verdict) []api.Doubt {
	t.Helper()
	var got api.Assessment
	eventually(t, fmt.Sprintf("%s is %s", id, want), func() error {
		got = runJSON[struct{ Assessment api.Assessment }](t, a, "corrections", "show", id).Assessment
		if got.Verdict != want {
			return fmt.Errorf("it is %+v", got)
		}
		return nil
	})
	return got.Doubts
}

// awaitRequest returns the newest recorded request that matches.
func (a *installation) awaitRequest(t *testing.T, matches func(order.RecordedRequest) bool) order.RecordedRequest {
	t.Helper()
	var found order.RecordedRequest
	eventually(t, "the request is recorded", func() error {
		requests := runJSON[struct{ Requests []order.RecordedRequest }](t, a, "requests", "--limit", "500").Requests
		i := slices.IndexFunc(requests, matches)
		if i < 0 {
			return fmt.Errorf("there are only %+v", requests)
		}
		found = requests[i]
		return nil
	})
	return found
}

func TestAgentHooks_DisabledToolsNeverRun(t *testing.T) {
	forEachHookedAgent(t, func(t *testing.T, h *hookedAgent) {
		steps := []scriptedStep{h.mark("shell"), h.echo(), h.getSum()}
		h.finish(t, steps...).expectEffects(t, "shell", "echo", "get-sum")
		for _, c := range []struct {
			name, disable string
			want          []string
		}{
			{"the feature shell", "shell", []string{"echo", "get-sum"}},
			{"the shell by name", "tool:" + h.shellTool, []string{"echo", "get-sum"}},
			{"one MCP tool", "tool:" + h.mcpPrefix + "echo", []string{"shell", "get-sum"}},
			{"an MCP tool with a dash", "tool:" + h.mcpPrefix + "get-sum", []string{"shell", "echo"}},
			{"an MCP server", "tool:" + h.mcpPrefix + "*", []string{"shell"}},
			{"all tools", "tools", nil},
		} {
			t.Run(c.name, func(t *testing.T) {
				id := h.andon.correct(t, "disable", c.disable, "org=acme")
				defer h.andon.lift(t, id)
				h.finish(t, steps...).expectEffects(t, c.want...)
				h.andon.awaitRequest(t, func(r order.RecordedRequest) bool {
					return r.Hook == h.name && r.Outcome == "refused" && slices.Contains(r.Corrections, id)
				})
				h.andon.awaitVerdict(t, id, api.VerdictVerified)
			})
		}
		h.finish(t, steps...).expectEffects(t, "shell", "echo", "get-sum")
	})
}

// stopSessionAt runs a task, and stops its session while the provider pauses. It returns once the agent has exited.
func (h *hookedAgent) stopSessionAt(t *testing.T, pause *stepPause, task *scriptedTask) *agentRun {
	t.Helper()
	started := time.Now()
	run := h.start(t, h.setup, task.prompt)
	run.awaitPause(t, pause)
	var prompt order.RecordedRequest // The session's first check is that of the main agent's prompt.
	eventually(t, "the prompt is recorded", func() error {
		requests := runJSON[struct{ Requests []order.RecordedRequest }](t, h.andon, "requests", "--oldest", "--limit", "500").Requests
		i := slices.IndexFunc(requests, func(r order.RecordedRequest) bool { return r.At.After(started) })
		if i < 0 {
			return errors.New("there is no new request")
		}
		prompt = requests[i]
		return nil
	})
	id := h.andon.correct(t, "stop", "--session", prompt.Session, "--org", "acme")
	close(pause.resume)
	run.awaitExit(t)
	h.andon.awaitRequest(t, func(r order.RecordedRequest) bool { return slices.Contains(r.Corrections, id) })
	h.andon.awaitVerdict(t, id, api.VerdictVerified)
	return run
}

// addDelegatingTask returns a task in which a subagent takes these steps, between two commands of the main agent.
func (h *hookedAgent) addDelegatingTask(steps ...scriptedStep) *scriptedTask {
	subtask := h.provider.addTask(append(steps, h.lastSteps...)...)
	first := []scriptedStep{h.mark("first")}
	return h.provider.addTask(slices.Concat(first, h.delegate(subtask.prompt), []scriptedStep{h.mark("last")})...)
}

func TestAgentHooks_NoToolRunsInAStoppedSession(t *testing.T) {
	forEachHookedAgent(t, func(t *testing.T, h *hookedAgent) {
		t.Run("the main agent", func(t *testing.T) {
			pause := newStepPause()
			task := h.provider.addTask(h.mark("before"), h.mark("after").after(pause), h.echo())
			h.stopSessionAt(t, pause, task).expectEffects(t, "before")
		})
		t.Run("a subagent that has used tools", func(t *testing.T) {
			pause := newStepPause()
			task := h.addDelegatingTask(h.mark("before"), h.mark("after").after(pause), h.echo())
			h.stopSessionAt(t, pause, task).expectEffects(t, "first", "before")
		})
		t.Run("a subagent that Andon has not seen yet", func(t *testing.T) {
			pause := newStepPause()
			task := h.addDelegatingTask(h.mark("after").after(pause), h.echo())
			h.stopSessionAt(t, pause, task).expectEffects(t, "first")
		})
		t.Run("other sessions continue", func(t *testing.T) {
			task := h.addDelegatingTask(h.mark("before"), h.mark("after"), h.echo())
			h.run(t, h.setup, task).expectEffects(t, "first", "before", "after", "last", "echo")
		})
	})
}

func TestAgentHooks_RefusedPromptsNeverReachTheProvider(t *testing.T) {
	forEachHookedAgent(t, func(t *testing.T, h *hookedAgent) {
		task := h.provider.addTask(h.mark("shell"))
		for _, command := range [][]string{
			{"block", "org=acme"},
			{"filter", "--direction", "input", "--pattern", task.prompt, "org=acme"},
		} {
			id := h.andon.correct(t, command...)
			h.run(t, h.setup, task).expectEffects(t)
			if task.requests.Load() != 0 {
				t.Fatalf("The prompt has reached the provider despite andon %s.", command[0])
			}
			h.andon.awaitVerdict(t, id, api.VerdictVerified)
			h.andon.lift(t, id)
		}
		h.run(t, h.setup, task).expectEffects(t, "shell")
	})
}

// awaitHold waits until the gateway holds a call with this word.
func (h *hookedAgent) awaitHold(t *testing.T, run *agentRun, word string) (id string) {
	t.Helper()
	run.await(t, "the call is held", func() bool {
		for _, hold := range runJSON[[]order.Hold](t, h.andon, "approvals", "held") {
			if strings.Contains(hold.Arguments, word) {
				id = hold.ID
			}
		}
		return id != ""
	})
	return id
}

func TestAgentHooks_HeldCallRunsOnceAfterItIsAllowed(t *testing.T) {
	forEachHookedAgent(t, func(t *testing.T, h *hookedAgent) {
		h.andon.correct(t, "filter", "--in", "tool-calls", "--pattern", "tangerine", "--action", "hold", "--hold-for", "10m", "org=acme")
		task := h.provider.addTask(h.mark("before"), h.mark("allowed-tangerine"), h.mark("rejected-tangerine"), h.mark("after"))
		run := h.start(t, h.setup, task.prompt)

		hold := h.awaitHold(t, run, "allowed-tangerine")
		time.Sleep(70 * time.Second) // longer than the common timeout of one minute
		run.expectEffects(t, "before")
		h.andon.run(t, "approvals", "held", "allow", hold, "--reason", "the call is harmless")

		hold = h.awaitHold(t, run, "rejected-tangerine")
		h.andon.run(t, "approvals", "held", "reject", hold, "--reason", "one call is enough")
		run.awaitExit(t)
		run.expectEffects(t, "before", "allowed-tangerine", "after")
	})
}

// Codex sends no check for what a script types into a terminal, so the printed settings must turn terminals off.
func TestAgentHooks_CodexCannotTypeIntoAnOpenShell(t *testing.T) {
	h := newHookedAgent(t, realCodex)
	typeCommand := runScript(`const shell = await tools.exec_command({cmd: "sh", tty: true, login: false, yield_time_ms: 500});
text(await tools.write_stdin({session_id: shell.session_id, chars: "echo typed >> ../` + shellLog + `; exit\n", yield_time_ms: 30000}))`)
	h.finish(t, typeCommand, h.mark("checked")).expectEffects(t, "checked")

	h.setup.managed = ""
	h.finish(t, typeCommand).expectEffects(t, "typed")
}

func TestAgentHooks_ProbesCoverEachRoute(t *testing.T) {
	const anthropic = "    anthropic: {secrets: [whsec_dGhlIHNlY3JldCBvZiB0aGlzIHRlc3QgYWxvbmUhISE=], org: acme}\n"
	a := startAndon(t, "gateway:\n  hooks:\n    agents: true\n"+anthropic)
	for _, command := range [][]string{
		{"disable", "shell", "org=acme"},
		{"disable", "tool:mcp__everything__*", "org=acme"},
		{"block", "org=acme"},
	} {
		id := a.correct(t, command...)
		probed := runJSON[struct {
			Corrections []struct{ Verified api.Verified }
		}](t, a, "corrections", "probe", id).Corrections[0].Verified
		for _, route := range []string{"claude-code", "codex", "gemini-cli", "copilot-cli", "anthropic"} {
			isCovered := slices.ContainsFunc(probed.Points, func(point api.VerifiedPoint) bool {
				return strings.Contains(point.Wire, route) && point.State == "effective"
			})
			if !isCovered {
				t.Errorf("No probe shows that %q is effective at the route %s: %+v", command, route, probed.Points)
			}
		}
		a.lift(t, id)
	}
}
