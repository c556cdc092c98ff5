package cli

import (
	"strings"
	"testing"

	"andon/internal/lib/testx/bubble"
)

func TestTheAdviceOnAForkFitsItsCause(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const fork = `{"size":3,"witnesses":[],"forks":[{"says":"two histories","said_by":["gw-2"],`
		r := newFake(t).on("GET /ledger/witnesses", 200, fork+`"entry":2,"restored_at":"2026-11-20T11:00:00Z"}]}`).run(t, "ledger", "witnesses")
		if r.wantGolden(t, 1, "forks.json"); strings.Contains(r.out, "second control plane") {
			t.Error(r.out)
		}
		newFake(t).on("GET /ledger/witnesses", 200, fork+`"proven":true}]}`).run(t, "ledger", "witnesses").wantGolden(t, 1, "Save a copy")
	})
}
