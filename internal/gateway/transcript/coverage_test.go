package transcript

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/order"
)

// stopCleanly does what a gateway does when it shuts down.
func (r *rig) stopCleanly() {
	ended, end := context.WithCancel(r.t.Context())
	end()
	r.Write(ended)
	r.Store = nil
}

func TestCoverage_DeletionForRoomIsALossAndExpiryIsNot(t *testing.T) {
	r := newRig(t)
	r.cfg.Disk = 2*4096 + 1000
	r.restart()
	r.record(Origin{Session: "expired"}, ask("hello"))
	r.uptime += 2 * r.cfg.Keep
	r.deleteOld()
	r.wantSessions()
	r.cfg.Keep *= 10 // The period must not reach back to what has expired.
	r.restart()
	if got := r.Coverage(time.Time{}); !got.EvictedUntil.IsZero() || time.Since(got.KeptSince) > time.Hour {
		t.Errorf("after an expiry: %+v", got)
	}

	for _, session := range []string{"a", "b", "c"} {
		r.uptime += time.Second
		r.jump += time.Second
		r.record(Origin{Session: session}, ask("hello"))
	}
	r.restart()
	r.wantSessions("c", "b")
	evicted := r.Coverage(time.Time{}).EvictedUntil
	if evicted.IsZero() || !r.Coverage(evicted.Add(time.Second)).EvictedUntil.IsZero() {
		t.Errorf("after a deletion for room: %+v", r.Coverage(time.Time{}))
	}
	r.jump += 2 * r.cfg.Keep
	if got := r.Coverage(time.Time{}); !got.EvictedUntil.IsZero() {
		t.Errorf("the loss has outlived its period: %+v", got)
	}
}

func TestCoverage_NamesEveryConditionAndErasureOfThePeriod(t *testing.T) {
	r := newRig(t)
	for _, when := range []string{`org == "acme"`, `org == "globex"`, ""} {
		r.cfg.When = when
		r.restart()
	}
	r.record(Origin{Session: "s", Users: []uint64{7}}, ask("hello"))
	r.Erase(order.ErasedUsers{{User: 7}: {}})
	r.restart()
	got := r.Coverage(time.Time{})
	if !slices.Equal(got.Conditions, []string{`org == "acme"`, `org == "globex"`}) || !got.HasErasures || len(r.Gaps(time.Time{})) > 0 {
		t.Errorf("%+v, with the gaps %q", got, r.Gaps(time.Time{}))
	}
	if got := r.Coverage(time.Now().Add(time.Second)); len(got.Conditions) > 0 || got.HasErasures {
		t.Errorf("a later period: %+v", got)
	}
	if strings.Contains(string(r.readFiles()), "globex") {
		t.Error("a condition is readable on disk")
	}
}

func TestStore_HasAnotherIDOnlyAfterLosingItsFolder(t *testing.T) {
	r := newRig(t)
	id := r.ID()
	r.cfg.Key = makeKey(2)
	r.restart()
	if r.ID() != id || r.Oldest().IsZero() {
		t.Errorf("a restart changed the ID from %s to %s, or forgot the beginning", id, r.ID())
	}
	os.RemoveAll(r.cfg.Dir)
	r.restart()
	if r.ID() == id {
		t.Error("an empty disk has the earlier ID")
	}
}

func TestStore_OfAnEarlierReleaseBeginsWithItsFirstSession(t *testing.T) {
	r := newRig(t)
	r.record(Origin{Session: "s"}, ask("hello"))
	os.Remove(filepath.Join(r.cfg.Dir, identityFile))
	r.restart()
	if got := r.Coverage(time.Time{}); !got.Began.IsZero() || !r.Oldest().Equal(r.read("s").First) {
		t.Errorf("it begins at %s: %+v", r.Oldest(), got)
	}
}

func TestStore_DropsOnAFullDiskOutliveARestart(t *testing.T) {
	r := newRig(t)
	obstacle := filepath.Join(r.cfg.Dir, lossesFile) // As a folder, it makes every save fail.
	os.MkdirAll(filepath.Join(obstacle, "content"), 0o700)
	r.isDiskFull.Store(true)
	r.record(Origin{Session: "lost"}, ask("hello"))
	r.stopCleanly()
	os.RemoveAll(obstacle)
	for range 2 {
		r.restart()
		wantGap(t, r.Gaps(time.Time{}), "full disk")
		wantGap(t, r.ListGapsOf("", "lost"), "full disk")
		r.stopCleanly()
	}
	r.restart()
	if gaps := r.Gaps(time.Now().Add(time.Second)); len(gaps) > 0 {
		t.Errorf("a later period has the gaps %q", gaps)
	}
	r.uptime = 2 * r.cfg.Keep
	r.saveLosses()
	if gaps := r.Gaps(time.Time{}); len(gaps) > 0 {
		t.Errorf("the gap has not expired: %q", gaps)
	}
}

func TestStore_WarnsOfAMissingKeyUntilItIsListed(t *testing.T) {
	r := newRig(t)
	r.record(Origin{Session: "s"}, ask("hello"))
	r.isDiskFull.Store(true)
	r.record(Origin{Session: "lost"}, ask("hello"))
	r.cfg.Key = makeKey(2)
	r.restart()
	if gaps := r.Gaps(time.Time{}); len(gaps) != 2 || !strings.Contains(r.DescribeTrouble(), "former_keys") {
		t.Errorf("the gaps are %q, and the status is %q", gaps, r.DescribeTrouble())
	}
	r.cfg.FormerKeys = [][]byte{makeKey(1)}
	r.restart()
	wantGap(t, r.Gaps(time.Time{}), "dropped 1 record")
	if trouble := r.DescribeTrouble(); trouble != "" {
		t.Errorf("with the former key, the status is %q", trouble)
	}

	r.cfg.FormerKeys = nil
	r.restart()
	r.uptime = 2 * r.cfg.Keep
	r.deleteOld()
	if trouble := r.DescribeTrouble(); trouble != "" {
		t.Errorf("after the files have expired, the status is %q", trouble)
	}
}
