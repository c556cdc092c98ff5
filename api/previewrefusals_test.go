package api

import "testing"

func TestPreview_CountRefusals(t *testing.T) {
	t.Parallel()
	count := func(n int64) *int64 { return &n }
	failing := &DetectorFailure{RefusesAll: true}
	for name, tc := range map[string]struct {
		preview Preview
		want    string // "" if the count is unknown
		isWide  bool
	}{
		"exactly half":           {Preview{Refused: count(5)}, "5 of 10 recent requests (50.0%)", false},
		"refused and over limit": {Preview{Refused: count(2), Limited: count(4)}, "6 of 10 recent requests (60.0%)", true},
		"served by a fallback":   {Preview{Refused: count(0), Substituted: count(10)}, "0 of 10 recent requests (0%)", false},
		"lower bound":            {Preview{Refused: count(6), Undecided: count(1)}, "at least 6 of 10 recent requests (60.0%)", true},
		"no counts":              {Preview{}, "", false},
		"working classifier":     {Preview{Refused: count(0), Undecided: count(10)}, "", false},
		"failing classifier":     {Preview{Refused: count(0), Undecided: count(9), DetectorFailure: failing}, "9 of 10 recent requests (90.0%)", true},
		"failing only somewhere": {Preview{Refused: count(0), Undecided: count(9), DetectorFailure: &DetectorFailure{}}, "", false},
		"pin under a stop":       {Preview{Refused: count(10), Warnings: []Warning{{Code: "still_refused", Field: "params.pin"}}}, "", false},
		"blocked prompt": {
			Preview{Refused: count(0), Undecided: count(10), Prompt: &PromptPreview{Blocks: true, Matches: &PromptMatches{Requests: 8}}},
			"8 of 10 recent requests (80.0%)", true,
		},
		"rerouted prompt": {Preview{Refused: count(0), Undecided: count(10), Prompt: &PromptPreview{Matches: &PromptMatches{Requests: 8}}}, "", false},
	} {
		tc.preview.Coverage = Coverage{Points: 1, Answered: 1, Recorded: 10}
		refusals := tc.preview.CountRefusals()
		got := ""
		if refusals != nil {
			got = refusals.Describe()
		}
		if got != tc.want || refusals.IsWide() != tc.isWide {
			t.Errorf("%s: got %q (wide: %t), want %q (wide: %t)", name, got, refusals.IsWide(), tc.want, tc.isWide)
		}
	}
}
