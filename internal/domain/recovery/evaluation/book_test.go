package evaluation_test

import (
	"math"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/recovery/evaluation"
	"andon/ledger"
)

var (
	begin = time.Date(2026, 11, 26, 9, 0, 0, 0, time.UTC)
	v1    = api.EvaluationSetup{Version: "v1", OldServed: true}
	v3    = api.EvaluationSetup{Version: "v3", OldServed: true}
	v2    = api.EvaluationSetup{Version: "v2", OldServed: true}
)

// keptResults is how many results of an evaluation case stay in memory.
const keptResults = 20

type world struct {
	*testing.T
	evaluation.Book
	at ledger.Entry
}

func newWorld(t *testing.T) *world { return &world{T: t, at: ledger.Entry{At: begin, Actor: "op-1"}} }

func (w *world) must(apply func(), err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
	apply()
}

func (w *world) add(fix string, keep ...string) *evaluation.Case {
	id := w.NextID()
	w.must(w.Add(w.at, evaluation.Added{Served: "v1", ID: id, Incident: "i-1", IncidentVersion: "v0", FixVersion: fix, Keep: keep, Runs: 20, Requests: 1}))
	return w.Get(id)
}

func allow(alone string) evaluation.Requested {
	return evaluation.Requested{For: correction.Duration(time.Hour), Allowance: &api.EvaluationAllowance{Except: []string{"c-1"}, Calls: 65, Dollars: 5, Until: begin.Add(time.Hour), Alone: alone}}
}

// run records a whole run of 30 calls.
func (w *world) run(c *evaluation.Case, b evaluation.Requested, setup api.EvaluationSetup, state string) {
	w.Helper()
	b.Ref = c.Ref()
	w.must(w.Request(w.at, b))
	w.must(w.Start(w.at, evaluation.Started{Ref: c.Ref(), Gateway: "gw-1", Setup: setup}))
	w.must(w.Finish(w.at, evaluation.Finished{Ref: c.Ref(), State: state, Calls: 30, Dollars: 1,
		Old: api.EvaluationCount{Runs: 20, Failed: 6}, Fix: api.EvaluationCount{Version: c.Candidate(setup.Version), Runs: 10}}))
}

func (w *world) gate(c *evaluation.Case, now api.EvaluationSetup, want, says string, lifts ...string) {
	w.Helper()
	if holds, why := c.Gate(now, lifts, 0); holds != want || !strings.Contains(why, says) {
		w.Errorf("the gate is %s (%s); want %s (%s)", holds, why, want, says)
	}
}

func TestAnUnchangedFailureRateRarelyPasses(t *testing.T) {
	if evaluation.Needed(6, 20) != 10 || evaluation.Needed(7, 20) != 9 {
		t.Error(evaluation.Needed(6, 20), evaluation.Needed(7, 20))
	}
	for n := 1; n <= 200; n++ {
		for k := 1; k <= n; k++ {
			if p := math.Pow(1-float64(k)/float64(n), float64(evaluation.Needed(k, n))); p >= 0.05 {
				t.Fatalf("%d of %d: %g", k, n, p)
			}
		}
	}
}

func TestAGateHoldsOnlyForWhatWasTested(t *testing.T) {
	w := newWorld(t)
	c := w.add("", "c-2")
	w.gate(c, v1, evaluation.Unknown, "has not run")
	w.run(c, allow(""), v1, evaluation.Passed)
	w.gate(c, v1, evaluation.Yes, "6 of 20", "c-1")
	w.gate(c, v1, evaluation.Unknown, "c-2 as part of the fix", "c-1", "c-2")
	w.gate(c, v2, evaluation.Unknown, "version changed from v1 to v2")
	w.gate(c, api.EvaluationSetup{Version: "v1"}, evaluation.Yes, "6 of 20") // The old version was removed.
	w.gate(c, api.EvaluationSetup{Version: "v1", OldServed: true, Filters: "c-3"}, evaluation.Unknown, "filters changed")
	w.gate(c, api.EvaluationSetup{Version: "v1", OldServed: true, Fallback: "small"}, evaluation.Unknown, "fallback model changed")

	staged := w.add("v2")
	w.run(staged, allow(""), v1, evaluation.Passed)
	w.gate(staged, v1, evaluation.Unknown, "passed on version v2, but callers get v1")
}

func TestAFailureOutlastsLuckyRuns(t *testing.T) {
	w := newWorld(t)
	c := w.add("")
	w.run(c, allow(""), v1, evaluation.Failed)
	for range keptResults + 1 {
		w.run(c, allow(""), v1, evaluation.Passed)
	}
	w.gate(c, v1, evaluation.No, "")
	w.run(c, allow(""), v2, evaluation.Passed)
	w.gate(c, v2, evaluation.Yes, "")
	if _, err := w.Add(w.at, evaluation.Added{Replaces: c.ID, ID: w.NextID(), Runs: 1, Requests: 1}); err == nil || len(c.Results) != keptResults {
		t.Error("a decided case was replaced, or results pile up:", len(c.Results))
	}
}

func TestRerunsStayWithinTheBoundsAndRenewNoException(t *testing.T) {
	w := newWorld(t)
	c := w.add("")
	if c.Rerun(v2, 0, begin) != nil {
		t.Fatal("a case that no operator has run is due")
	}
	w.run(c, allow(""), v1, evaluation.Passed)
	b := c.Rerun(v2, 0, begin)
	if c.Rerun(v1, 0, begin) != nil || b == nil || b.Allowance != nil {
		t.Fatalf("%+v", b)
	}
	w.run(c, *b, v2, evaluation.Passed)
	if b := c.Rerun(v3, 0, begin); b != nil {
		t.Fatalf("with 5 calls left: %+v", b)
	}
	later := begin.Add(time.Hour)
	if b = c.Rerun(v3, 0, later); b == nil || b.Allowance.Except != nil || b.Allowance.Calls != 65 || b.Allowance.Dollars != 5 || !b.Allowance.Until.Equal(later.Add(time.Hour)) {
		t.Fatalf("after the hour: %+v", b)
	}
	w.must(w.Stop(w.at, evaluation.Stopped{Ref: c.Ref()}))
	if c.Rerun(v3, 0, later) != nil {
		t.Error("a stopped case is due")
	}
}

func TestCasesShareWhatACommanderAllowsAlone(t *testing.T) {
	w := newWorld(t)
	a, b := w.add(""), w.add("")
	w.run(a, allow("i-1"), v1, evaluation.Passed)
	w.must(w.Stop(w.at, evaluation.Stopped{Ref: a.Ref()}))
	w.run(b, allow("i-1"), v1, evaluation.Passed)
	if u := b.Allowance(); u.UsedCalls != 60 || evaluation.Left(w.Alone("i-1"), b.LeastCalls(b.Standard(0, 0)), begin) {
		t.Errorf("%+v", u)
	}
}
