package app

import (
	"strings"
	"testing"
)

func TestALoneOperatorIsNotAskedForAReview(t *testing.T) {
	t.Parallel()
	in := install(t)
	in.printed("stop", "sim-large", "--fallback", "none", "--reason", "r")
	in.printed("lift", "c-1", "--reason", "r")
	const alone = "no other operator can review"
	for _, args := range [][]string{{"pulls"}, {"reviews"}, {"corrections", "c-1"}} {
		if out := in.printed(args...); !strings.Contains(out, alone) || strings.Contains(out, "another operator") {
			t.Errorf("%s: %s", args, out)
		}
	}
	in.visitor(in.a.control.LocalLink(firstOperator, false)).opens("/reviews").reads(alone)
	in.printed("stop", "sim-small", "--fallback", "none", "--reason", "r")
	if out := in.printed("status", "-o", "json"); strings.Contains(out, `"kind":"review"`) {
		t.Errorf("a review that nobody can do waits: %s", out)
	}

	in.printed("operators", "add", "ann", "--role", "approver") // too late for those two
	in.printed("stop", "sim-large", "--fallback", "none", "--reason", "r")
	in.says(in.printed("status"), "v-3 is to be reviewed")
}
