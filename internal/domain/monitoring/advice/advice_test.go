package advice

import (
	"strings"
	"testing"

	"andon/internal/lib/words"
)

// newCandidate returns the block of an API key that stops 18 matching requests, and affects some of 1,000 others.
func newCandidate(key string, affected int64) Candidate {
	return Candidate{
		Says:           "block " + key,
		Action:         words.Block.New().Condition("key", key),
		Counts:         &words.Counts{Matching: 18, MatchingStopped: 18, Others: 1000, OthersAffected: affected},
		StopsRemaining: true,
		Bystanders:     "the other users of " + key,
		IsBroad:        true,
	}
}

func TestChoose(t *testing.T) {
	t.Parallel()
	useless := newCandidate("k-0", 0)
	useless.StopsRemaining = false
	dominant := newCandidate("k-1", 0)
	dominant.Counts.Others = 17
	for name, tc := range map[string]struct {
		candidates   []Candidate
		whyUncounted string
		command      string
		says         string
	}{
		"the narrowest":       {[]Candidate{newCandidate("k-1", 9), newCandidate("k-2", 0)}, "", "andon block key=k-1 --reason r", ""},
		"1% is too many":      {[]Candidate{newCandidate("k-1", 10), newCandidate("k-2", 0)}, "", "andon block key=k-2 --reason r", ""},
		"one that stops none": {[]Candidate{useless, newCandidate("k-2", 0)}, "", "andon block key=k-2 --reason r", ""},
		"only a wide one":     {[]Candidate{useless, newCandidate("k-2", 500)}, "", "andon block key=k-2 --reason r --preview", "the other users of k-2"},
		"most of the traffic": {[]Candidate{dominant}, "", "andon block key=k-1 --reason r --preview", ""},
		"uncounted":           {[]Candidate{newCandidate("k-1", 500), newCandidate("k-2", 0)}, "gw-1 is silent", "andon block key=k-1 --reason r --preview", "gw-1 is silent"},
		"nothing helps":       {[]Candidate{useless}, "", "", ""},
	} {
		var step words.Step
		if chosen := Choose(tc.candidates, tc.whyUncounted); chosen != nil {
			step = chosen.Step("", "r")
		}
		if step.Action.Command() != tc.command || !strings.Contains(step.Says, tc.says) {
			t.Errorf("%s: got %q, want %q with %q", name, step.Line(), tc.command, tc.says)
		}
		if step.Action != nil && (step.Action.Counts == nil) != (tc.whyUncounted != "") {
			t.Errorf("%s: got the counts %+v", name, step.Action.Counts)
		}
	}
}
