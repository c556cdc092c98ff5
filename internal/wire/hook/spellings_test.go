package hook_test

import (
	"encoding/binary"
	"fmt"
	"strings"
	"testing"
	"unicode/utf16"

	"andon/internal/wire/hook"
)

// Copilot CLI 1.0.102 has sent checks with these members.
const (
	copilotPrompt = `{"sessionId":"s","timestamp":1798714021667,"cwd":"/project","prompt":"hello"}`
	copilotCall   = `{"sessionId":"s","timestamp":1798714021754,"cwd":"/project","toolName":"bash","toolArgs":{"command":"ls"}}`
)

// summarize returns what a route makes of a check.
func summarize(route hook.Name, body string) string {
	check, err := route.Read([]byte(body))
	switch {
	case check.Event == hook.Other:
		return "ignored"
	case err != nil:
		return "refused: " + err.Error()
	case check.Event == hook.Prompt:
		return fmt.Sprintf("%s asks %s", check.Session, check.Prompts[0])
	}
	return fmt.Sprintf("%s calls %s %s", check.Session, check.Calls[0].Name, check.Calls[0].Arguments)
}

func TestRead_DecidesOrRefusesUnknownEvents(t *testing.T) {
	t.Parallel()
	const listsFiles = `c7 calls Shell {"command":"ls"}`
	for members, want := range map[string]string{
		`"preToolUse","session_id":"c7","tool_name":"Shell","tool_input":{"command":"ls"}`:             listsFiles,
		`"pre_tool_use","sessionId":"c7","toolName":"Shell","toolArgs":"{\"command\":\"ls\"}"`:         listsFiles,
		`"PermissionRequest","session_id":"c7","tool_name":"Shell","tool_input":{"command":"ls"}`:      listsFiles,
		`"NewEvent","session_id":"c7","tool":"Shell","arguments":{"command":"ls"}`:                     listsFiles,
		`"beforeShellExecution","conversation_id":"c7","command":"ls"`:                                 listsFiles,
		`"beforeMCPExecution","conversation_id":"c7","tool_name":"echo","tool_input":"{}","command":1`: "c7 calls echo {}",
		`"beforeReadFile","conversation_id":"c7","file_path":"a.txt","content":"text"`:                 `c7 calls Read {"file_path":"a.txt"}`,
		`"beforeSubmitPrompt","conversation_id":"c7","session_id":null,"prompt":"hello"`:               "c7 asks hello",
		`"NewEvent","session_id":"c7","user_prompt":"hello"`:                                           "c7 asks hello",

		`"NewEvent","session_id":"c7","tool_calls":[{"name":"Shell"}]`: "refused: tool_name is missing",
		`"preToolUse","session_id":"c7","what":"Shell"`:                "refused: tool_name is missing",
		`"preToolUse","session_id":"c7","error":"","tool_name":"a"`:    "refused: tool_input is missing",
		`"beforeSubmitPrompt","session_id":"c7","text":"hello"`:        "refused: prompt is missing, or is not a string",
		`"BeforeModel","session_id":"c7","llm_request":{}`:             "refused: prompt is missing, or is not a string",
		`"beforeShellExecution","command":"ls"`:                        "refused: session_id is missing",

		`"PostToolUse","session_id":"c7","tool_name":"Bash","tool_input":{}`:      "ignored",
		`"PermissionDenied","session_id":"c7","tool_name":"Bash","tool_input":{}`: "ignored",
		`"afterShellExecution","conversation_id":"c7","command":"ls"`:             "ignored",
		`"AfterModel","session_id":"c7","llm_request":{}`:                         "ignored",
		`"AfterAgent","session_id":"c7","prompt":"hello"`:                         "ignored",
		`"subagentStop","session_id":"c7","prompt":"hello"`:                       "ignored",
		`"ToolFinished","session_id":"c7","tool_name":"Bash","tool_response":""`:  "ignored",
		`"PreCompact","session_id":"c7","prompt_id":"p-1"`:                        "ignored",
	} {
		for _, route := range hook.Agents {
			if got := summarize(route, `{"hook_event_name":`+members+`}`); got != want {
				t.Errorf("%s at %s: got %q, want %q", members, route, got, want)
			}
		}
	}
}

func TestRead_CopilotNamesNoEvent(t *testing.T) {
	t.Parallel()
	for body, want := range map[string]string{
		copilotPrompt: "s asks hello",
		copilotCall:   `s calls bash {"command":"ls"}`,
		`{"sessionId":"s","toolName":"apply_patch","toolArgs":"*** Begin Patch"}`: `s calls apply_patch "*** Begin Patch"`,
		`{"sessionId":"s","toolName":"bash","toolArgs":{},"toolResult":{}}`:       "ignored",
		`{"sessionId":"s","toolName":"bash","toolArgs":{},"error":"failed"}`:      "ignored",
		`{"sessionId":"s","stopReason":"end_turn"}`:                               "ignored",
		`{"sessionId":"s","source":"new","initialPrompt":"hello"}`:                "ignored",
		`{"sessionId":"s","action":"bash"}`:                                       "refused: hook_event_name is missing",
	} {
		if got := summarize(hook.CopilotCLI, body); got != want {
			t.Errorf("%s: got %q, want %q", body, got, want)
		}
	}
}

func TestRefuseCheck_AnswersAsTheSenderExpects(t *testing.T) {
	t.Parallel()
	const (
		copilot  = `{"decision":"block","reason":"no","permissionDecision":"deny","permissionDecisionReason":"no"}`
		nested   = `{"hookSpecificOutput":{"hookEventName":"PreToolUse","permissionDecision":"deny","permissionDecisionReason":"no"}}`
		everyone = `"permissionDecision":"deny","permissionDecisionReason":"no","behavior":"deny","message":"no",` +
			`"permission":"deny","user_message":"no","agent_message":"no"}`
		anyCall   = `{"decision":"block","reason":"no",` + everyone
		anyPrompt = `{"decision":"block","reason":"no","continue":false,"stopReason":"no",` + everyone
	)
	named := func(event string) string { return `{"hook_event_name":"` + event + `","tool_name":"a"}` }
	for _, c := range []struct {
		route      hook.Name
		body, want string
	}{
		{hook.CopilotCLI, copilotCall, copilot},
		{hook.CopilotCLI, copilotPrompt, copilot},
		{hook.CopilotCLI, named("PreToolUse"), nested},
		{hook.CopilotCLI, `{"hookName":"permissionRequest","toolName":"bash"}`, anyCall},
		{hook.ClaudeCode, named("preToolUse"), anyCall},
		{hook.ClaudeCode, `{"hook_event_name":"beforeSubmitPrompt","prompt":"hello"}`, anyPrompt},
		{hook.ClaudeCode, `{"hookEventName":"PreToolUse","tool_name":"a"}`, nested},
		{hook.ClaudeCode, "not JSON", anyPrompt},
		{hook.ClaudeCode, named("BeforeTool"), `{"decision":"deny","reason":"no"}`},
		{hook.GeminiCLI, named("PreToolUse"), nested},
		{hook.Codex, named("preToolUse"), anyCall},
		{hook.Codex, copilotCall, anyPrompt},
		{hook.Codex, "not JSON", `{"decision":"block","reason":"no"}`},
		{hook.Codex, named("PermissionRequest"), `{"hookSpecificOutput":{"hookEventName":"PermissionRequest","decision":{"behavior":"deny","message":"no"}}}`},
	} {
		check, _ := c.route.Read([]byte(c.body))
		if got := string(c.route.RefuseCheck(&check, "no", false).Encode()); got != c.want {
			t.Errorf("%s at %s: got %s, want %s", c.body, c.route, got, c.want)
		}
	}
}

func TestRead_RefusesTheEventsOfAnotherRoute(t *testing.T) {
	t.Parallel()
	for route, sender := range map[hook.Name]hook.Name{
		hook.ClaudeCode: hook.GeminiCLI, hook.Codex: hook.GeminiCLI, hook.CopilotCLI: hook.GeminiCLI, hook.GeminiCLI: hook.Codex,
	} {
		if got := summarize(route, toolCheck(sender, "s", "Bash", "ls")); !strings.Contains(got, "another agent") {
			t.Errorf("a check of %s at %s: got %q", sender, route, got)
		}
	}
}

func TestRead_RefusesAnUnknownEventWithTooManyValues(t *testing.T) {
	t.Parallel()
	rows := `,"rows":[` + strings.Repeat("0,", 600_000) + `0]}`
	for event, want := range map[string]string{"preToolUse": "refused", "NewEvent": "refused", "PostToolUse": "ignored"} {
		if got := summarize(hook.ClaudeCode, `{"hook_event_name":"`+event+`"`+rows); !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %q, want %s", event, got, want)
		}
	}
}

func encodeUTF16(order binary.AppendByteOrder, text string) string {
	var encoded []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		encoded = order.AppendUint16(encoded, unit)
	}
	return string(encoded)
}

func TestRead_AcceptsTheEncodingsOfWindows(t *testing.T) {
	t.Parallel()
	const mark = "\uFEFF"
	check := promptCheck(hook.ClaudeCode, "s", "grüß 🌍") + "\r\n"
	for name, body := range map[string]string{
		"UTF-8":                mark + check,
		"UTF-8 with two marks": mark + mark + check,
		"UTF-16LE":             encodeUTF16(binary.LittleEndian, mark+check),
		"UTF-16BE":             encodeUTF16(binary.BigEndian, mark+check),
	} {
		if got := summarize(hook.ClaudeCode, body); got != "s asks grüß 🌍" {
			t.Errorf("%s: got %q", name, got)
		}
		if got := summarize(hook.ClaudeCode, body[:len(body)-7]); !strings.HasPrefix(got, "refused") {
			t.Errorf("%s, cut short: got %q", name, got)
		}
	}
	frame, err := hook.ReadFrame([]byte(mark + newFrame("prompt", frameText("hello"))))
	if err != nil || frame.Event != hook.Prompt {
		t.Errorf("a frame: got %+v and the error %v", frame, err)
	}
}

func TestReadFrame_DecidesOrRefusesUnknownTypes(t *testing.T) {
	t.Parallel()
	call := newFrame("tool_call", frameCall("a", "b"))
	retype := func(frameType string) string { return strings.Replace(call, "tool_call", frameType, 1) }
	for _, c := range []struct {
		body     string
		want     hook.Event
		hasError bool
	}{
		{retype("server_call"), hook.ToolCall, false},
		{newFrame("voice_input", frameText("hello")), hook.Prompt, false},
		{`{"type":"new","tool_name":"a"}`, hook.ToolCall, true},
		{retype("post_tool_call"), hook.Other, false},
		{`{"type":"response","messages":[{"role":"assistant","content":[{"type":"text","text":"Hello."}]}]}`, hook.Other, false},
	} {
		frame, err := hook.ReadFrame([]byte(c.body))
		if frame.Event != c.want || (err != nil) != c.hasError {
			t.Errorf("%s: got the event %v and the error %v", c.body, frame.Event, err)
		}
	}
}
