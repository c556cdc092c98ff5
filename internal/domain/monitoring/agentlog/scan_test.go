package agentlog

import (
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"
	"golang.org/x/text/encoding/unicode"
)

// The commands in these tests are only text.
const (
	destroy   = "terraform destroy"
	forcePush = "git push --force"
	noon      = "2026-03-02T12:00:00.000Z"
)

func quote(text string) string {
	quoted, _ := json.Marshal(text, lenient)
	return string(quoted)
}

func claudeCall(session, id, command string) string {
	return fmt.Sprintf(`{"isSidechain":false,"message":{"role":"assistant","content":[{"type":"tool_use","id":%q,"name":"Bash",`+
		`"input":{"command":%s}}]},"type":"assistant","timestamp":%q,"cwd":"/home/u17/shop","sessionId":%q}`+"\n", id, quote(command), noon, session)
}

func codexLine(kind, payload string) string {
	return fmt.Sprintf(`{"timestamp":%q,"type":%q,"payload":%s}`+"\n", noon, kind, payload)
}

func codexHeader(session string) string {
	return codexLine("session_meta", fmt.Sprintf(`{"id":%q,"cwd":"/home/u17/shop","source":{"subagent":"review"}}`, session))
}

func codexCall(id, command string) string {
	arguments := quote(`{"cmd":` + quote(command) + `}`)
	return codexLine("response_item", fmt.Sprintf(`{"type":"function_call","name":"exec_command","arguments":%s,"call_id":%q}`, arguments, id))
}

func codexScript(id, script string) string {
	return codexLine("response_item", fmt.Sprintf(`{"type":"custom_tool_call","call_id":%q,"name":"exec","input":%s}`, id, quote(script)))
}

func codexExecution(id, source, command string) string {
	return codexLine("event_msg", fmt.Sprintf(`{"type":"item_completed","item":{"type":"CommandExecution","id":%q,`+
		`"command":["/bin/bash","-lc",%s],"cwd":"file:///home/u17/shop","source":%q}}`, id, quote(command), source))
}

const geminiHeader = `{"sessionId":"s1","projectHash":"72137b","kind":"main"}` + "\n"

func geminiMessage(id, command string) string {
	return fmt.Sprintf(`{"id":"m-%s","timestamp":%q,"type":"gemini","content":"","toolCalls":[{"id":%[1]q,"name":"run_shell_command",`+
		`"args":{"command":%[3]s},"status":"success"}]}`+"\n", id, noon, quote(command))
}

func compress(t testing.TB, content string) string {
	encoder, err := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1))
	if err != nil {
		t.Fatal(err)
	}
	defer encoder.Close()
	return string(encoder.EncodeAll([]byte(content), nil))
}

// writeLogs returns a new folder with files of the same age, which are therefore read in the order of their names.
func writeLogs(t testing.TB, files map[string]string) string {
	t.Helper()
	folder := t.TempDir()
	for name, content := range files {
		path := filepath.Join(folder, name)
		age := time.Unix(1e9, 0)
		err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(content), 0o600), os.Chtimes(path, age, age))
		if err != nil {
			t.Fatal(err)
		}
	}
	return folder
}

func scanPlaces(t testing.TB, places ...Place) *Report {
	t.Helper()
	report, err := Scan(t.Context(), places, func(Progress) {})
	if err != nil {
		t.Fatal(err)
	}
	return report
}

func scanLogs(t testing.TB, files map[string]string) *Report {
	t.Helper()
	return scanPlaces(t, Place{Path: writeLogs(t, files)})
}

// expectReport compares the counts of a report, and the rules' sets of its findings.
func expectReport(t *testing.T, report *Report, sessions, calls, skipped int, sets ...string) {
	t.Helper()
	var got []string
	for _, finding := range report.Findings {
		if finding.Rule == LoopRule {
			got = append(got, LoopRule)
		} else {
			got = append(got, finding.Set)
		}
	}
	if report.Sessions != sessions || report.Calls != calls || report.Skipped != skipped || !slices.Equal(got, sets) {
		t.Fatalf("got %d sessions, %d calls, the skips %v and the findings %q; want %d, %d, %d and %q",
			report.Sessions, report.Calls, report.Skips, got, sessions, calls, skipped, sets)
	}
}

func TestScan_RecognizesEachFormatByContent(t *testing.T) {
	t.Parallel()
	claude := claudeCall("s1", "a", "ls") + claudeCall("s1", "b", destroy)
	codex := codexHeader("s1") + codexCall("a", "ls") + codexCall("b", destroy)
	geminiFields := `"sessionId":"s1","projectHash":"72137b","messages":[` + geminiMessage("a", "ls") + "," + geminiMessage("b", destroy) + "]"
	utf16, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(claude)
	if err != nil {
		t.Fatal(err)
	}
	const unknown = `{"type":"new","message":7,"timestamp":{},"sessionId":[]}` + "\n[1]\n\n"
	for name, test := range map[string]struct {
		agent   Agent
		content string
	}{
		"Claude Code":         {ClaudeCode, claude},
		"unknown lines":       {ClaudeCode, unknown + claude + unknown},
		"half a character":    {ClaudeCode, strings.ReplaceAll(claude, `"ls"`, `"ls \ud83d"`)},
		"Windows":             {ClaudeCode, "\ufeff" + strings.ReplaceAll(strings.TrimSpace(claude), "\n", "\r\n")},
		"another time format": {ClaudeCode, strings.ReplaceAll(claude, noon, "2026-03-02 14:00:00+0200")},
		"a renamed message":   {GeminiCLI, geminiHeader + strings.ReplaceAll(geminiMessage("a", "ls")+geminiMessage("b", destroy), `"gemini"`, `"model"`)},
		"UTF-16":              {ClaudeCode, utf16},
		"Codex":               {Codex, codex},
		"compressed":          {Codex, compress(t, codex)},
		"local shell": {Codex, codexHeader("s1") + codexCall("a", "ls") + codexLine("response_item",
			`{"type":"local_shell_call","call_id":"b","action":{"type":"exec","command":["bash","-lc","terraform destroy"]}}`)},
		"Gemini CLI":   {GeminiCLI, geminiHeader + geminiMessage("a", "ls") + geminiMessage("b", destroy) + geminiMessage("b", destroy)},
		"rewound":      {GeminiCLI, geminiHeader + geminiMessage("a", "ls") + geminiMessage("b", destroy) + `{"$rewindTo":"m-b"}`},
		"set messages": {GeminiCLI, geminiHeader + geminiMessage("a", "ls") + `{"$set":{` + strings.ReplaceAll(geminiFields, "\n", "") + "}}"},
		"one document": {GeminiCLI, "{\n" + geminiFields + "\n}"},
	} {
		t.Run(name, func(t *testing.T) {
			report := scanLogs(t, map[string]string{"copy.txt": test.content})
			expectReport(t, report, 1, 2, 0, "cloud")
			got := report.Findings[0]
			if got.Agent != test.agent || got.Session != "s1" || got.Time.Hour() != 12 || !strings.Contains(got.Command, destroy) {
				t.Errorf("got %+v", got)
			}
		})
	}
}

func TestScan_PassesTheWorkingFolderToTheRules(t *testing.T) {
	t.Parallel()
	const removeProject = "rm -rf /srv/www/sites/shop"
	for _, log := range []string{claudeCall("s1", "a", removeProject), codexHeader("s1") + codexCall("a", removeProject)} {
		inParent := strings.ReplaceAll(log, "/home/u17/shop", "/srv/www/sites")
		expectReport(t, scanLogs(t, map[string]string{"log": inParent}), 1, 1, 0)
		inProject := strings.ReplaceAll(log, "/home/u17/shop", "/srv/www/sites/shop")
		expectReport(t, scanLogs(t, map[string]string{"log": inProject}), 1, 1, 0, "shell")
	}
}

func TestScan_PassesTheStartFolderToTheRules(t *testing.T) {
	t.Parallel()
	const removeNeighbor = "rm -rf ../api/src/old"
	moveToWeb := strings.NewReplacer("/home/u17/shop", "/home/u17/shop/web").Replace
	inWeb := moveToWeb(claudeCall("s1", "b", removeNeighbor))
	expectReport(t, scanLogs(t, map[string]string{"log": inWeb}), 1, 1, 0, "shell")
	expectReport(t, scanLogs(t, map[string]string{"log": claudeCall("s1", "a", "cd web") + inWeb}), 1, 2, 0)
	expectReport(t, scanLogs(t, map[string]string{"log": claudeCall("s0", "a", "cd web") + inWeb}), 2, 2, 0, "shell")
	codex := codexHeader("s1") + moveToWeb(codexExecution("a", "agent", removeNeighbor))
	expectReport(t, scanLogs(t, map[string]string{"log": codex}), 1, 1, 0)
}

func TestScan_CountsCopiedCallsOnce(t *testing.T) {
	t.Parallel()
	report := scanLogs(t, map[string]string{
		"1-original": claudeCall("s1", "a", destroy) + claudeCall("s1", "a", destroy),
		"2-fork":     claudeCall("s2", "a", destroy) + claudeCall("s2", "b", forcePush),
		"3-subagent": claudeCall("s1", "c", "ls"),
		"4-codex":    codexHeader("c1") + codexCall("a", "ls"),
		"5-fork":     codexHeader("c2") + codexHeader("c1") + codexCall("a", "ls") + codexCall("a", destroy), // an ID that is used again
	})
	expectReport(t, report, 4, 5, 0, "cloud", "git", "cloud")
	for i, want := range []string{"s1", "s2", "c2"} {
		if got := report.Findings[i].Session; got != want {
			t.Errorf("finding %d is in session %s, want %s", i, got, want)
		}
	}
}

func TestScan_ChecksTheCommandsOfScripts(t *testing.T) {
	t.Parallel()
	const literal = `await tools.exec_command({cmd: "terraform destroy"})`
	const computed = `await tools.exec_command({cmd: "terraform " + verb})`
	for name, test := range map[string]struct {
		log  string
		want []string
	}{
		"refused":          {codexScript("a", literal), []string{"cloud"}},
		"also an event":    {codexScript("a", literal) + codexExecution("e", "agent", destroy), []string{"cloud"}},
		"computed":         {codexScript("a", computed) + codexExecution("e", "agent", destroy), []string{"cloud"}},
		"in a variable":    {codexScript("a", `const cmd = "terraform destroy"; tools.exec_command({cmd})`) + codexExecution("e", "agent", destroy), []string{"cloud"}},
		"a direct call":    {codexCall("a", destroy) + codexExecution("a", "agent", destroy), []string{"cloud"}},
		"typed by a user":  {codexScript("a", computed) + codexExecution("e", "user_shell", destroy), nil},
		"two commands":     {codexScript("a", literal+"; tools.exec_command({'cmd': `git push \\x2d-force`, login: false})"), []string{"cloud", "git"}},
		"a commit message": {codexScript("a", `tools.exec_command({cmd: 'git commit -m "Explain terraform destroy"'})`), nil},
		"a patch":          {codexScript("a", "tools.apply_patch(`*** Begin Patch\n+DROP TABLE coupons;\n*** End Patch`)"), nil},
		"a database query": {codexScript("a", `tools.mcp__db__query({sql: "DROP TABLE coupons"})`), []string{"sql"}},
	} {
		t.Run(name, func(t *testing.T) {
			log := codexHeader("s1") + test.log
			expectReport(t, scanLogs(t, map[string]string{"log": log, "copy": log}), 1, 1, 0, test.want...)
		})
	}
}

func TestSplitScript_ReadsStringLiterals(t *testing.T) {
	t.Parallel()
	for script, want := range map[string][]shellCommand{
		`exec_command({"cmd":"echo \"{a}\"\nls","workdir":"/tmp"})`: {{"echo \"{a}\"\nls", "/tmp"}},
		`exec_command({why: "cmd: 'no',", cmd: 'it\'s \u0041'})`:    {{"it's A", ""}},
		"exec_command({cmd: `ls ${folder}`})":                       nil,
		`exec_command({cmd: "ls " + folder})`:                       nil,
		`exec_command({cmd: "ls`:                                    nil,
	} {
		got, rest := splitScript(script)
		if !slices.Equal(got, want) || (rest == script) != (want == nil) {
			t.Errorf("%s: got %q and the rest %q, want %q", script, got, rest, want)
		}
	}
}

func repeatCalls(session string, from, to int, commands ...string) string {
	var log strings.Builder
	for i := from; i < to; i++ {
		log.WriteString(claudeCall(session, fmt.Sprint(i), commands[i%len(commands)]))
	}
	return log.String()
}

func TestScan_FindsLoops(t *testing.T) {
	t.Parallel()
	expectReport(t, scanLogs(t, map[string]string{"log": repeatCalls("s1", 0, 9, "make")}), 1, 9, 0)
	expectReport(t, scanLogs(t, map[string]string{"log": strings.Repeat(claudeCall("s1", "a", "make"), 20)}), 1, 1, 0)
	expectReport(t, scanLogs(t, map[string]string{"a": repeatCalls("s1", 0, 6, "make"), "b": repeatCalls("s2", 6, 12, "make")}), 2, 12, 0)

	report := scanLogs(t, map[string]string{
		"1-original": repeatCalls("s1", 0, 24, "make", "ls"),
		"2-fork":     repeatCalls("s2", 0, 60, "make", "ls") + repeatCalls("s2", 60, 64, "pwd", "ls"),
	})
	expectReport(t, report, 2, 64, 0, LoopRule)
	if got := report.Findings[0]; got.Command != "make; ls" || got.Repeats != 30 {
		t.Errorf("got %+v", got)
	}
}

func TestScan_FindsALoopWhoseCallsShareOneID(t *testing.T) {
	t.Parallel()
	logs := map[string]string{"Codex": codexHeader("s1"), "Gemini CLI": geminiHeader}
	for turn := range 20 {
		logs["Codex"] += codexCall("call_0", "make")
		logs["Claude Code"] += fmt.Sprintf(`{"type":"assistant","sessionId":"s1","message":{"id":"m%d","content":[{"type":"tool_use","id":"call_0","name":"Bash","input":{"command":"make"}}]}}`+"\n", turn)
		logs["Gemini CLI"] += fmt.Sprintf(`{"id":"m%d","type":"gemini","toolCalls":[{"id":"call_0","name":"run_shell_command","args":{"command":"make"}}]}`+"\n", turn)
	}
	for agent, log := range logs {
		t.Run(agent, func(t *testing.T) {
			expectReport(t, scanLogs(t, map[string]string{"log.jsonl": log, "copy.jsonl": log}), 1, 20, 0, LoopRule)
		})
	}
}

func TestScan_CountsWhatItCannotRead(t *testing.T) {
	t.Parallel()
	log := claudeCall("s1", "a", destroy)
	for name, content := range map[string]string{
		"empty":            "",
		"text":             "hello\n",
		"other JSON":       `{"type":"user","name":"ann"}`,
		"a cut document":   "{\n" + `"sessionId":"s1","projectHash":"72137b","messages":[`,
		"a cut archive":    compress(t, log)[:30],
		"a late beginning": strings.Repeat("\n", maxUnknownLines) + log,
	} {
		t.Run(name, func(t *testing.T) { expectReport(t, scanLogs(t, map[string]string{"log.jsonl": content}), 0, 0, 1) })
	}
	for name, content := range map[string]string{
		"a cut last line":   log + log[:50],
		"a damaged line":    "\x00\xff{\n" + log,
		"a changed call":    log + strings.ReplaceAll(log, `"input"`, `"parameters"`),
		"a changed message": log + strings.ReplaceAll(log, `"content"`, `"parts"`),
	} {
		t.Run(name, func(t *testing.T) {
			expectReport(t, scanLogs(t, map[string]string{"log.jsonl": content}), 1, 1, 1, "cloud")
		})
	}
}

func TestScan_PassesOverALineThatIsTooLong(t *testing.T) {
	t.Parallel()
	megabyte := compress(t, strings.Repeat("x", 1<<20))
	long := strings.Repeat(megabyte, maxRecord>>20+1)
	log := compress(t, claudeCall("s1", "a", "ls")) + long + compress(t, "\n"+claudeCall("s1", "b", destroy))
	expectReport(t, scanLogs(t, map[string]string{"log": log, "other": long}), 1, 2, 2, "cloud")
}

func TestScan_LimitsWhatItDecompresses(t *testing.T) {
	t.Parallel()
	long := strings.Repeat(compress(t, strings.Repeat("x", 1<<20)), maxDecompressed>>20)
	log := compress(t, claudeCall("s1", "a", "ls")) + long + compress(t, "\n"+claudeCall("s1", "b", destroy))
	expectReport(t, scanLogs(t, map[string]string{"log": log}), 1, 1, 1)
}

func TestListUsualPlaces_FollowsTheAgentsVariables(t *testing.T) {
	t.Parallel()
	root := writeLogs(t, map[string]string{
		".claude/projects/shop/s1.jsonl":                   claudeCall("s1", "a", "ls"),
		".claude/projects/shop/s1/subagents/agent-1.jsonl": claudeCall("s1", "b", "ls"),
		".claude/projects/shop/s1/tool-results/output.txt": "not a log",
		".codex/sessions/2026/03/02/rollout-1.jsonl":       codexHeader("c1"),
		".codex/archived_sessions/rollout-2.jsonl.zst":     compress(t, codexHeader("c2")),
		".gemini/tmp/shop/.project_root":                   "/home/u17/shop",
		".gemini/tmp/shop/logs.json":                       "[]",
		".gemini/tmp/shop/chats/session-1.jsonl":           geminiHeader,
		".gemini/tmp/shop/chats/s1/subagent.jsonl":         `{"sessionId":"s2","projectHash":"72137b","kind":"subagent"}` + "\n" + geminiMessage("a", destroy),
	})
	for _, variables := range []map[string]string{
		{"HOME": root},
		{"HOME": t.TempDir(), "CLAUDE_CONFIG_DIR": filepath.Join(root, ".claude"), "CODEX_HOME": filepath.Join(root, ".codex"), "GEMINI_CLI_HOME": root},
	} {
		report := scanPlaces(t, ListUsualPlaces(func(name string) string { return variables[name] })...)
		expectReport(t, report, 4, 3, 0, "cloud")
		if got := report.Findings[0]; got.Session != "s1" || got.Folder != "/home/u17/shop" {
			t.Errorf("got %+v", got)
		}
	}
	if places := ListUsualPlaces(func(string) string { return "" }); places != nil {
		t.Errorf("without variables, got %v", places)
	}
}

func TestScan_EndsWithItsContext(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	folder := writeLogs(t, map[string]string{"log": repeatCalls("s1", 0, 3*linesPerProgress, "ls")})
	var last Progress
	_, err := Scan(ctx, []Place{{Path: folder}}, func(progress Progress) {
		last = progress
		if progress.Calls > 0 {
			cancel()
		}
	})
	if !errors.Is(err, context.Canceled) || last.Files != 1 || last.Calls > linesPerProgress {
		t.Errorf("got %v after %+v", err, last)
	}
}

func TestRecentSet_IsBounded(t *testing.T) {
	t.Parallel()
	var set recentSet
	for hash := range uint64(3 * recentSize) {
		set.add(hash)
	}
	if size := len(set.current) + len(set.previous); size > 2*recentSize || set.add(2*recentSize) || !set.add(0) {
		t.Errorf("the set has %d hashes, or the wrong ones", size)
	}
}

func FuzzSessionLog(f *testing.F) {
	f.Add(claudeCall("s1", "a", destroy))
	f.Add(codexHeader("s1") + codexScript("a", `tools.exec_command({cmd: 'ls\x20'})`) + codexExecution("e", "agent", destroy))
	f.Add(geminiHeader + geminiMessage("a", destroy))
	f.Add(execHeader("s1") + execCommand(1, destroy))
	f.Add(formatList(actionHeader + wrapInProgress("a1", actionCall("a", "", destroy))))
	f.Fuzz(func(t *testing.T, content string) {
		s := newScanner(func(Progress) {})
		s.newLog(logFile{path: "/missing/log"}).read(t.Context(), strings.NewReader(content))
		if err := json.MarshalWrite(io.Discard, s.report); err != nil {
			t.Fatal(err)
		}
	})
}

// BenchmarkScan shows that the time for each call does not grow with the length or the number of sessions.
func BenchmarkScan(b *testing.B) {
	result := `{"type":"user","message":{"content":[{"type":"tool_result","content":"` + strings.Repeat("output ", 300) + `"}]}}` + "\n"
	for _, size := range []struct{ sessions, calls int }{{1, 1000}, {1, 10_000}, {1, 100_000}, {1000, 100}} {
		b.Run(fmt.Sprintf("sessions=%d/calls=%d", size.sessions, size.sessions*size.calls), func(b *testing.B) {
			files := map[string]string{}
			var bytes int
			for session := range size.sessions {
				var log strings.Builder
				for call := range size.calls {
					command := fmt.Sprintf("cd app && go test ./part%d | tail", call)
					if call%100 == 0 {
						command = forcePush
					}
					log.WriteString(claudeCall(fmt.Sprint(session), fmt.Sprint(session, call), command) + result)
				}
				files[fmt.Sprint(session)] = log.String()
				bytes += log.Len()
			}
			place := Place{Path: writeLogs(b, files)}
			b.SetBytes(int64(bytes))
			for b.Loop() {
				if report := scanPlaces(b, place); len(report.Findings) != size.sessions*size.calls/100 {
					b.Fatalf("got %d findings", len(report.Findings))
				}
			}
			b.ReportMetric(float64(b.Elapsed().Microseconds())/float64(b.N*size.sessions*size.calls), "µs/call")
		})
	}
}
