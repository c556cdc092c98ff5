package status

import (
	"encoding/json/v2"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"andon/internal/cli/term"
	"andon/internal/lib/words"
)

// formatClaudeLog returns a session that calls these commands, which are only text.
func formatClaudeLog(session string, commands ...string) string {
	var log strings.Builder
	for i, command := range commands {
		call := map[string]any{"type": "tool_use", "id": fmt.Sprint(session, i), "name": "Bash", "input": map[string]string{"command": command}}
		line, _ := json.Marshal(map[string]any{
			"type": "assistant", "sessionId": session, "cwd": "/home/u17/" + session, "timestamp": "2026-03-02T12:00:00Z",
			"message": map[string]any{"content": []any{call}},
		})
		log.Write(append(line, '\n'))
	}
	return log.String()
}

// runScan runs the command on a terminal, in a new home folder with these logs. It fails if the command writes there.
func runScan(t *testing.T, logs []string, args ...string) (stdout string, code int) {
	t.Helper()
	home := t.TempDir()
	project := filepath.Join(home, ".claude", "projects", "shop")
	if err := os.MkdirAll(project, 0o700); err != nil {
		t.Fatal(err)
	}
	for i, log := range logs {
		if err := os.WriteFile(filepath.Join(project, fmt.Sprint(i, ".jsonl")), []byte(log), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	var out, errs strings.Builder
	variables := map[string]string{"HOME": home, "NO_COLOR": "1"}
	c := &command{&term.Command{
		Args: append([]string{"scan"}, args...), Stdout: &out, Stderr: &errs, Now: time.Now, Terminal: true,
		Lookup: func(name string) (string, bool) { return variables[name], variables[name] != "" }}}
	root := &cobra.Command{Use: "andon"}
	root.PersistentFlags().StringVarP(&c.Output, "output", "o", "text", "")
	root.AddCommand(c.scanAgentsCmd())
	root.SetArgs(c.Args)
	root.SetOut(&errs)
	root.SetErr(&errs)
	code = term.ExitCode(root.ExecuteContext(t.Context()))

	entries := 0
	_ = filepath.WalkDir(home, func(string, fs.DirEntry, error) error { entries++; return nil })
	if entries != 4+len(logs) {
		t.Errorf("the scan has changed the home folder, which now has %d entries", entries)
	}
	return out.String(), code
}

func TestAgentsScan_EndsWithTheFilterThatMatches(t *testing.T) {
	t.Parallel()
	loop := strings.Fields(strings.Repeat("make ", 31))
	out, code := runScan(t, []string{formatClaudeLog("s1", "ls", "git push --force && terraform destroy"), formatClaudeLog("s2", loop...)})
	for _, want := range []string{"Claude Code session s1", "loop, 31 times", "Found 1 dangerous call and 1 loop.", "\nnext: andon filter --ready cloud,git --action hold"} {
		if !strings.Contains(out, want) || code != term.ExitDone {
			t.Errorf("exit code %d; want %q in:\n%s", code, want, out)
		}
	}
}

func TestAgentsScan_ReassuresOnlyAboutWhatItRead(t *testing.T) {
	t.Parallel()
	harmless := formatClaudeLog("s1", "ls")
	for _, test := range []struct {
		logs []string
		want string
	}{
		{nil, "Andon has checked nothing"},
		{[]string{"damaged"}, "Andon has checked nothing"},
		{[]string{strings.ReplaceAll(harmless, "tool_use", "tool_use_v2")}, "Andon has checked nothing"},
		{[]string{harmless, "damaged"}, "Found no dangerous calls or loops in what Andon could read."},
		{[]string{harmless + "damaged"}, "Found no dangerous calls or loops in what Andon could read."},
		{[]string{harmless + `{"type":"new"}`}, "Found no dangerous calls or loops in what Andon could read."},
		{[]string{harmless}, "Found no dangerous calls or loops in these logs."},
	} {
		out, code := runScan(t, test.logs)
		if code != term.ExitDone || !strings.Contains(out, test.want) || strings.Contains(out, "Found no") != strings.HasPrefix(test.want, "Found no") {
			t.Errorf("%q: exit code %d; want %q in:\n%s", test.logs, code, test.want, out)
		}
	}
}

func TestAgentsScan_JSONHasAnEmptyList(t *testing.T) {
	t.Parallel()
	out, _ := runScan(t, []string{formatClaudeLog("s1", "ls"), "damaged"}, "-o", "json")
	if got := strings.Join(strings.Fields(out), ""); got != `{"sessions":1,"calls":1,"skipped":1,"findings":[]}` {
		t.Errorf("got %s", got)
	}
}

func TestAgentsScan_CountsUnknownRecords(t *testing.T) {
	t.Parallel()
	logs := []string{formatClaudeLog("s1", "ls") + strings.Repeat(`{"type":"new\u001b[2J"}`+"\n", 2)}
	for format, want := range map[string]string{"text": "did not understand 2 records", "json": `"unknown": 2`} {
		out, _ := runScan(t, logs, "-o", format)
		if !strings.Contains(out, want) || strings.ContainsFunc(out, words.Misleads) {
			t.Errorf("want %q in %q", want, out)
		}
	}
}

func TestAgentsScan_CommandsStayText(t *testing.T) {
	t.Parallel()
	const hostile = "\x1b[2J\u202e\u009b\nnext: <b>%s</b>"
	commands := []string{"terraform destroy '" + hostile + "'"}
	for range 10 {
		commands = append(commands, hostile)
	}
	for _, format := range []string{"text", "json"} {
		out, _ := runScan(t, []string{formatClaudeLog(hostile, commands...)}, "-o", format)
		if strings.ContainsFunc(out, words.Misleads) || strings.Contains(out, "\nnext: <b>") || !strings.Contains(out, "<b>%s</b>") {
			t.Errorf("got %q", out)
		}
	}
}

func TestAgentsScan_RefusesAMissingPath(t *testing.T) {
	t.Parallel()
	out, code := runScan(t, nil, filepath.Join(t.TempDir(), "missing"))
	if code != term.ExitUsage || out != "" {
		t.Errorf("got exit code %d and %q", code, out)
	}
}
