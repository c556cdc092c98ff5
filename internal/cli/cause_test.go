package cli

import (
	"testing"

	"andon/internal/lib/testx/bubble"
)

func TestOnlyWhatRefusesIsTheCauseOfARefusal(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("GET /explain", 200, `{"caller":{"user":"u-1"},"models":[
		{"model":"a","outcome":"refused","refuse":["c-1"],"change":["c-2","c-3"]},{"model":"b","outcome":"restricted","change":["c-3"]}]}`)
		f.run(t, "explain", "user=u-1").wantGolden(t, 0, " c-1\n", " c-3\n")
	})
}
