package cli

import (
	"strings"
	"testing"

	"andon/internal/cli/term"
	"andon/internal/lib/testx/bubble"
)

func TestWaivingAnUnknownFindingAsksFirst(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const report = `{"findings":[{"rule":"ANDON-PLAN-801","subject":"contact/desk"}],"not_made":[{"rule":"ANDON-PLAN-102"}]}`
		for _, c := range []struct {
			rule, subject, answer string
			terminal              bool
			sent                  int
		}{
			{"ANDON-PLAN-801", "contact/desk", "", true, 1},
			{"ANDON-PLAN-801", "contact/dsek", "", true, 0},
			{"ANDON-PLAN-801", "contact/dsek", "y\n", true, 1},
			{"ANDON-PLAN-801", "contact/dsek", "", false, 1},
			{"ANDON-PLAN-102", "surface/batch", "", true, 1}, // the rule could not be checked
		} {
			f := newFake(t).on("GET /readiness", 200, report).on("POST /readiness/waivers", 201, `{"id":"w-1"}`)
			got := runWith(t, term.Env{Args: []string{"plan", "waive", c.rule, c.subject, "--until", "30d", "--reason", "r"},
				Lookup: at(f.URL, token), Interactive: c.terminal, Stdin: strings.NewReader(c.answer)})
			if n := len(f.sent("POST /readiness/waivers")); n != c.sent || (got.code == 0) != (c.sent == 1) {
				t.Errorf("%+v: %d sent, %+v", c, n, got)
			}
		}
	})
}
