package entry

import (
	"strings"
	"testing"

	"andon/correction"
)

func TestCreatedBody_NamesTheFallbackOfAFailoverOnce(t *testing.T) {
	c := correction.Correction{ID: "c-1", Kind: correction.Stop, Params: correction.FailoverParams(), Fallback: "small", Reason: "an outage"}
	c.Scope.Models = []string{"Large"}
	if got := (CreatedBody{Correction: c}).Describe(); got != "failed over Large to small (c-1): an outage" {
		t.Error(got)
	}
}

func TestCreatedBody_ANewHoldHasHeldNothingYet(t *testing.T) {
	for part, want := range map[string]string{correction.InToolCalls: "started holding tool calls", correction.InSession: "started pausing sessions"} {
		c := correction.Correction{ID: "c-1", Kind: correction.Capability}
		c.Params.Filter = &correction.Filter{Direction: "output", In: []string{part}, Detector: "reviewer", Action: "hold"}
		if got := (CreatedBody{Correction: c}).Describe(); !strings.HasPrefix(got, want) {
			t.Errorf("got %q, want %q at its start", got, want)
		}
	}
}
