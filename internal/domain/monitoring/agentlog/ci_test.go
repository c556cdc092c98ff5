package agentlog

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func execHeader(session string) string {
	return fmt.Sprintf(`{"type":"thread.started","thread_id":%q}`+"\n"+`{"type":"turn.started"}`+"\n", session)
}

// execLines returns the start and the end of an item.
func execLines(number int, members string) string {
	item := fmt.Sprintf(`"item":{"id":"item_%d",%s}}`+"\n", number, members)
	return `{"type":"item.started",` + item + `{"type":"item.completed",` + item
}

func execCommand(number int, command string) string {
	return execLines(number, `"type":"command_execution","command":`+quote("/bin/bash -lc "+quote(command)))
}

const (
	execEdit     = `"type":"file_change","changes":[{"path":"main.go","kind":"update"}]`
	execQuery    = `"type":"mcp_tool_call","server":"db","tool":"query","arguments":{"sql":"DROP TABLE coupons"}`
	actionHeader = `{"type":"system","subtype":"init","cwd":"/home/u17/shop","session_id":"s1"}` + "\n"
)

func actionCall(id, parent, command string) string {
	return fmt.Sprintf(`{"type":"assistant","message":{"content":[{"type":"text","text":"OK"},{"type":"tool_use","id":%q,"name":"Bash",`+
		`"input":{"command":%s}}]},"parent_tool_use_id":%q,"session_id":"s1"}`+"\n", id, quote(command), parent)
}

func formatList(lines string) string {
	return "[\n  " + strings.ReplaceAll(strings.TrimSpace(lines), "\n", ",\n  ") + "\n]\n"
}

func wrapInProgress(agent, line string) string {
	return fmt.Sprintf(`{"type":"progress","sessionId":"s1","data":{"type":"agent_progress","agentId":%q,"message":%s}}`+"\n",
		agent, strings.TrimSpace(line))
}

func TestScan_ReadsCILogsAndNestedSubagents(t *testing.T) {
	t.Parallel()
	action := actionHeader + actionCall("a", "", "ls") + actionCall("b", "", destroy) + `{"type":"result"}`
	exec := execHeader("s1") + execLines(0, `"type":"reasoning"`) + execCommand(1, "ls")
	started, _, _ := strings.Cut(execCommand(2, destroy), "\n")
	windows := quote(`"C:\\Program Files\\PowerShell\\7\\pwsh.exe" -Command 'terraform destroy'`)
	for name, log := range map[string]string{
		"codex exec":            exec + execCommand(2, destroy),
		"a canceled job":        exec + started,
		"a job on Windows":      exec + execLines(2, `"type":"command_execution","command":`+windows),
		"the GitHub action":     formatList(action),
		"a list on one line":    strings.ReplaceAll(formatList(action), "\n", ""),
		"a list from Windows":   "\ufeff\r\n" + strings.ReplaceAll(formatList(action), "\n", "\r\n"),
		"a compressed list":     compress(t, formatList(action)),
		"two lists":             formatList(claudeCall("s1", "a", "ls")) + formatList(claudeCall("s1", "b", destroy)),
		"stream-json":           action,
		"a subagent":            claudeCall("s1", "a", "ls") + wrapInProgress("a1", actionCall("b", "", destroy)),
		"a subagent's subagent": wrapInProgress("a1", actionCall("a", "", "ls")) + wrapInProgress("a1", wrapInProgress("a2", actionCall("b", "", destroy))),
	} {
		t.Run(name, func(t *testing.T) {
			report := scanLogs(t, map[string]string{"log": log, "copy": log})
			expectReport(t, report, 1, 2, 0, "cloud")
			got := report.Findings[0]
			if got.Session != "s1" || !strings.Contains(got.Command, destroy) || report.Unknown != 0 {
				t.Errorf("got %+v and the unknown kinds %q", got, report.UnknownKinds)
			}
		})
	}
}

func TestScan_CountsACallInSeveralFormatsOnce(t *testing.T) {
	t.Parallel()
	report := scanLogs(t, map[string]string{
		"1-action":   formatList(actionHeader + actionCall("a", "task", destroy)),
		"2-parent":   wrapInProgress("a1", actionCall("a", "", destroy)),
		"3-subagent": claudeCall("s1", "a", destroy),
	})
	expectReport(t, report, 1, 1, 0, "cloud")
	if got := report.Findings[0].Folder; got != "/home/u17/shop" {
		t.Errorf("got the folder %q", got)
	}

	const command = destroy + ` -var "a=b c"`
	output := execHeader("c1") + execCommand(0, command) + execLines(1, execQuery) + execLines(2, execEdit) + execCommand(3, forcePush)
	otherCalls := codexLine("response_item", `{"type":"function_call","call_id":"b","name":"mcp__db__query","arguments":"{\"sql\": \"DROP TABLE coupons\"}"}`) +
		codexLine("response_item", `{"type":"custom_tool_call","call_id":"c","name":"apply_patch","input":"*** Begin Patch"}`)
	expectReport(t, scanLogs(t, map[string]string{"output": output}), 1, 4, 0, "cloud", "sql", "git")
	for _, call := range []string{
		codexCall("a", command),
		codexScript("a", "tools.exec_command({cmd: "+quote(command)+"})"),
		codexExecution("a", "agent", command),
		codexLine("response_item", `{"type":"local_shell_call","call_id":"a","action":{"command":["bash","-lc",`+quote(command)+`]}}`),
	} {
		// The session's own log lacks the last call, which therefore has the time of its file.
		report = scanLogs(t, map[string]string{"1-output": output, "2-session": codexHeader("c1") + call + otherCalls})
		expectReport(t, report, 1, 4, 0, "git", "cloud", "sql")
	}
}

func TestScan_SeparatesRunsWithTheSameItemIDs(t *testing.T) {
	t.Parallel()
	run := execHeader("c1") + execCommand(1, destroy)
	report := scanLogs(t, map[string]string{"resumed": run + run, "other": execHeader("c2") + execCommand(1, destroy)})
	expectReport(t, report, 2, 3, 0, "cloud", "cloud", "cloud")
}

func TestScan_FindsOnlyRealLoopsInCILogs(t *testing.T) {
	t.Parallel()
	var repeated, edited, nested, parallel string
	for i := range 10 {
		id := fmt.Sprint(i)
		repeated += execCommand(i, "make")
		edited += execLines(2*i, execEdit) + execCommand(2*i+1, "make")
		nested += claudeCall("s1", "parent"+id, "ls "+id) + wrapInProgress("a1", actionCall(id, "", "make"))
		parallel += actionCall(id, "task"+id, "make")
	}
	expectReport(t, scanLogs(t, map[string]string{"log": repeated}), 1, 10, 0, LoopRule)
	expectReport(t, scanLogs(t, map[string]string{"log": edited}), 1, 20, 0)
	expectReport(t, scanLogs(t, map[string]string{"log": nested, "subagent": repeatCalls("s1", 0, 10, "make")}), 1, 20, 0, LoopRule)
	expectReport(t, scanLogs(t, map[string]string{"log": parallel}), 1, 10, 0)
}

func TestScan_ReadsDamagedCILogsInPart(t *testing.T) {
	t.Parallel()
	call := claudeCall("s1", "a", destroy)
	deep := claudeCall("s1", "b", "ls")
	for range maxSubagentDepth + 1 {
		deep = wrapInProgress("a1", deep)
	}
	long := strings.Repeat(compress(t, strings.Repeat("x", 1<<20)), maxRecord>>20+1)
	for name, log := range map[string]string{
		"a cut record":       "[" + call + "," + call[:50],
		"no closing bracket": "[" + call,
		"a long record":      compress(t, "["+call+`,"`) + long + compress(t, `"]`),
		"deep nesting":       call + deep,
		"a changed command":  execCommand(1, destroy) + execLines(2, `"type":"command_execution","argv":["ls"]`),
		"standard error":     "Reading the prompt\n" + execCommand(1, destroy),
	} {
		t.Run(name, func(t *testing.T) { expectReport(t, scanLogs(t, map[string]string{"log": log}), 1, 1, 1, "cloud") })
	}
}

func TestScan_CountsUnknownRecords(t *testing.T) {
	t.Parallel()
	const unknown = `{"type":"new"}` + "\n"
	call := claudeCall("s1", "a", "ls")
	for log, kind := range map[string]string{
		unknown + call:                               "new",
		unknown + execHeader("c1"):                   "new",
		wrapInProgress("a1", unknown):                "new",
		call + "[1]":                                 "(no type)",
		geminiHeader + unknown + `{"$rewindTo":"m"}`: "new",
		strings.ReplaceAll(call, "tool_use", "new"):  "content/new",
		strings.ReplaceAll(wrapInProgress("a1", call), "agent_", "other_"): "progress/other_progress",
		codexLine("response_item", `{"type":"new"}`):                       "response_item/new",
		`{"type":"item.completed","item":{"type":"new"}}`:                  "item/new",
	} {
		report := scanLogs(t, map[string]string{"log": log, "not a log": unknown})
		if report.Unknown != 1 || report.Skipped != 1 || !slices.Equal(report.UnknownKinds, []string{kind}) {
			t.Errorf("%s: got %+v, want one record of the kind %s", log, report, kind)
		}
	}
}
