package headroom

import (
	"runtime"
	"runtime/metrics"
	"testing"
	"time"
)

func TestLimit_FollowsTheLiveSize(t *testing.T) {
	await := func(want uint64) {
		t.Helper()
		percent := []metrics.Sample{{Name: "/gc/gogc:percent"}}
		for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(time.Millisecond) {
			runtime.GC()
			if metrics.Read(percent); percent[0].Value.Uint64() == want {
				return
			}
		}
		t.Fatalf("GOGC is %d, want %d", percent[0].Value.Uint64(), want)
	}
	t.Setenv("GOGC", "")
	Limit()
	large := make([]byte, 200<<20)
	await(leastPercent)
	end := Relax()
	await(60) // 128 MB of 200 MB
	runtime.KeepAlive(large)
	await(mostPercent)
	end()
	await(usualPercent)
}
