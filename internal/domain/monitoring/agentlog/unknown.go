package agentlog

import (
	"cmp"
	"slices"
	"strings"
)

// maxUnknownKinds is how many unknown kinds of records a report names.
const maxUnknownKinds = 5

// kindsWithoutCalls are the kinds of records that have no call for the agent to run. A kind with a slash is a part
// of a record.
var kindsWithoutCalls = strings.Fields(claudeKinds + " " + codexKinds + " " + geminiKinds)

// The kinds without calls of each agent.
const (
	claudeKinds = `system result summary attachment file-history-snapshot mode permission-mode queue-operation last-prompt
		custom-title ai-title tag agent-name agent-color agent-setting pr-link worktree-state
		stream_event tool_progress tool_use_summary rate_limit_event auth_status
		progress/hook_progress progress/bash_progress progress/powershell_progress progress/mcp_progress
		progress/waiting_for_task progress/query_update progress/search_results_received
		content/text content/thinking content/redacted_thinking content/image content/server_tool_use
		content/web_search_tool_result content/web_fetch_tool_result`

	codexKinds = `compacted world_state turn.started turn.completed turn.failed error
		item/agent_message item/reasoning item/plan item/todo_list item/web_search item/error
		response_item/message response_item/reasoning response_item/function_call_output
		response_item/custom_tool_call_output response_item/web_search_call response_item/tool_search_call
		response_item/tool_search_output response_item/ghost_snapshot response_item/compaction`

	geminiKinds = "user gemini info warning"
)

// passOver leaves a record unread, and counts it unless its kind is known to have no call.
func (l *sessionLog) passOver(kind text) {
	if slices.Contains(kindsWithoutCalls, string(kind)) {
		return
	}
	l.unknown++
	l.unknownKinds = appendKinds(l.unknownKinds, copyText(cmp.Or(string(kind), "(no type)"), 60))
}

// reportUnknown adds a log's unknown records to the report. A file that is not a log counts as skipped instead.
func (l *sessionLog) reportUnknown() {
	if l.agent == "" {
		return
	}
	report := &l.scanner.report
	report.Unknown += l.unknown
	report.UnknownKinds = appendKinds(report.UnknownKinds, l.unknownKinds...)
}

// appendKinds appends the kinds that a list lacks, until it has maxUnknownKinds.
func appendKinds(list []string, kinds ...string) []string {
	for _, kind := range kinds {
		if len(list) < maxUnknownKinds && !slices.Contains(list, kind) {
			list = append(list, kind)
		}
	}
	return list
}
