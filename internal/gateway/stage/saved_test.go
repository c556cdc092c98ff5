package stage

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"andon/internal/wire"
	"andon/order"
)

// startKeeping starts another process of the gateway, which saves its counts.
func (r *rig) startKeeping(boot string) {
	r.restart(0)
	r.set.KeepCounts(r.countsPath(), boot)
}

func (r *rig) countsPath() string { return filepath.Join(filepath.Dir(r.path), "counts.json") }

func (r *rig) beginCall() *Call {
	call := NewCall(nil, wire.Route{}, order.GatewaySignal{}, nil)
	call.Send(r.set.Counter("new"), nil)
	return call
}

func TestSavedCounts_ReachTheNextProcess(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		end   func(*rig)
		final bool
	}{
		"planned stop":                {func(r *rig) { r.set.Finish() }, true},
		"stop with a running request": {func(r *rig) { r.beginCall(); r.set.Finish() }, false},
		"crash after a heartbeat":     {func(r *rig) { r.set.Report() }, false},
		"crash without a heartbeat":   {func(r *rig) { r.set.SaveCounts(Time{Mono: int64(time.Second)}) }, false},
	} {
		r := newRig(t)
		r.startKeeping("first")
		r.beginCall().End(Failed, 0)
		c.end(r)
		r.startKeeping("second")
		got := r.set.Report()["new"]
		if len(got.Earlier) != 1 || got.Earlier[0].Counts.Errors != 1 || got.Earlier[0].Final != c.final || got.Errors != 0 {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestSavedCounts_CrashLoopKeepsErrors(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.startKeeping("first")
	r.beginCall().End(Failed, 0)
	for i := range order.MaxEarlierProcesses + 2 {
		r.set.Report()
		r.startKeeping(fmt.Sprint("loop-", i))
	}
	if got := r.set.Report()["new"].Earlier; len(got) != order.MaxEarlierProcesses || got[0].Counts.Errors != 1 {
		t.Errorf("%+v", got)
	}
}

func TestSavedCounts_DamagedFileVouchesForNothing(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	if err := os.WriteFile(r.countsPath(), []byte(`{"new":[{"boot":"first","final":true},`), 0o600); err != nil {
		t.Fatal(err)
	}
	r.startKeeping("second")
	if got := r.set.Report()["new"].Earlier; got != nil {
		t.Errorf("%+v", got)
	}
}
