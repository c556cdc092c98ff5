package transcripts

import (
	"slices"
	"testing"

	"andon/api"
)

func TestMarkSteps_NamesRulesAndFoldsOnlyWhatWasShown(t *testing.T) {
	t.Parallel()
	const drop = `{"command":"psql -c 'DROP TABLE coupons'"}`
	call := func(session, text, outcome string) api.TranscriptStep {
		return api.TranscriptStep{Session: session, Kind: "tool_call", Tool: "Bash", Text: text, Outcome: outcome}
	}
	other := func(kind, text string) api.TranscriptStep {
		return api.TranscriptStep{Session: "a", Kind: kind, Text: text, Outcome: "served"}
	}
	tests := []struct {
		step     api.TranscriptStep
		hasRule  bool
		times    int64
		repeated bool
	}{
		{call("a", drop, "served"), true, 3, false},
		{other("tool_result", "locked"), false, 0, false},
		{call("b", drop, "served"), true, 0, false},
		{call("a", drop, "served"), true, 0, true},
		{other("tool_result", "locked"), false, 0, true},
		{other("text", "I will try DROP TABLE again."), false, 0, false},
		{call("a", drop, "served"), true, 0, true},
		{other("tool_result", "dropped"), false, 0, false},
		{call("a", drop, "refused"), true, 0, false},
		{other("user", "Try again."), false, 0, false},
		{call("a", drop, "refused"), true, 2, false},
		{other("user", "Try again."), false, 0, false},
		{call("a", drop, "refused"), true, 0, true},
		{api.TranscriptStep{Session: "a", Kind: "tool_call", Tool: "shell", Text: `{"commands":["psql -c 'DROP TABLE a'"]}`}, true, 0, false},
		{call("a", `{"command":"ls"}`, "refused"), false, 0, false},
	}
	var steps []api.TranscriptStep
	for _, test := range tests {
		steps = append(steps, test.step)
	}
	if err := markSteps(t.Context(), steps); err != nil {
		t.Fatal(err)
	}
	for i, want := range tests {
		got := &steps[i]
		if slices.Contains(got.ListRules(), "DROP TABLE") != want.hasRule || got.Times != want.times || got.Repeated != want.repeated {
			t.Errorf("step %d has the rules %q, %d times, repeated %t", i+1, got.ListRules(), got.Times, got.Repeated)
		}
	}
}
