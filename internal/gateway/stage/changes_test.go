package stage

import (
	"bytes"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"andon/correction"
	"andon/order"
)

// captureLog returns what the set logs from now on.
func (r *rig) captureLog() *bytes.Buffer {
	var log bytes.Buffer
	r.set.log = slog.New(slog.NewTextHandler(&log, nil))
	return &log
}

// setPatience replaces the order's clauses by unproven ones, with their names and the times for which they are obeyed.
func (r *rig) setPatience(stages map[string]time.Duration) {
	c := &correction.Correction{ID: "c-1"}
	for name, patience := range stages {
		c.Returned = append(c.Returned, correction.Clause{Stage: name, Unwatched: correction.Duration(patience)})
	}
	r.order.Corrections = []*correction.Correction{c}
}

func TestSet_AsksForEnforcementOnlyAfterAChange(t *testing.T) {
	later := func(r *rig) Time { return Time{r.now.Mono + int64(unwatched), r.now.Wall} }
	laterByWall := func(r *rig) Time { return Time{r.now.Mono, r.now.Wall + int64(unwatched)} }
	for name, tc := range map[string]struct {
		act                    func(*rig) bool
		whenOpen, whenUnopened bool
	}{
		"the time is up":             {func(r *rig) bool { return r.set.Expire(later(r), true) }, true, false},
		"it is up by the wall clock": {func(r *rig) bool { return r.set.Expire(laterByWall(r), false) }, true, false},
		"a confirmation":             {func(r *rig) bool { return r.set.Confirmed(r.order.Revision, r.now) }, false, true},
		"a late confirmation":        {func(r *rig) bool { return r.set.Confirmed(r.order.Revision, later(r)) }, true, false},
		"it is told to close":        {func(r *rig) bool { return r.set.Close([]string{"new", "new"}) }, true, false},
		"a proven stage is named":    {func(r *rig) bool { return r.set.Close([]string{"proven"}) }, false, false},
	} {
		for leased, want := range map[bool]bool{true: tc.whenOpen, false: tc.whenUnopened} {
			r := newRig(t)
			r.receive(leased)
			if got := tc.act(r); got != want {
				t.Errorf("%s, open %t: got %t", name, leased, got)
			}
		}
	}
}

func TestSet_ClosesAndReopensAStageOnce(t *testing.T) {
	r := newRig(t)
	log := r.captureLog()
	r.receive(true)
	r.confirm()
	r.pass(unwatched)
	r.receive(true)
	r.pass(time.Second)
	r.settle(r.set.Close([]string{"new"})) // This must not tie the closing to the newer revision.
	r.confirm()
	r.confirm()
	if !r.open() || strings.Count(log.String(), "restricted the callers") != 1 || strings.Count(log.String(), "reopened") != 1 {
		t.Errorf("open: %t, log:\n%s", r.open(), log)
	}
}

func TestSet_AnOlderConfirmationKeepsAnOpenStageAlive(t *testing.T) {
	r := newRig(t)
	r.receive(true)
	first := r.now
	r.pass(40 * time.Second)
	r.set.Confirmed(r.order.Revision-1, r.now)
	r.set.Confirmed(r.order.Revision, first) // It was overtaken.
	if left, _ := r.set.Left(r.now.Mono); left != unwatched {
		t.Errorf("the stage closes in %v, want %v", left, unwatched)
	}
}

func TestLeft_IsTheTimeOfTheNextStageToClose(t *testing.T) {
	r := newRig(t)
	r.setPatience(map[string]time.Duration{"a": time.Hour, "b": time.Minute, "c": 2 * time.Hour, "d": 3 * time.Hour})
	r.receive(true)
	for _, step := range []struct {
		name string
		want time.Duration
	}{{"b", time.Minute}, {"a", time.Hour}, {"c", 2 * time.Hour}, {"d", 3 * time.Hour}} {
		if left, ok := r.set.Left(r.now.Mono); !ok || left != step.want {
			t.Errorf("before %s closes: got %v, want %v", step.name, left, step.want)
		}
		r.set.Close([]string{step.name})
	}
	if left, ok := r.set.Left(r.now.Mono); ok {
		t.Errorf("all stages are closed, but one closes in %v", left)
	}
}

func TestResume_ReportsAnOrderThatCannotBeEnforced(t *testing.T) {
	r := newRig(t)
	invalid := errors.New("cannot compile")
	err := r.set.Resume(r.order, r.now, func(*order.State) error { return invalid })
	if !errors.Is(err, invalid) || r.set.Any() {
		t.Errorf("got the error %v, and counters: %t", err, r.set.Any())
	}
}

func TestStore_WritesOnlyWhatARestartNeeds(t *testing.T) {
	lift := func(r *rig) {
		r.order.Corrections = nil
		r.receive(true)
		r.set.Store()
	}
	confirmAfter := func(d time.Duration) func(*rig) {
		return func(r *rig) {
			r.pass(d)
			r.confirm()
		}
	}
	closeStage := func(r *rig) { r.settle(r.set.Close([]string{"new"})) }
	damage := func(r *rig) { r.set.lost = true }
	for name, tc := range map[string]struct {
		before, act func(*rig)
		want        bool
	}{
		"an early confirmation":        {(*rig).confirm, confirmAfter(unwatched/4 - 1), false},
		"a later confirmation":         {(*rig).confirm, confirmAfter(unwatched / 4), true},
		"a closing":                    {(*rig).confirm, closeStage, true},
		"a closing that is stored":     {closeStage, closeStage, false},
		"the end of an open stage":     {(*rig).confirm, lift, false},
		"the end of a closed stage":    {closeStage, lift, true},
		"a damaged file and no stages": {damage, lift, true},
	} {
		r := newRig(t)
		r.receive(true)
		tc.before(r)
		os.Remove(r.path)
		tc.act(r)
		if _, err := os.Stat(r.path); (err == nil) != tc.want {
			t.Errorf("%s: the file was written: %t", name, err == nil)
		}
	}
}

func TestStore_AnUnconfirmedStageProvesNoContact(t *testing.T) {
	r := newRig(t)
	r.receive(false)
	r.set.Store()
	if _, err := os.Stat(r.path); err == nil {
		t.Error("a time of contact was stored")
	}
}

func TestSet_LogsAFailingDiskOnce(t *testing.T) {
	r := newRig(t)
	log := r.captureLog()
	r.set.KeepCounts(filepath.Join(r.path, "missing", "counts"), "first")
	r.set.path = filepath.Join(r.path, "missing", "stages")
	r.receive(true)
	for range 3 {
		r.set.Store()
		r.set.Report()
	}
	if strings.Count(log.String(), "cannot save") != 2 || strings.Contains(log.String(), "cannot read") {
		t.Errorf("want one error for each of the two files:\n%s", log)
	}
}

func TestSaveCounts_WritesOnlyNewErrorsAndNotTooOften(t *testing.T) {
	r := newRig(t)
	written := false
	r.set.keepCounts("first", nil, func(file countsFile) error {
		written = true
		if _, vouches := file[otherStages]; vouches {
			t.Error("a running process says that it has stopped")
		}
		return nil
	})
	r.receive(true)
	for _, step := range []struct {
		name    string
		outcome Outcome
		at      time.Duration
		want    bool
	}{
		{"the first error", Failed, saveEvery, true},
		{"an error soon afterward", Failed, 2*saveEvery - 1, false},
		{"that error, later", Served, 2 * saveEvery, true},
		{"no new error", Served, 9 * saveEvery, false},
		{"an error right after that", Failed, 9 * saveEvery, true},
	} {
		written = false
		r.beginCall().End(step.outcome, 0)
		r.set.SaveCounts(Time{Mono: int64(step.at)})
		if written != step.want {
			t.Errorf("%s: written is %t", step.name, written)
		}
	}
}

func TestFinish_VouchesForStagesThatOpenLater(t *testing.T) {
	r := newRig(t)
	r.startKeeping("first")
	r.set.Report()
	r.set.Finish()
	r.setPatience(map[string]time.Duration{"later": time.Minute})
	r.startKeeping("second")
	if got := r.set.Report()["later"].Earlier; len(got) != 1 || got[0].Boot != "first" || !got[0].Final {
		t.Errorf("got %+v", got)
	}
}
