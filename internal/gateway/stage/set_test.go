package stage

import (
	"errors"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/correction"
	"andon/order"
)

const unwatched = time.Minute

// rig is a gateway as far as a Set sees it. Its order has a proven and an unproven clause.
type rig struct {
	t      *testing.T
	path   string
	set    *Set
	now    Time
	order  *order.State
	obeyed *order.State
}

func newRig(t *testing.T) *rig {
	r := &rig{t: t, path: filepath.Join(t.TempDir(), "stages.json"), now: Time{Wall: time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC).UnixNano()}}
	r.set = Open(r.path, slog.New(slog.DiscardHandler))
	r.order = &order.State{Revision: 6, Corrections: []*correction.Correction{{ID: "c-1", Returned: []correction.Clause{
		{Stage: "proven", Proven: true}, {Stage: "new", Unwatched: correction.Duration(unwatched)}}}}}
	return r
}

func (r *rig) put(s *order.State) error { r.obeyed = s; return nil }

func (r *rig) settle(changed bool) {
	if changed {
		r.set.Enforce(r.order, r.now, true, r.put)
	}
	r.set.Store()
}

// receive takes the next revision.
func (r *rig) receive(leased bool) {
	r.order = &order.State{Revision: r.order.Revision + 1, IssuedAt: time.Unix(0, r.now.Wall), Corrections: r.order.Corrections}
	r.set.Enforce(r.order, r.now, leased, r.put)
}

func (r *rig) confirm() { r.settle(r.set.Confirmed(r.order.Revision, r.now)) }

func (r *rig) pass(d time.Duration) {
	r.now = Time{r.now.Mono + int64(d), r.now.Wall + int64(d)}
	r.settle(r.set.Expire(r.now, false))
}

func (r *rig) restart(down time.Duration) {
	r.set, r.now = Open(r.path, slog.New(slog.DiscardHandler)), Time{Wall: r.now.Wall + int64(down)}
	r.set.Resume(r.order, r.now, r.put)
	r.set.Store()
}

func (r *rig) open() bool {
	clauses := r.obeyed.Corrections[0].Returned
	if len(clauses) == 0 || clauses[0].Stage != "proven" {
		r.t.Fatal("the proven stage is closed")
	}
	return len(clauses) == 2
}

func TestWhenAStageIsOpen(t *testing.T) {
	steps := map[string]func(*rig){
		"order": func(r *rig) { r.receive(true) }, "late-order": func(r *rig) { r.receive(false) }, "lease": (*rig).confirm,
		"old-lease": func(r *rig) { r.settle(r.set.Confirmed(r.order.Revision-1, r.now)) },
		"40s":       func(r *rig) { r.pass(40 * time.Second) }, "restart": func(r *rig) { r.restart(0) }, "down-2m": func(r *rig) { r.restart(2 * time.Minute) },
		"frozen-2m": func(r *rig) { r.now.Mono += int64(2 * time.Minute) },
		"day-back":  func(r *rig) { r.now.Wall -= int64(24 * time.Hour) },
		"day-ahead": func(r *rig) { r.now.Wall += int64(24 * time.Hour) },
		"look":      func(r *rig) { r.pass(0) },
		"leased":    func(r *rig) { r.settle(r.set.Expire(r.now, true)) },
		"damage":    func(r *rig) { os.WriteFile(r.path, []byte("{"), 0o600) },
		"delete":    func(r *rig) { os.Remove(r.path) },
		"bad-order": func(r *rig) {
			r.set.Enforce(&order.State{Revision: 99}, r.now, true, func(*order.State) error { return errors.New("cannot compile") })
		},
		"unwatched":  func(r *rig) { r.settle(r.set.Close([]string{"proven", "new", "gone"})) },
		"disk-fails": func(r *rig) { r.set.path = filepath.Join(r.path, "missing", "file") },
		"disk-works": func(r *rig) { r.set.path = r.path },
	}
	// + and - say that it is open or not after the step before.
	for name, story := range map[string]string{
		"it stays open while the control plane answers":  "order + 40s lease 40s lease 40s +",
		"it closes, and opens only for a newer revision": "order 40s + 40s - lease - order - old-lease - lease + 40s + 40s -",
		"it closes at once if it is not watched":         "order lease + unwatched - lease - restart lease - order lease +",
		"orders alone do not keep it open":               "order 40s order 40s -",
		"an order without a lease opens nothing":         "late-order - lease +",
		"a restart waits for the control plane":          "order lease restart - 40s - lease +",
		"restarts do not renew the time":                 "order lease 40s restart 40s restart lease -",
		"the last confirmation is stored":                "order 40s lease 40s lease 40s lease restart lease +",
		"it stays closed after a restart":                "order 40s 40s day-back restart - lease - order lease +",
		"time without a process counts":                  "order lease down-2m lease -",
		"a frozen process finds it closed":               "order frozen-2m lease -",
		"a clock that is set back extends nothing":       "order 40s day-back 40s -",
		"nor does it after a restart":                    "order lease day-back restart - 40s 40s lease -",
		"a suspended machine closes it":                  "order day-ahead look -",
		"setting the clock under a lease closes nothing": "order day-ahead leased + lease look +",
		"a damaged file closes it":                       "order damage restart lease - restart lease - order lease +",
		"a deleted file opens nothing":                   "order 40s 40s delete restart - lease -",
		"an order that fails does not keep it open":      "order bad-order 40s + 40s -",
		"it closes on a full disk, and is stored later":  "order disk-fails 40s 40s - disk-works look day-back restart lease -",
	} {
		r := newRig(t)
		for i, word := range strings.Fields(story) {
			if step := steps[word]; step != nil {
				step(r)
			} else if r.open() != (word == "+") {
				t.Errorf("%s: wrong after %v", name, strings.Fields(story)[:i])
			} else if report := r.set.Report()["new"]; r.open() == (report.Closed || report.IsWaiting()) {
				t.Errorf("%s: after %v, the report is closed: %t, waiting: %t", name, strings.Fields(story)[:i], report.Closed, report.IsWaiting())
			}
		}
	}
}

func TestReport_AStageWaitsUntilItsClausesAreEnforced(t *testing.T) {
	r := newRig(t)
	r.receive(false)
	r.set.Confirmed(r.order.Revision, r.now)
	r.set.Enforce(r.order, r.now, true, func(*order.State) error { return errors.New("cannot compile") })
	if got := r.set.Report(); !got["new"].IsWaiting() || got["proven"].IsWaiting() {
		t.Errorf("after a failure, only the unproven stage must be waiting: %+v", got)
	}
	r.settle(true)
	if got := r.set.Report()["new"]; got.Waiting == nil || *got.Waiting {
		t.Errorf("an open stage must say that it is not waiting: %+v", got)
	}
}

func TestCountsLastAsLongAsTheStage(t *testing.T) {
	r := newRig(t)
	r.receive(true)
	r.set.Counter("new").add(Served, time.Second)
	if left, ok := r.set.Left(r.now.Mono); !ok || left != unwatched {
		t.Errorf("it closes in %v", left)
	}
	r.pass(unwatched)
	if got := r.set.Report(); !got["new"].Closed || got["new"].Served != 1 || got["proven"].Closed || len(got) != 2 {
		t.Errorf("closed: %+v", got)
	}
	r.order.Corrections = []*correction.Correction{{ID: "c-1", Returned: []correction.Clause{{Stage: "proven", Proven: true}, {Stage: "new", Proven: true}}}}
	r.receive(false)
	if r.pass(time.Hour); !r.open() || r.set.Report()["new"].Closed || r.set.Report()["new"].Served != 1 {
		t.Errorf("proven: %+v", r.set.Report())
	}
	r.order.Corrections = nil
	if r.receive(true); r.set.Any() || r.set.Report() != nil {
		t.Errorf("lifted: %+v", r.set.Report())
	}
}

func TestTheIndexFindsEveryCorrectionWithClauses(t *testing.T) {
	rng := rand.New(rand.NewPCG(17, 1))
	var x index
	for range 2000 {
		all := slices.Clone(x.of)
		for range rng.IntN(3) {
			c := &correction.Correction{Returned: make([]correction.Clause, rng.IntN(2))}
			if at := rng.IntN(len(all) + 1); at < len(all) && rng.IntN(20) < len(all) {
				all = slices.Delete(all, at, at+1)
			} else {
				all = slices.Insert(all, at, c)
			}
		}
		if x = x.next(all); !slices.Equal(x.with, index{}.next(all).with) {
			t.Fatalf("%v, not %v", x.with, index{}.next(all).with)
		}
	}
}
