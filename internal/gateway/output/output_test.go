package output_test

import (
	"testing"

	"andon/internal/gateway/output"
	"andon/internal/lib/testx"
)

func TestOutputTotals_DoNotAllocate(t *testing.T) {
	totals := output.New()
	key := output.Key{Upstream: "sim", Model: "sim-large"}
	if n := testx.AllocsPerRun(t, 100, func() { totals.Begin(key).End(5, 1) }); n > 0 {
		t.Errorf("an attempt allocates %v times", n)
	}
}
