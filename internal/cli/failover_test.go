package cli

import (
	"strings"
	"testing"

	"andon/internal/cli/term"
	"andon/internal/lib/testx/bubble"
)

func TestFailover_AsksOnceForAnUpstream(t *testing.T) {
	t.Parallel()
	const plan = `{"moves":[{"model":"a","fallback":"x","says":"a to x"},{"model":"b","fallback":"y","says":"b to y"}]}`
	bubble.Run(t, func(t *testing.T) {
		for answer, want := range map[string]int{"y\n": 2, "n\n": 0} {
			f := newFake(t).on("POST /failovers/plan", 200, plan).
				on("POST /corrections", 400, `{"code":"invalid_field","status":400,"detail":"It cannot move."}`)
			args := []string{"failover", "--upstream", "east"}
			r := runWith(t, term.Env{Args: args, Lookup: at(f.URL, token), Stdin: strings.NewReader(answer), Interactive: true})
			r.want(t, 1, "a to x", "b to y", "Nothing has changed")
			if got := len(f.sent("POST /corrections")); got != want {
				t.Errorf("after %q, the command sent %d corrections, want %d", answer, got, want)
			}
		}
	})
}
