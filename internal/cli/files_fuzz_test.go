package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"andon/api"
)

// A JSON array of patterns is either refused, or sent exactly as it is written.
func FuzzPatternArray(f *testing.F) {
	f.Add(` a "quoted" phrase|[INST]|line`+"\nbreak", false)
	f.Add("first|```|# second", true)
	f.Fuzz(func(t *testing.T, texts string, isInCodeBlock bool) {
		if !utf8.ValidString(texts) {
			return
		}
		want := strings.Split(texts, "|")
		file, _ := json.MarshalIndent(want, "", "  ")
		if isInCodeBlock {
			file = slices.Concat([]byte("# copied\n```json\n"), file, []byte("\n```\n"))
		}
		sent, got := filterFromFile(t, string(file))
		isRefused := got.code == 2 && sent == nil
		slices.Sort(want)
		slices.Sort(sent)
		if !isRefused && !slices.Equal(slices.Compact(sent), slices.Compact(want)) {
			t.Fatalf("%s is sent as %q: %s", file, sent, got.err)
		}
	})
}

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
			s := api.TranscriptStep{At: noon, Session: session, Request: "r-1", Outcome: "served", Kind: kinds[choice%4], Text: text}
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
	f := newFake(t).on("POST /transcripts/read", 200, toJSON(t, transcript))
	got := f.run(t, append([]string{"callers", "sessions", "show", "run-17", "--export", dir}, readFlags...)...)
	files, _ := filepath.Glob(filepath.Join(dir, "*"))
	if got.code != 0 || len(files) != 1 {
		t.Fatalf("the export has the files %q: %s", files, got.err)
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
