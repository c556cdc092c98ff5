package conversation

import (
	"strings"
	"testing"
)

// These bodies have a tool call and its result, both with the ID @.
const (
	messagesCall = `{'messages':[{'role':'assistant','content':[{'type':'tool_use','id':'@','input':{'id':'a.b'}}]},` +
		`{'role':'user','content':[{'type':'tool_result','tool_use_id':'@'}]}]}`
	converseCall = `{'messages':[{'role':'assistant','content':[{'text':'a'},{'toolUse':{'toolUseId':'@'}}]},` +
		`{'role':'user','content':[{'toolResult':{'toolUseId':'@'}}]}]}`
	responsesCall = `{'input':[{'role':'user'},{'type':'function_call','call_id':'@'},{'type':'function_call_output','call_id':'@'}]}`
	chatCall      = `{'messages':[{'role':'assistant','tool_calls':[{'id':'@'}]},{'role':'tool','tool_call_id':'@'}]}`
)

// These are providers' objections to an ID.
const (
	claudeIDError    = "messages.1.content.0.tool_use.id: String should match pattern '^[a-zA-Z0-9_-]+$'"
	responsesIDError = "Invalid 'input[1].call_id': string too long. Expected a string with maximum length 64"
	converseIDError  = "Value at 'messages.1.member.content.2.member.toolUse.toolUseId' failed to satisfy constraint: Member must "
)

func TestRepair_ToolCallIDs(t *testing.T) {
	t.Parallel()
	const dotted = "functions.look_up:0"
	long := strings.Repeat("a", 65)
	for _, c := range []struct{ path, body, id, providerError string }{
		{messagesPath, messagesCall, dotted, claudeIDError},
		{messagesPath + "/count_tokens", messagesCall, dotted, claudeIDError},
		{"/model/anthropic.claude-x/invoke", messagesCall, dotted, claudeIDError},
		{"/v1/projects/p/locations/global/publishers/anthropic/models/claude-x:rawPredict", messagesCall, dotted, claudeIDError},
		{"/v1/chat/completions", chatCall, dotted, claudeIDError},
		{conversePath, converseCall, dotted, claudeIDError},
		{conversePath, converseCall, "look up", converseIDError + "satisfy regular expression pattern: [a-zA-Z0-9_.:-]+"},
		{conversePath, converseCall, long, converseIDError + "have length less than or equal to 64"},
		{conversePath, converseCall, "tooluse_1", "Tool call id was tooluse_1 but must be a-z, A-Z, 0-9, with a length of 9."},
		{"/v1/responses", responsesCall, long, responsesIDError},
		{"/v1/responses", strings.ReplaceAll(responsesCall, "function", "custom_tool"), long, responsesIDError},
	} {
		got := repairAll(newRequest(t, c.path, strings.ReplaceAll(c.body, "@", c.id)), c.providerError)
		want := quote(strings.ReplaceAll(c.body, "@", deriveShortID(c.id)))
		if got != want {
			t.Errorf("%s, after %q:\n got %s\nwant %s", c.path, c.providerError, got, want)
		}
	}
}

func TestRepair_KeepsIDsThatTheProviderKnows(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ path, body, providerError string }{
		{messagesPath, strings.ReplaceAll(messagesCall, "@", "toolu_0123456789"), claudeIDError},
		{messagesPath, messagesCall, "server_tool_use.id: String should match pattern '^srvtoolu_[a-zA-Z0-9_]+$'"},
		{messagesPath, messagesCall, "prompt is too long"},
		{"/v1/responses", `{'previous_response_id':'r','input':[{'type':'function_call_output','call_id':'a.b'}]}`, responsesIDError},
	} {
		if got := repairAll(newRequest(t, c.path, c.body), c.providerError); got != "" {
			t.Errorf("after %q, the body became %s", c.providerError, got)
		}
	}
}
