package gateway

import (
	"fmt"
	"strings"
	"testing"

	"andon/internal/lib/testx/bubble"
	"andon/internal/wire/hook"
)

// copilotCheck returns a tool call as Copilot CLI sends it. parent is empty for the main agent.
func copilotCheck(session, parent, tool string) string {
	check := fmt.Sprintf(`{"sessionId":%q,"timestamp":1798714021754,"toolName":%q,"toolArgs":{"command":"ls"}`, session, tool)
	if parent != "" {
		check += fmt.Sprintf(`,"agentId":%q,"agentType":"general-purpose","parentAgentId":%q`, session, parent)
	}
	return check + "}"
}

func TestCopilotHook_KnowsTheNamesOfTools(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startHooked(t, nil)
		for feature, tool := range map[string]string{"shell": "bash", "web_search": "web_fetch", "mcp": "everything-get-sum"} {
			id := s.apply(1, hookDisable(feature))
			s.expect(id, hook.CopilotCLI, copilotCheck("s", "", tool))
			s.expect("", hook.CopilotCLI, copilotCheck("s", "", "apply_patch"))
			s.lift(1, id)
		}
	})
}

func TestCopilotHook_AStopReachesSubagents(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startHooked(t, nil)
		s.expect("", hook.CopilotCLI, copilotCheck("main", "", "task"))
		s.expect("", hook.CopilotCLI, copilotCheck("child", "main", "task"))
		id := s.apply(1, hookCorrection("stop", `"level":"L3"`, `,"scope":{"sessions":["main"]}`))
		s.expect(id, hook.CopilotCLI, copilotCheck("main", "", "bash"))
		s.expect(id, hook.CopilotCLI, copilotCheck("new-child", "main", "bash"))
		s.expect(id, hook.CopilotCLI, copilotCheck("grandchild", "child", "bash"))
		s.expect("", hook.CopilotCLI, copilotCheck("other-child", "other", "bash"))
		// With the settings of Claude Code, Copilot CLI spells its checks as that agent does.
		s.expect(id, hook.ClaudeCode, toolCheck(hook.ClaudeCode, "third", "Bash", "ls", `,"agent_id":"third","parent_agent_id":"main"`))
	})
}

func TestAgentHooks_DecideUnknownEvents(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const (
			tool   = `{"hook_event_name": "preToolUse", "session_id": "c7", "tool_name": "Shell", "tool_input": {"command": "ls"}}`
			shell  = `{"hook_event_name":"beforeShellExecution","conversation_id":"c7","command":"ls"}`
			mcp    = `{"hook_event_name":"beforeMCPExecution","conversation_id":"c7","tool_name":"echo","tool_input":"{}"}`
			prompt = "\uFEFF" + `{"hook_event_name":"beforeSubmitPrompt","conversation_id":"c7","model":"sim-large","prompt":"a forbidden phrase"}`
			report = `{"hook_event_name":"postToolUse","session_id":"c7","tool_name":"Shell","tool_input":{"command":"ls"}}`
		)
		s := startHooked(t, nil)
		for correction, refused := range map[string]string{
			hookCorrection("access", `"mode":"block"`, `,"scope":{"orgs":["acme"]}`): tool + shell + mcp + prompt,
			hookDisable("shell"):           tool + shell,
			hookDisable("mcp"):             mcp,
			phraseFilter("input", "block"): prompt,
		} {
			id := s.apply(1, correction)
			for _, route := range hook.Agents {
				for _, check := range []string{tool, shell, mcp, prompt, report} {
					s.expectIf(strings.Contains(refused, check), id, route, check)
				}
			}
			s.lift(1, id)
		}
	})
}
