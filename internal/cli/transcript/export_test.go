package transcript

import (
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"
	"unicode/utf8"

	"andon/api"
	"andon/internal/cli/term"
)

// exportedTurn is a step of a trajectory in ATIF.
type exportedTurn struct {
	Calls []struct {
		ID        string                     `json:"tool_call_id"`
		Arguments map[string]json.RawMessage `json:"arguments"`
	} `json:"tool_calls"`
	Observation struct {
		Results []struct {
			CallID string `json:"source_call_id"`
		} `json:"results"`
	} `json:"observation"`
}

// An export has each tool call with a unique ID and an object of arguments, and each result in the turn of its call.
func FuzzExportATIF(f *testing.F) {
	f.Add([]byte{0, 2, 5, 3, 2, 7, 11}, "../run-17", "call-2", `{"command":"ls"}`)
	f.Add([]byte{2, 6, 6, 1, 3}, "run\n", "a", "*** Begin Patch")
	kinds := []string{"user", "text", "tool_call", "tool_result"}
	f.Fuzz(func(t *testing.T, choices []byte, session, callID, text string) {
		if len(choices) == 0 || !utf8.ValidString(session+" "+callID+" "+text) {
			return
		}
		var transcript api.Transcript
		missing := map[string]int{}
		for _, choice := range choices {
			s := api.TranscriptStep{At: time.Unix(1_800_000_000, 0), Session: session, Request: "r-1", Outcome: "served", Kind: kinds[choice%4], Text: text}
			s.Call = []string{"", callID, "call-1"}[choice/4%3]
			transcript.Steps = append(transcript.Steps, s)
			missing[s.Kind]++
		}
		turnOfCall := map[string]int{}
		for i, turn := range exportOneSession(t, transcript) {
			for _, call := range turn.Calls {
				if _, isRepeated := turnOfCall[call.ID]; isRepeated || call.ID == "" || call.Arguments == nil {
					t.Fatalf("turn %d has the call %+v", i, call)
				}
				turnOfCall[call.ID] = i
			}
			for _, result := range turn.Observation.Results {
				if at, isKnown := turnOfCall[result.CallID]; result.CallID != "" && (!isKnown || at != i) {
					t.Fatalf("turn %d has the result of %q", i, result.CallID)
				}
			}
			missing["tool_call"] -= len(turn.Calls)
			missing["tool_result"] -= len(turn.Observation.Results)
		}
		if missing["tool_call"] != 0 || missing["tool_result"] != 0 {
			t.Fatalf("the export lacks %d calls and %d results", missing["tool_call"], missing["tool_result"])
		}
	})
}

func exportOneSession(t *testing.T, transcript api.Transcript) []exportedTurn {
	dir := t.TempDir()
	err := export(&term.Command{Stdout: io.Discard}, &transcript, dir)
	files, _ := filepath.Glob(filepath.Join(dir, "*"))
	if err != nil || len(files) != 1 {
		t.Fatalf("the export has the files %q: %v", files, err)
	}
	data, _ := os.ReadFile(files[0])
	var trajectory struct {
		Turns []exportedTurn `json:"steps"`
	}
	if err := json.Unmarshal(data, &trajectory); err != nil {
		t.Fatalf("%s: %v", data, err)
	}
	return trajectory.Turns
}
