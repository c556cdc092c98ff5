package cli

import (
	"testing"

	"andon/internal/lib/testx/bubble"
)

func TestCommandsPrintTheWarningsOfCorrections(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const warned = `"warnings":[{"code":"unknown_caller","detail":"there is no key k4"}]`
		f := newFake(t).on("GET /approvals/a-1", 200, `{"id":"a-1","state":"carried",`+warned+`,"results":[{"what":"ends","subject":"c-3","still":["c-4"]}]}`).
			on("POST /legal-orders/lo-1/comply", 200, `{"order":{"id":"lo-1"},"correction":"c-1","says":"block of key k4",`+warned+`}`).
			on("GET /corrections/c-1", 200, `{"id":"c-1","state":"active","kind":"access"}`)
		f.run(t, "approvals", "show", "a-1").wantGolden(t, 0)
		f.run(t, "corrections", "legal-orders", "comply", "lo-1", "--yes", "--wait", "10ms").wantGolden(t, 4)
	})
}
