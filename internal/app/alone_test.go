package app

import (
	"strings"
	"testing"

	"andon/internal/lib/testx/bubble"
)

func TestALoneOperatorIsNotAskedForAReview(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.printed("stop", "sim-large", "--fallback", "none", "--reason", "r")
		in.printed("lift", "c-1", "--reason", "r")
		for args, alone := range map[string]string{"approvals reviews": "no eligible reviewer", "corrections c-1": "No other operator is available to review"} {
			if out := in.printed(strings.Fields(args)...); !strings.Contains(out, alone) || strings.Contains(strings.ToLower(out), "another operator") {
				t.Errorf("%s: %s", args, out)
			}
		}
		in.visitor(in.a.control.LocalLink(firstOperator, false)).opens("/reviews").reads("no other operator can review")
		in.printed("stop", "sim-small", "--fallback", "none", "--reason", "r")
		if out := in.printed("status", "-o", "json"); strings.Contains(out, `"kind":"review"`) {
			t.Errorf("a review that nobody can do waits: %s", out)
		}

		in.printed("operators", "create", "ann", "--role", "approver") // too late for those two
		in.printed("stop", "sim-large", "--fallback", "none", "--reason", "r")
		in.says(in.printed("status", "--all"), "Review v-3 needs a second operator")
	})
}
