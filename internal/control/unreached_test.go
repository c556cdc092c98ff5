package control

import (
	"strings"
	"testing"

	"andon/internal/domain/execution/unreached"
	"andon/internal/lib/testx/bubble"
)

func TestUnreached_EachLevelSaysWhatItMisses(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		for _, level := range []string{"L0", "L1", "L2", "L3", "L4"} {
			v := w.create(strings.Replace(stopLarge, "L3", level, 1))
			if v.Unreached == nil || v.Unreached.Says != unreached.Describe(level) || v.Unreached.Offers != nil {
				t.Errorf("%s: %s", level, jsonText(v.Unreached))
			}
		}
		w.ok(200, "POST", "/corrections/c-1/lift", `{"reason":"r"}`, nil)
		if v := w.get("c-1"); v.Unreached != nil {
			t.Errorf("a lifted stop: %s", jsonText(v.Unreached))
		}
	})
}
