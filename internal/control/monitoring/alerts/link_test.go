package alerts

import "testing"

// The link of an alert leads to the page on which a person can act.
func TestPageOf(t *testing.T) {
	for about, want := range map[string]string{
		"task i-3 k-1": "/incidents/i-3", "decision d-2": "/decisions/d-2", "a-7": "/approvals/a-7", "review v-1": "/reviews", "ratification c-4": "/corrections/c-4",
		"t-2": "/triage/t-2", "entry 309": "/", "": "/", "roster on-call": "/"} {
		if got := pageOf(about); got != want {
			t.Errorf("%q: %s, want %s", about, got, want)
		}
	}
}
