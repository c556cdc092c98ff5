package transcript

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"andon/api"
)

// listMessages returns the messages of a trajectory, each followed by its results.
func listMessages(t *trajectory) (messages []string) {
	for _, turn := range t.Turns {
		messages = append(messages, turn.Message)
		for _, result := range turn.Observation.Results {
			messages = append(messages, result.Content)
		}
	}
	return slices.DeleteFunc(messages, func(text string) bool { return text == "" })
}

func TestExport_MarksOnlyWhatWasBlocked(t *testing.T) {
	call := func(origin, outcome string) api.TranscriptStep {
		return api.TranscriptStep{Request: "r-1", Kind: "tool_call", Call: "a", Origin: origin, Outcome: outcome}
	}
	prompt := api.TranscriptStep{Request: "r-1", Kind: "user", Text: "Go.", Origin: api.StepFromRequest, Outcome: "refused"}
	result := api.TranscriptStep{Request: "r-2", Kind: "tool_result", Call: "a", Text: "denied", Origin: api.StepFromRequest, Outcome: "served"}
	fallback := api.TranscriptStep{Request: "r-1", Kind: "text", Text: "No.", Origin: api.StepFromResponse, Outcome: "fallback"}
	type steps = []api.TranscriptStep
	for name, c := range map[string]struct {
		steps steps
		want  []string
	}{
		"delivered":        {steps{call(api.StepFromResponse, "served")}, nil},
		"provider failure": {steps{call(api.StepFromResponse, "failed")}, nil},
		"blocked":          {steps{prompt, call(api.StepFromResponse, "refused")}, []string{"Go.", resultOfBlockedCall, noteBlockedResponse}},
		"from release 0.4": {steps{call("", "refused")}, []string{resultOfBlockedCall, noteBlockedResponse}},
		"stream":           {steps{call(api.StepFromResponse, "cut")}, []string{resultOfBlockedCall, noteBlockedStream}},
		"hook":             {steps{call(api.StepFromHook, "refused"), result}, []string{"denied", noteBlockedAtHook}},
		"rerouted":         {steps{call(api.StepFromResponse, "refused"), fallback}, []string{resultOfBlockedCall, noteBlockedResponse, "No."}},
		"call in history":  {steps{call(api.StepFromRequest, "refused"), prompt}, []string{"Go.", noteBlockedRequest}},
	} {
		got := listMessages(convertToATIF(&api.Transcript{Steps: c.steps})[0])
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

// Each session names the one before it as its parent, and the first names the last.
func TestExport_LosesNoSubagentToDepthOrACycle(t *testing.T) {
	const sessions = maxSubagentDepth + 3
	var transcript api.Transcript
	for i := range sessions {
		transcript.Steps = append(transcript.Steps, api.TranscriptStep{
			At: time.Unix(int64(i+1), 0), Session: strconv.Itoa(i), Parent: strconv.Itoa((i + sessions - 1) % sessions),
			Kind: "text", Outcome: "refused", Origin: api.StepFromResponse, Tokens: &api.TranscriptTokens{Input: 10, Output: 2, Cached: 1},
		})
	}
	root := convertToATIF(&transcript)[0]
	if root.parent != nil || root.Total != (totalMetrics{Input: 10 * sessions, Output: 2 * sessions, Cached: sessions}) {
		t.Fatalf("the first session has a parent, or the total %+v", root.Total)
	}
	found := 1
	level := root.subagents
	for range maxSubagentDepth {
		var next []*trajectory
		for _, subagent := range level {
			found++
			next = append(next, subagent.subagents...)
			if last := subagent.Turns[len(subagent.Turns)-1]; last.Metrics == nil || last.ID != len(subagent.Turns) {
				t.Errorf("subagent %s ends with %+v, which is no event", subagent.SessionID, last)
			}
		}
		level = next
	}
	if found != sessions {
		t.Errorf("an importer finds %d of %d sessions", found, sessions)
	}
}
