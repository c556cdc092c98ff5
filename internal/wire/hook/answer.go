package hook

import "cmp"

// anyAgent stands for a sender that Andon cannot identify. Its refusals have the members of every known agent.
const anyAgent Name = "any"

// permissionRequest is the event with which Claude Code and Codex ask before they ask their user about a tool.
const permissionRequest = "PermissionRequest"

// Answer is the body with which an agent's check is answered, always with status 200. The zero value raises no
// objection. Andon never grants a permission, because Claude Code would then skip its own permission check.
type Answer struct {
	Decision   string     `json:"decision,omitzero"`
	Reason     string     `json:"reason,omitzero"`
	Tool       ToolAnswer `json:"hookSpecificOutput,omitzero"`
	Continue   *bool      `json:"continue,omitzero"`
	StopReason string     `json:"stopReason,omitzero"`

	// Copilot CLI reads these for a tool call.
	PermissionDecision string `json:"permissionDecision,omitzero"`
	PermissionReason   string `json:"permissionDecisionReason,omitzero"`
	// It reads these for its event permissionRequest.
	Behavior string `json:"behavior,omitzero"`
	Message  string `json:"message,omitzero"`

	// Cursor reads these.
	Permission   string `json:"permission,omitzero"`
	UserMessage  string `json:"user_message,omitzero"`
	AgentMessage string `json:"agent_message,omitzero"`
}

// ToolAnswer is how Claude Code and Codex are told not to run a tool.
type ToolAnswer struct {
	Event    string `json:"hookEventName"`
	Decision string `json:"permissionDecision,omitzero"`
	Reason   string `json:"permissionDecisionReason,omitzero"`

	Request PermissionAnswer `json:"decision,omitzero"`
}

// PermissionAnswer is the decision on the event PermissionRequest.
type PermissionAnswer struct {
	Behavior string `json:"behavior"`
	Message  string `json:"message"`
}

// RefuseCheck returns the answer that refuses a check at this route, in a form that its sender understands.
func (n Name) RefuseCheck(c *Check, reason string, endsRun bool) Answer {
	if c.asksPermission {
		return Answer{Tool: ToolAnswer{Event: permissionRequest, Request: PermissionAnswer{Behavior: "deny", Message: reason}}}
	}
	if c.sender == anyAgent {
		return n.refuseAnyAgent(c.Event, reason, endsRun)
	}
	return cmp.Or(c.sender, n).Refuse(c.Event, reason, endsRun)
}

// Refuse returns the answer that refuses an event. An unreadable event may come from any agent, so it gets the members
// of all, except at the route of Codex, which ignores an answer with unknown members. endsRun also ends the agent's run,
// if the agent supports that.
func (n Name) Refuse(event Event, reason string, endsRun bool) Answer {
	var answer Answer
	switch {
	case event == Unreadable && n != Codex:
		return n.refuseAnyAgent(event, reason, endsRun)
	case n == CopilotCLI: // It goes on whatever the answer says about the run.
		return Answer{Decision: "block", Reason: reason, PermissionDecision: "deny", PermissionReason: reason}
	case n == GeminiCLI:
		answer = Answer{Decision: "deny", Reason: reason}
	case event == ToolCall:
		answer = Answer{Tool: ToolAnswer{Event: n.EventName(ToolCall), Decision: "deny", Reason: reason}}
	default:
		answer = Answer{Decision: "block", Reason: reason}
	}
	if endsRun && n != Codex { // Codex would treat the hook as failed, and run the refused command.
		answer.Continue = new(false)
		answer.StopReason = reason
	}
	return answer
}

// refuseAnyAgent returns this route's refusal for a sender that Andon cannot identify.
func (n Name) refuseAnyAgent(event Event, reason string, endsRun bool) Answer {
	answer := Answer{
		Decision: "block", Reason: reason,
		PermissionDecision: "deny", PermissionReason: reason,
		Behavior: "deny", Message: reason,
		Permission: "deny", UserMessage: reason, AgentMessage: reason,
	}
	if n == GeminiCLI { // Clients of this route may compare the decision with this word.
		answer.Decision = "deny"
	}
	if endsRun || event != ToolCall { // Cursor refuses a prompt only with continue: false.
		answer.Continue = new(false)
		answer.StopReason = reason
	}
	return answer
}

// Encode returns the answer as JSON.
func (a Answer) Encode() []byte { return encode(a) }
