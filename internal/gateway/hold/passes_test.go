package hold_test

import (
	"testing"
	"time"

	"andon/internal/gateway/hold"
)

func TestHeldToolCall_PassesAndLocksEnd(t *testing.T) {
	t.Parallel()
	var callers hold.Callers
	now, pass := time.Now(), hold.Pass{Key: "k-1"}
	callers.Grant([]hold.Pass{pass}, now)
	for range 3 {
		callers.Record(pass.Caller, false, now)
	}
	for p, after := range map[hold.Pass]time.Duration{{Key: "k-2"}: 0, {Caller: pass.Caller, Digest: [32]byte{1}}: 10 * time.Minute, pass: 15 * time.Minute} {
		if granted, locked := callers.Check(p, now.Add(after)); granted || locked {
			t.Errorf("after %v: granted %v, locked %v", after, granted, locked)
		}
	}
}
