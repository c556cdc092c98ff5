package app

import (
	"strings"
	"testing"
)

func TestAnExceptionThatSparesNobodyIsMarked(t *testing.T) {
	in := install(t)
	const nobody = "user dave spares nobody"
	in.says(in.printed("block", "org=acme", "--except", "user=dave", "--reason", "r", "-o", "json"), nobody)
	in.key(`{"org":"globex","user":"dave"}`) // the block does not reach it
	in.key(`{"org":"acme","user":"Dave"}`)
	for _, args := range [][]string{{"status"}, {"corrections"}, {"corrections", "c-1"}} {
		in.says(in.printed(args...), nobody)
	}
	v := in.visitor(in.a.control.LocalLink(firstOperator, false))
	v.opens("/corrections").reads("an exception spares nobody")
	v.opens("/corrections/c-1").reads(nobody)

	in.key(`{"org":"acme","user":"dave"}`)
	if out := in.printed("corrections"); strings.Contains(out, "spares nobody") {
		t.Error(out)
	}
	if out := in.printed("except", "c-1", "user=erin", "--reason", "r"); strings.Count(out, "user erin spares nobody") != 1 {
		t.Error(out)
	}
	in.printed("block", "user=ann,bob", "--except", "user=dave", "--reason", "r")
	in.says(in.printed("corrections", "c-2"), nobody, "other users")
}
