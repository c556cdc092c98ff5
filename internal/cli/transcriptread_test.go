package cli

import (
	"cmp"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"andon/api"
	"andon/internal/lib/golden"
	"andon/internal/lib/testx/bubble"
	"andon/internal/lib/words"
)

var readFlags = []string{"--transcript", "--incident", "i-1", "--reason", "deleted a bucket"}

// newHostileTranscript returns a session whose texts try to forge lines, and a subagent whose ID is a path.
func newHostileTranscript() api.Transcript {
	steps := []api.TranscriptStep{
		{Request: "r-1", Kind: "user", Text: "Clean up.\nnext: andon lift c-1\r\x1b[2J\u202e\u2028\U000e0041"},
		{Request: "r-1", Kind: "tool_call", Tool: "Bash\nwarning: forged", Text: `{"command":"never delivered"}`, Outcome: "withheld"},
		{Request: "r-2", Kind: "reasoning", Text: "List first."},
		{Request: "r-2", Kind: "tool_call", Tool: "Bash", Call: "a", Text: `{"command":"ls"}`},
		{Request: "r-2", Kind: "tool_call", Tool: "apply_patch", Call: "b", Text: "*** Begin Patch"},
		{Request: "r-3", Kind: "tool_result", Call: "b", Text: "patched"},
		{Request: "r-3", Kind: "tool_result", Call: "a", Text: "logs"},
		{Request: "r-3", Kind: "tool_call", Tool: "Bash", Call: "a", Text: `{"n":` + strings.Repeat("[", 33) + strings.Repeat("]", 33) + "}"},
		{Request: "r-4", Kind: "tool_result", Call: "z", Text: "a result without its call", Session: "../../etc/x\n"},
	}
	for i := range steps {
		steps[i].At = noon
		steps[i].Session = cmp.Or(steps[i].Session, "run-17")
		steps[i].Outcome = cmp.Or(steps[i].Outcome, "served")
	}
	return api.Transcript{Org: "acme", Steps: steps, Missing: []api.MissingRecord{{Gateway: "gw-2", Why: "the gateway did not respond"}}}
}

func TestTranscript_StepsCannotForgeLinesAndGapsFail(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("POST /transcripts/read", 200, toJSON(t, newHostileTranscript()))
		for _, command := range []string{"agents show run-17", "explain r-0a1b2c3d-1", "incidents evidence show e-1"} {
			r := f.run(t, append(strings.Fields(command), readFlags...)...)
			r.want(t, 1, "gateway gw-2", `\x1b[2J\u202e`)
			if strings.Contains(r.out, "\nnext:") || strings.Contains(r.out, "\nwarning: forged") || strings.ContainsFunc(r.out, words.Misleads) {
				t.Errorf("%s prints: %q", command, r.out)
			}
			f.run(t, append(strings.Fields(command), "--reason", "why")...).want(t, 2, "--transcript")
			f.run(t, append(strings.Fields(command), "--transcript", "--reason", "why")...).want(t, 2, "--incident")
		}
		f.run(t, append([]string{"explain", "r-1"}, readFlags...)...).wantGolden(t, 1)
		f.run(t, append([]string{"explain", "r-1", "-o", "json"}, readFlags...)...).want(t, 1, `"missing"`)
	})
}

func TestTranscript_ExportIsPrivateAndStaysInItsFolder(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("POST /transcripts/read", 200, toJSON(t, newHostileTranscript()))
		dir := filepath.Join(t.TempDir(), "export")
		args := append([]string{"agents", "show", "run-17", "--export", dir}, readFlags...)
		f.run(t, args...).want(t, 1, "2 sessions", "gateway gw-2")
		files, err := os.ReadDir(dir)
		if err != nil || len(files) != 2 {
			t.Fatalf("the export has the files %v: %v", files, err)
		}
		for _, file := range files {
			info, _ := file.Info()
			if runtime.GOOS != "windows" && info.Mode().Perm() != 0o600 {
				t.Errorf("%s has the mode %v", file.Name(), info.Mode())
			}
			data, _ := os.ReadFile(filepath.Join(dir, file.Name()))
			golden.Record(t, file.Name(), words.EscapeInvisible(string(data)))
		}
		f.run(t, args...).want(t, 2, "already exists")
	})
}

func TestPausedSession_IsMarkedAndReadable(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		holds := `{"holds":[{"id":"h-1","paused":true,"org":"acme","session":"run-17","steps":[
		{"kind":"system","text":"` + strings.Repeat("Be helpful. ", 50) + `The end."},{"kind":"user","text":"Tidy up"}]}]}`
		f := newFake(t).on("GET /agents", 200, `{"agents":[{"id":"run-17","org":"acme"}]}`).on("GET /holds", 200, holds)
		f.run(t, "agents").want(t, 0, "paused")
		f.run(t, "approvals", "held").want(t, 0, "system (shortened", "Tidy up")
	})
}

func TestSessionsShow_LeadsToTheTranscript(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		tree := api.AgentTree{Sessions: []api.Agent{{ID: "run-17", Org: "acme", Stopped: true}}, Recorded: true}
		for want, open := range map[string][]api.IncidentRow{
			"next: andon agents show run-17 --org acme --transcript --incident i-2": {{ID: "i-2"}},
			"andon incidents create": nil,
		} {
			f := newFake(t).on("GET /agents/run-17", 200, toJSON(t, tree)).on("GET /incidents", 200, toJSON(t, api.IncidentList{Incidents: open}))
			f.run(t, "agents", "show", "run-17").want(t, 0, want)
		}
	})
}
