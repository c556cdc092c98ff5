package cli

import (
	"strings"
	"testing"

	"andon/internal/lib/testx/bubble"
)

func TestARefusalWhoseHintNamesTheFlagOmitsTheField(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("POST /corrections", 422, `{"detail":"in stages","field":"at_once","hint":"add --at-once","status":422}`)
		r := f.run(t, "stop", "x", "--reason", "r")
		if r.want(t, 2, "--at-once"); strings.Contains(r.out+r.err, "at_once") {
			t.Error(r.out, r.err)
		}
	})
}
