package gateway

import (
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"testing"

	"andon/internal/gateway/guardrail"
	"andon/internal/gateway/transcript"
	"andon/internal/lib/testx/bubble"
	"andon/internal/wire/hook"
)

// exceededLimits has, for the element of a long list, the limit that a check with that list exceeds.
var exceededLimits = map[string]string{"0": "more than 500,000 JSON values", "{}": "more than 100,000 JSON objects"}

func newLongList(element string, length int) string {
	return "[" + strings.Repeat(element+",", length-1) + element + "]"
}

func rowsCheck(event, rows string) string {
	return fmt.Sprintf(`{"hook_event_name":%q,"session_id":"s","tool_name":"insert","tool_input":{"rows":%s}}`, event, rows)
}

func TestAgentHooks_RefuseTooManyValues(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startHooked(t, nil)
		for element, limit := range exceededLimits {
			rows := newLongList(element, 500_000)
			for _, agent := range hook.Agents {
				got := s.ask(agent, rowsCheck(agent.EventName(hook.ToolCall), rows))
				why := got.Reason + got.Tool.Reason
				want := agent.Refuse(hook.ToolCall, why, false)
				if agent == hook.CopilotCLI { // Only the members of its checks show their event.
					want = agent.Refuse(hook.Unreadable, why, false)
				}
				if !reflect.DeepEqual(got, want) || !strings.Contains(why, limit) {
					t.Errorf("%s: got %s, want a refusal with %q", agent, got.Encode(), limit)
				}
			}
			s.expect("", hook.Codex, rowsCheck("PreToolUse", newLongList(element, 99_000)))
			stop := send(t, s.g, hook.Codex.Path(), rowsCheck("Stop", rows)) // A refusal would make the agent go on.
			if stop.body != "{}" || stop.header.Get("Andon-Hook") != "codex" {
				t.Errorf("another event got %s with the headers %v", stop.body, stop.header)
			}
		}
	})
}

func TestAnthropicHook_DeniesTooManyValues(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startFrameGateway(t, nil)
		for element, limit := range exceededLimits {
			call := `{"type":"tool_use","tool_name":"insert","input":{"rows":` + newLongList(element, 500_000) + `}}`
			s.expect(limit, newFrame("tool_call", call))
			s.expect(limit, newFrame("prompt", call))
		}
	})
}

func TestGuardrail_RefusesTooManyValues(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startGuardrail(t, nil)
		for element, limit := range exceededLimits {
			check := checkOf("request", "1", "sim-large", "hello", `,"tools":`+newLongList(element, 500_000))
			got := send(t, s.g, guardrail.Path, check, "X-Api-Key", "guardrail-key")
			if got.status != http.StatusRequestEntityTooLarge || !strings.Contains(got.body, limit) {
				t.Errorf("got %d %s, want %q", got.status, got.body, limit)
			}
		}
	})
}

func TestProxy_RefusesTooManyValuesExceptTokenIDs(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startHooked(t, nil)
		got := send(t, s.g, "/v1/chat/completions", `{"model":"sim-large","messages":`+newLongList("{}", 500_000)+`}`)
		if got.status != http.StatusRequestEntityTooLarge || !strings.Contains(got.body, "more than 500,000 JSON values") {
			t.Errorf("a list of objects got %d %s", got.status, got.body)
		}
		got = send(t, s.g, "/v1/chat/completions", chat("sim-large", "hello", `,"token_ids":`+newLongList("0", 1_100_000)))
		if got.status != http.StatusOK {
			t.Errorf("a list of numbers got %d %s", got.status, got.body)
		}
	})
}

func TestRecording_AnUnreadCheckIsAGap(t *testing.T) {
	t.Parallel()
	const gap = "The text of a hook's check was not recorded, because Andon refused the check as too large or malformed."
	for name, check := range map[string]string{
		"too many values": rowsCheck("PreToolUse", newLongList("0", 500_000)),
		"malformed":       `{"hook_event_name":"PreToolUse","session_id":"s"}`,
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Run(t, func(t *testing.T) {
				s := startHooked(t, recordText)
				s.ask(hook.Codex, promptCheck(hook.Codex, "s", "go on"))
				awaitRecordedSteps(t, s.g, "user: go on")
				s.ask(hook.Codex, check)
				awaitRecordedSteps(t, s.g, "user: go on", gap) // A session of its own would be listed in the same way.
				sessions := s.g.transcripts.Find("", "s", false)
				if len(sessions) != 1 {
					t.Fatalf("found the sessions %v", sessions)
				}
				searched := s.g.transcripts.Skim(sessions[0], func(transcript.RawStep) {})
				if !slices.Equal(searched, []string{gap}) {
					t.Errorf("a search of the session reports the gaps %q", searched)
				}
			})
		})
	}
	t.Run("too many bytes", func(t *testing.T) {
		bubble.Run(t, func(t *testing.T) {
			s := startHooked(t, func(c *Config) {
				recordText(c)
				c.MaxBody = 1 << 20
			})
			s.ask(hook.Codex, promptCheck(hook.Codex, "s", strings.Repeat("a", 1<<20)))
			awaitRecordedSteps(t, s.g, gap)
		})
	})
}
