package app

import (
	"strings"
	"testing"

	"andon/internal/lib/testx/bubble"
)

func TestAnExceptionThatSparesNobodyIsMarked(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t, keepNames)
		const nobody = "user dave exempts nobody"
		in.says(in.printed("block", "org=acme", "--except", "user=dave", "--reason", "r", "-o", "json"), nobody)
		in.key(`{"org":"globex","user":"dave"}`) // the block does not reach it
		in.key(`{"org":"acme","user":"Dave"}`)
		for _, args := range [][]string{{"status", "--all"}, {"corrections"}, {"corrections", "c-1"}} {
			in.says(in.printed(args...), nobody)
		}
		v := in.visitor(in.a.control.LocalLink(firstOperator, false))
		v.opens("/corrections").reads("An exception exempts nobody")
		v.opens("/corrections/c-1").reads(nobody)

		in.key(`{"org":"acme","user":"dave"}`)
		if out := in.printed("corrections"); strings.Contains(out, "exempts nobody") {
			t.Error(out)
		}
		if out := in.printed("corrections", "except", "c-1", "user=erin", "--reason", "r"); strings.Count(out, "user erin exempts nobody") != 1 {
			t.Error(out)
		}
		in.printed("block", "user=ann,bob", "--except", "user=dave", "--reason", "r")
		in.says(in.printed("corrections", "c-2"), nobody, "other users")
	})
}

func TestAnExceptionOnAListHasOneWarningThatEndsWithTheCommand(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.loadUsers("campaign", "u-7", "u-8")
		in.printed("block", "--list", "campaign", "--reason", "r")
		out := in.printed("corrections", "except", "c-1", "user=u-7", "--reason", "r")
		if strings.Count(out, "warning:") != 1 {
			t.Error(out)
		}
		in.says(out, "u-7 exempts nobody", "lists remove campaign u-7 --stay-off --reason TEXT\n")
	})
}

func TestALooseningByNameWarnsOfListsWithPseudonyms(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t, keepNames)
		const explain = "andon explain user=u-11"
		pseudonym := in.pseudonymOf("u-11")
		in.loadUsers("alike", pseudonym)
		in.loadUsers("campaign", "u-11", "u-12", "u-13")
		in.printed("block", "--list", "campaign", "--reason", "r")
		if out := in.printed("callers", "lists", "remove", "campaign", "u-12", "--reason", "r"); strings.Contains(out, "alike") {
			t.Errorf("no correction names that list: %s", out)
		}
		in.printed("block", "--list", "alike", "--reason", "r")
		warns := func(args ...string) {
			t.Helper()
			out := in.printed(append(args, "--reason", "r")...)
			if strings.Count(out, explain) != 1 || strings.Contains(out, pseudonym) {
				t.Errorf("%v: %s", args, out)
			}
		}
		warns("callers", "lists", "remove", "campaign", "u-11", "--stay-off")
		in.says(in.printed("explain", "user=u-11"), "c-2")
		in.printed("block", "user=u-11", "--reason", "r")
		in.visitor(in.a.control.LocalLink(firstOperator, false)).opens("/corrections/c-3/lift").reads("explain user=u-11")
		in.says(in.printed("lift", "user=u-11", "--reason", "r"), "still refused by correction c-2")
		in.printed("block", "user=u-11", "--reason", "r")
		in.printed("block", "user=u-11", "org=acme", "--for", "1h", "--reason", "r")
		warns("lift", "c-4", "c-5")
		in.printed("block", "user=u-11,u-14", "--reason", "r")
		warns("corrections", "except", "c-6", "user=u-11", "--from-scope")
		warns("corrections", "except", "c-1", "user=u-11")
	})
}
