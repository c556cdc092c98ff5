package hook

import (
	"testing"

	"andon/correction"
)

// Gemini CLI has cut the end of the server's name off.
const shortenedTool = "mcp_awslabs.aws-serverless-mcp...ver_deploy_serverless_app_help"

func TestMCPContext_NamesTheServerOfAShortenedTool(t *testing.T) {
	t.Parallel()
	disabled := correction.NewToolMatcher(nil, []string{"mcp__awslabs.aws-serverless-mcp-server__"})
	if !disabled.Matches(shortenedTool) {
		t.Error("the proxy would keep a tool that may be the disabled server's")
	}
	for server, isDisabled := range map[string]bool{"awslabs.aws-serverless-mcp-server": true, "awslabs.aws-serverless-mcp-observer": false} {
		check, err := GeminiCLI.Read([]byte(`{"hook_event_name":"BeforeTool","session_id":"s","tool_name":"` + shortenedTool + `","tool_input":{},` +
			`"mcp_context":{"server_name":"` + server + `","tool_name":"deploy_serverless_app_help"}}`))
		if err != nil || disabled.Matches(check.Calls[0].Name) != isDisabled {
			t.Errorf("for the server %s, got %+v and %v", server, check.Calls, err)
		}
	}
}
