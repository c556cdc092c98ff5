package cli

import (
	"strings"
	"testing"

	"andon/internal/lib/testx/bubble"
)

func TestAWaitingListChangeWarnsAndSuggestsNoBreakGlass(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const waits = `{"warnings":[{"code":"unknown_value","detail":"u-77 was not removed"}],"approval":{"id":"a-1","act":"loosen","do":"%s","state":"open","takes":{"approvals":1}}}`
		f := newFake(t).on("POST /lists/banned/remove", 202, strings.Replace(waits, "%s", "list", 1)).on("POST /corrections/c-1/except", 202, strings.Replace(waits, "%s", "except", 1))
		r := f.run(t, "callers", "lists", "remove", "banned", "u-1", "u-77", "--reason", "r")
		if r.wantGolden(t, 3, "warning: u-77"); strings.Contains(r.out, "--break-glass") {
			t.Error(r.out)
		}
		f.run(t, "callers", "lists", "remove", "banned", "u-1", "u-77", "--reason", "r", "-o", "json").want(t, 3, "unknown_value")
		f.run(t, "corrections", "except", "c-1", "org=acme", "--reason", "r").want(t, 3, "--break-glass")
	})
}

func TestAuthorityShowsTheBuiltInRulesOfAPlanWithoutAny(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		newFake(t).on("GET /authority", 200, `{"planned":true,"rules":[],"limits":[]}`).run(t, "approvals", "rules").wantGolden(t, 0, "loosen", "commander")
	})
}
