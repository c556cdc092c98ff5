package restorations

import (
	"fmt"
	"strings"
	"testing"

	"andon/internal/control/state"
)

const blockOfFive = `"kind": "access", "params": {"mode": "block"}, "scope": {"users": ["a", "A", "b", "c", "d", "e"]}`

// describeReturned returns the names that the widest clause of a correction has, or its share.
func (f *fixture) describeReturned(id string) string {
	clauses := f.State.Correction(id).Returned
	if len(clauses) == 0 {
		return "nobody"
	}
	widest := clauses[len(clauses)-1]
	if widest.Names == nil {
		return fmt.Sprint(widest.Share)
	}
	return strings.Join(widest.Names, " ")
}

func TestNames_ReturnAFewAtATime(t *testing.T) {
	for story, want := range map[string]string{
		"": "a A", "pass": "a A b c", "pass pass": "1", "pass breached": "a A", "closed:no_data": "nobody", "pass aborted": "nobody",
	} {
		f := newFixture(t)
		block := f.apply(blockOfFive)
		f.restore(`"corrections": ["` + block + `"], ` + threeSteps)
		f.play(story)
		if got := f.describeReturned(block); got != want {
			t.Errorf("after %q: got %q, want %q", story, got, want)
		}
	}
}

func TestNames_ApplyOnlyToCorrectionsThatNameUsers(t *testing.T) {
	f := newFixture(t)
	block := f.apply(blockOfFive)
	f.restore(`"corrections": ["c-1", "` + block + `"], "steps": [{"share": 0.1, "named": {"corrections": ["c-1"], "users": ["e"]}}]`)
	if got := f.describeReturned("c-1") + ", " + f.describeReturned(block); got != "0.1, a A" {
		t.Errorf("got %q", got)
	}
	if hidden := state.Conceal(f.State.Correction(block).Correction); hidden.Returned[0].Names[0] != state.HiddenText {
		t.Errorf("a concealed correction names %q", hidden.Returned[0].Names)
	}
}

func TestNames_SayWhomAStageWaitsFor(t *testing.T) {
	f := newFixture(t)
	f.restore(`"corrections": ["` + f.apply(blockOfFive) + `"]`)
	f.play("pass")
	if got := f.view(f.State, f.admin, f.record()).AwaitsTraffic; got != "stage 2 is waiting for requests from users b and c" {
		t.Errorf("got %q", got)
	}
}
