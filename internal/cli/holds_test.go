package cli

import "testing"

func TestHoldsMarkTheMatch(t *testing.T) {
	t.Parallel()
	f := newFake(t).on("GET /holds", 200, `{"holds":[{"id":"h-1","correction":"c-3","excerpt":"one\ntwo zebra\nthree","match_from":8,"match_to":13},
		{"id":"h-2","correction":"c-4","excerpt":"short","match_from":2,"match_to":99}]}`)
	f.run(t, "holds").wantGolden(t, 0, "| one\n", "| three\n", `c-3 matched "zebra"`, "| short\n")
}
