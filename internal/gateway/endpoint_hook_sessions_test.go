package gateway

import (
	"net/http"
	"testing"

	"andon/internal/lib/testx/bubble"
	"andon/internal/wire/hook"
)

func TestAgentHooks_AStopReachesSubagents(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startHooked(t, nil)
		const subagent = `,"agent_id":"a"`
		for _, tc := range []struct {
			stopped        string
			agent          hook.Name
			main, subagent bool
		}{
			{"s", hook.ClaudeCode, true, true},
			{"s/a", hook.ClaudeCode, false, true},
			{"s/b", hook.ClaudeCode, false, false},
			{"s", hook.Codex, true, true},
			{"a", hook.Codex, false, true},
			{"s", hook.GeminiCLI, true, true},
		} {
			id := s.apply(1, hookCorrection("stop", `"level":"L3"`, `,"scope":{"sessions":["`+tc.stopped+`"]}`))
			s.expectIf(tc.main, id, tc.agent, toolCheck(tc.agent, "s", "Bash", "ls"))
			s.expectIf(tc.subagent, id, tc.agent, toolCheck(tc.agent, "s", "Bash", "ls", subagent))
			s.expect("", tc.agent, toolCheck(tc.agent, "other", "Bash", "ls"))
			s.lift(1, id)
		}
	})
}

func TestAgentHooks_UseTheLastKnownModel(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startHooked(t, nil)
		const claude = hook.ClaudeCode
		useProxy := func(model, more string) {
			if a := send(t, s.g, chatPath, chat(model, "hello", more), "X-Claude-Code-Session-Id", "proxied"); a.status != http.StatusOK {
				t.Fatal(a.body)
			}
		}
		useProxy("sim-large", `,"tools":[{"type":"function","function":{"name":"Bash"}}]`)
		useProxy("sim-small", "")
		s.expect("", claude, toolCheck(claude, "checked", "Bash", "ls", `,"model":"large[1m]"`))
		s.expect("", claude, toolCheck(claude, "checked", "Bash", "ls", `,"model":"sim-small","agent_id":"small"`))
		s.expect("", claude, `{"hook_event_name":"SessionStart","session_id":"started","model":"sim-large"}`)

		id := s.apply(1, stopToFallback)
		for _, session := range []string{"proxied", "checked", "started"} {
			s.expect(id, claude, promptCheck(claude, session, "hello"))
		}
		s.expect(id, claude, toolCheck(claude, "checked", "Bash", "ls", `,"agent_id":"new"`))
		s.expect("", claude, toolCheck(claude, "checked", "Bash", "ls", `,"agent_id":"small"`))
		s.expect("", claude, promptCheck(claude, "unknown", "hello"))

		id = s.apply(1, hookCorrection("stop", `"level":"L3"`, `,"scope":{"models":["sim-large"],"unknown":"include"}`))
		s.expect(id, claude, promptCheck(claude, "unknown", "hello"))
		s.expect("", claude, promptCheck(claude, "unconfigured", "hello", `,"model":"gpt-new"`))
	})
}

func TestAgentHooks_L1LetsSessionsContinue(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startHooked(t, nil)
		const claude = hook.ClaudeCode
		s.expect("", claude, promptCheck(claude, "old", "hello"))
		id := s.apply(1, hookCorrection("stop", `"level":"L1"`))
		s.expect("", claude, toolCheck(claude, "old", "Bash", "ls", onLarge))
		for range 2 {
			s.expect(id, claude, promptCheck(claude, "new", "hello"))
		}
		s.lift(1, id)

		id = s.apply(1, hookCorrection("stop", `"level":"L1"`, `,"scope":{"models":["sim-large"]}`))
		s.expect("", claude, promptCheck(claude, "newer", "hello"))
		s.expect(id, claude, toolCheck(claude, "newer", "Bash", "ls", onLarge))
	})
}

func TestAgentHooks_APrecheckAdmitsNoSessionToAStoppedModel(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startHooked(t, func(c *Config) { c.Hooks.Precheck = true })
		s.apply(1, hookCorrection("stop", `"level":"L1"`, `,"scope":{"models":["sim-large"]}`))
		s.expect("", hook.Codex, promptCheck(hook.Codex, "s", "hello", onLarge))
		if a := send(t, s.g, chatPath, chat("sim-large", "hello"), "Session-Id", "s"); a.header.Get("Andon-Model") != "sim-small" {
			t.Errorf("the fallback has not served the new session: %v", a.header)
		}
	})
}
