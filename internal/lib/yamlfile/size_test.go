package yamlfile

import (
	"strings"
	"testing"

	"andon/internal/lib/testx"
)

func TestTree_RefusesMillionsOfValuesBeforeTheLexer(t *testing.T) {
	text := "values: [" + strings.Repeat("1,", 2_000_000) + "]\n"
	d := &decoder{Reader: &Reader{MaxWords: 1_000_000}}
	allocations := testx.AllocsPerRun(t, 1, func() {
		if _, fault := d.tree(text); fault == nil || !strings.Contains(fault.Detail, "more than 1000000 words") {
			t.Errorf("got the fault %v", fault)
		}
	})
	if allocations > 100 {
		t.Errorf("the refusal took %v allocations", allocations)
	}
}
