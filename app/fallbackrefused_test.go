package app

import (
	"strings"
	"testing"
)

// Where Andon says that callers get a fallback, it names the corrections that refuse their calls anyway.
func TestAFallbackThatAnotherCorrectionRefusesIsNamed(t *testing.T) {
	t.Parallel()
	const all, some = "but c-1 refuses these calls", "but c-1 refuses some of these calls"
	for name, tc := range map[string]struct{ block, dependant, others string }{
		"the model":    {"org=globex model=sim-large", all, ""},
		"the fallback": {"org=globex model=sim-small", all, ""},
		"one user":     {"org=globex user=u-1", some, ""},
		"another org":  {"org=acme model=sim-large", "", some},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			in := install(t)
			desk := in.colleague("desk-1", "responder")
			globex, _ := in.withHeldDependant()
			in.printed(append(strings.Fields("block "+tc.block), "--reason", "r")...)
			check := func(where, text, before, want string) {
				t.Helper()
				if want != "" && !strings.Contains(text, before+", "+want) || want == "" && strings.Contains(text, before+", but") {
					t.Errorf("%s: want %q after %q in: %.3000s", where, want, before, text)
				}
			}
			page := func(path string) string { return textOf(desk.opens(path).main()) }

			check("the preview", in.printed("stop", "sim-large", "--preview"), "sim-small first", tc.dependant)
			check("the console's preview", page("/stop?model=sim-large"), "sim-small first", tc.dependant)
			check("the stop", in.printed("stop", "sim-large", "--reason", "r"), "by c-3", tc.dependant)
			check("the page of the stop", page("/corrections/c-2"), "get answers of sim-small", tc.dependant)
			check("the page of the stop", page("/corrections/c-2"), "restricted, too", tc.others)
			check("the page of the dependant's stop", page("/corrections/c-3"), "answers of sim-small", tc.dependant)
			check("the dependant's stop", in.printed("corrections", "c-3"), "get sim-small", tc.dependant)
			if tc.dependant != all {
				in.expect("on the fallback", 200, globex, "sim-large")
			} else {
				in.expect("refused", 503, globex, "sim-large")
			}
		})
	}
}
