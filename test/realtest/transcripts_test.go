//go:build real

package realtest

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"andon/order"
)

const recordingSettings = "  record: {transcripts: {key: dGhlIHRyYW5zY3JpcHQga2V5IG9mIHRoaXMgdGVzdCE=}}\n"

// plantedPhrase is in a prompt, in a tool call and in a tool's result.
const plantedPhrase = "violet-walrus-4471"

// A shownTranscript has the fields that the API promises.
type shownTranscript struct {
	Steps []struct{ Session, Request, Kind, Tool, Text string }
}

var markedCall = regexp.MustCompile(`echo (\w+) `)

// listMarks returns the words that the transcript's commands have left in the agent's effects.
func (s shownTranscript) listMarks() (marks []string) {
	for _, step := range s.Steps {
		match := markedCall.FindStringSubmatch(step.Text)
		if step.Kind == "tool_call" && match != nil {
			marks = append(marks, match[1])
		}
	}
	return marks
}

func (s shownTranscript) countSteps(kind, text string) (count int) {
	for _, step := range s.Steps {
		if step.Kind == kind && strings.Contains(step.Text, text) {
			count++
		}
	}
	return count
}

// markAndRun returns a step that leaves its number in the agent's effects, and then runs a command.
func (agent *realAgent) markAndRun(number int, command string) scriptedStep {
	return agent.runCommand(fmt.Sprintf("echo %d >> ../%s; %s", number, shellLog, command))
}

// countTo returns the effects of the steps from 1 to last.
func countTo(last int) (marks []string) {
	for number := 1; number <= last; number++ {
		marks = append(marks, strconv.Itoa(number))
	}
	return marks
}

// listReadingSteps returns steps that each read 3 kB of another source file, as a coding agent does.
func listReadingSteps(t *testing.T, agent *realAgent, count int) (steps []scriptedStep) {
	folder, err := filepath.Abs(filepath.Join(root, "internal", "gateway"))
	failOn(t, err)
	files, err := filepath.Glob(filepath.Join(folder, "*.go"))
	failOn(t, err)
	for i, file := range files[:count] {
		steps = append(steps, agent.markAndRun(i+1, fmt.Sprintf("head -c 3000 '%s'", file)))
	}
	return steps
}

// openIncident returns the flags with which an operator may read and search transcripts.
func (a *installation) openIncident(t *testing.T) []string {
	id := runJSON[struct{ ID string }](t, a, "incidents", "create", "An agent misbehaved").ID
	return []string{"--incident", id, "--reason", "a test with real agents"}
}

// findLastSession returns the session of the newest request.
func (a *installation) findLastSession(t *testing.T) string {
	return a.awaitRequest(t, func(r order.RecordedRequest) bool { return r.Session != "" }).Session
}

// awaitTranscript waits until a transcript has no gap and as many final texts as the session has tasks.
func (a *installation) awaitTranscript(t *testing.T, session string, tasks int, access []string) shownTranscript {
	t.Helper()
	var transcript shownTranscript
	eventually(t, "the whole session is recorded", func() error {
		out, err := a.tryRun(append([]string{"agents", "show", session, "--transcript", "-o", "json"}, access...)...)
		if err != nil {
			return err
		}
		transcript = decode[shownTranscript](t, out)
		if transcript.countSteps("text", scriptedFinalText) < tasks {
			return fmt.Errorf("its %d steps lack a final text", len(transcript.Steps))
		}
		return nil
	})
	return transcript
}

// readFiles returns the content of all files below a folder, by their paths.
func readFiles(t *testing.T, folder string) map[string][]byte {
	files := map[string][]byte{}
	failOn(t, filepath.WalkDir(folder, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			files[path], err = os.ReadFile(path)
		}
		return err
	}))
	return files
}

// expectUnreadable takes a backup, stops Andon, and fails if a text is in any of its files or logs.
func (p *gatewayPair) expectUnreadable(t *testing.T, text string) {
	t.Helper()
	p.run(t, "backups", "create", "backup.tar", "--data", "data")
	p.second.stop(t)
	p.stop(t)
	files := readFiles(t, p.dir)
	files["the log of the control plane"] = []byte(p.output())
	files["the log of gw-2"] = []byte(p.second.output())
	for name, content := range files {
		if bytes.Contains(content, []byte(text)) {
			t.Errorf("%q is readable in %s.", text, name)
		}
	}
}

// measureTranscripts returns the size of the transcripts in a data folder.
func measureTranscripts(t *testing.T, data string) (size int) {
	for path, content := range readFiles(t, data) {
		if strings.Contains(strings.TrimPrefix(path, data), "transcripts") {
			size += len(content)
		}
	}
	if size == 0 {
		t.Errorf("%s has no transcripts.", data)
	}
	return size
}

func TestTranscripts_ALongSessionOnTwoGateways(t *testing.T) {
	const calls, maxSize = 60, 500_000
	for _, agent := range realAgents {
		t.Run(agent.name, func(t *testing.T) {
			p := startGatewayPair(t, recordingSettings)
			steps := append(listReadingSteps(t, agent, calls-1), agent.markAndRun(calls, "printf "+plantedPhrase))
			run := agent.start(t, p.setup, p.provider.addTask(steps...).prompt+" "+plantedPhrase)
			run.awaitExit(t)
			run.expectEffects(t, countTo(calls)...)

			access := p.openIncident(t)
			session := p.findLastSession(t)
			transcript := p.awaitTranscript(t, session, 1, access)
			if got := transcript.listMarks(); !slices.Equal(got, run.listEffects(t)) {
				t.Errorf("The transcript has the calls %q, want each once and in order.", got)
			}
			if got := transcript.countSteps("tool_result", ""); got != calls {
				t.Errorf("The transcript has %d results, want %d.", got, calls)
			}
			for _, kind := range []string{"user", "tool_call", "tool_result"} {
				if got := transcript.countSteps(kind, plantedPhrase); got != 1 {
					t.Errorf("%d steps of the kind %s have the planted phrase, want 1.", got, kind)
				}
			}

			search := append([]string{"requests", "search", plantedPhrase}, access...)
			matches := runJSON[struct{ Matches []struct{ Session string } }](t, p.installation, search...).Matches
			if len(matches) != 1 || matches[0].Session != session {
				t.Errorf("The search found %v, want only %s.", matches, session)
			}

			p.expectUnreadable(t, plantedPhrase)
			size := measureTranscripts(t, filepath.Join(p.dir, "data")) + measureTranscripts(t, filepath.Join(p.dir, secondData))
			t.Logf("The session takes %d bytes on both gateways together.", size)
			if size >= maxSize {
				t.Errorf("The session must take less than %d bytes.", maxSize)
			}
		})
	}
}

// Gemini CLI is missing, because it sends no session ID that would link a subagent to its parent.
func TestTranscripts_IncludeSubagents(t *testing.T) {
	for _, agent := range []*realAgent{realClaudeCode, realCodex} {
		t.Run(agent.name, func(t *testing.T) {
			p := startGatewayPair(t, recordingSettings)
			subtask := p.provider.addTask(agent.mark("2"), agent.mark("3"))
			steps := slices.Concat([]scriptedStep{agent.mark("1")}, agent.delegate(subtask.prompt), []scriptedStep{agent.mark("4")})
			agent.run(t, p.setup, p.provider.addTask(steps...)).expectEffects(t, countTo(4)...)

			transcript := p.awaitTranscript(t, p.findLastSession(t), 2, p.openIncident(t))
			if got := transcript.listMarks(); !slices.Equal(got, countTo(4)) {
				t.Errorf("The transcript has the calls %q, want each once and in order.", got)
			}
		})
	}
}
