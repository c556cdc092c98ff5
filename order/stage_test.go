package order

import (
	"fmt"
	"reflect"
	"testing"
	"time"

	"andon/correction"
)

func TestLatencyIsRoundedUpByAtMostNinePercent(t *testing.T) {
	if _, ok := (Latency{}).Quantile(0.95); ok {
		t.Error("no calls have a quantile")
	}
	for scale := time.Millisecond; scale < 10*time.Second; scale *= 3 {
		var l Latency
		for n := range 100 {
			l.Count(time.Duration(n+1) * scale)
		}
		want := float64(95 * scale / time.Millisecond)
		if got, _ := l.Quantile(0.95); got < want || got > 1.091*want {
			t.Errorf("p95 is %v ms, not %v", got, want)
		}
	}
	if LatencyBucket(-1) != 0 || LatencyBucket(1<<63-1) != LatencyBuckets-1 {
		t.Error("a duration has no bucket")
	}
}

func TestReportsThatAreRepeatedLateOrAbsurdLowerNoCount(t *testing.T) {
	early, late := StageCounts{Served: 1, Latency: Latency{1}}, StageCounts{Served: 3, Errors: 1, Latency: Latency{1, 2}}
	var c StageCounts
	for _, report := range []StageCounts{early, late, late, early, {Errors: -5}} {
		c.Update(&report)
	}
	if !reflect.DeepEqual(c, late) {
		t.Errorf("%+v", c)
	}
	if c.Add(&StageCounts{Errors: 1<<63 - 1, Latency: make(Latency, 1000)}); c.Errors < 1 || len(c.Latency) > LatencyBuckets {
		t.Errorf("%d errors, %d buckets", c.Errors, len(c.Latency))
	}
}

// A restored backup must not open a stage again, and no control plane watches a stage that it has lost.
func TestARestoredBackupOpensNoStage(t *testing.T) {
	proven := correction.Clause{Stage: "1", Scope: correction.Scope{Orgs: []string{"acme"}}, Proven: true}
	unproven := correction.Clause{Stage: "2", Scope: correction.Scope{All: true}}
	with := func(clauses ...correction.Clause) *State {
		c := stop("c-1")
		c.Returned = clauses
		return &State{Corrections: []*correction.Correction{new(c.Ordered())}}
	}
	for name, c := range map[string]struct{ held, restored, kept *State }{
		"it was restricted again since": {with(proven), with(proven, unproven), with(proven)},
		"it is older than the stages":   {with(proven, unproven), with(), &State{}},
		"it lacks the correction":       {with(proven, unproven), &State{}, with(proven)},
	} {
		if got := Forgotten(c.held, c.restored, Since{}).Corrections; !reflect.DeepEqual(got, c.kept.Corrections) {
			t.Errorf("%s: the gateway keeps %+v", name, got)
		}
	}
}

func TestLatency_Quantile(t *testing.T) {
	t.Parallel()
	var l Latency
	l.Count(0)
	expectEqual(t, "buckets", l, Latency{1})

	l = nil
	l.Count(16 * time.Millisecond)
	l.Count(256 * time.Millisecond)
	for part, want := range map[float64]float64{0: 16, 0.5: 16, 0.51: 256, 1: 256} {
		got, _ := l.Quantile(part)
		expectEqual(t, fmt.Sprint(part), got, want)
	}
}

func TestStageCounts_ErrorRate(t *testing.T) {
	t.Parallel()
	if _, known := (&StageCounts{Refused: 3}).ErrorRate(); known {
		t.Error("there is a rate although no call reached the provider")
	}
	rate, known := (&StageCounts{Served: 3, Errors: 1, Refused: 9}).ErrorRate()
	if rate != 0.25 || !known {
		t.Errorf("got %v, %t", rate, known)
	}
}
