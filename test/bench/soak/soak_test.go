//go:build slow

package soak

import (
	"bytes"
	"context"
	"encoding/xml"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"
	"time"
)

// An hour has a sample every ten seconds, and its warm-up ends at the sample warm.
const hour, warm = 361, int(DefaultWarmUp / samplePace)

// overHour returns a series whose value at each minute is given by at.
func overHour(at func(minute float64) float64) []float64 {
	values := make([]float64, hour)
	for i := range values {
		values[i] = at(float64(i) / 6)
	}
	return values
}

func when(is bool, value float64) float64 {
	if is {
		return value
	}
	return 0
}

func TestLeaksFailAndNoiseDoesNot(t *testing.T) {
	const mb, state = 1e6, 300
	random := rand.New(rand.NewPCG(1, 2))
	entriesAt := func(m float64) float64 { return 400 * m }
	for name, c := range map[string]struct {
		process, measure string
		usersAMinute     float64 // 0: the tables are full within the warm-up
		at               func(m float64) float64
		holds            bool
	}{
		"noise":                           {"gw-1", heap, 0, func(float64) float64 { return 60*mb + 4*mb*random.Float64() }, true},
		"growth in the warm-up":           {"gw-1", heap, 0, func(m float64) float64 { return 6 * mb * min(m, 10) }, true},
		"a cache that is emptied":         {"gw-1", heap, 0, func(m float64) float64 { return 60*mb + 5*mb*float64(int(m)%4) }, true},
		"a stall at the end":              {"gw-1", heap, 0, func(m float64) float64 { return 60*mb + when(m > 55, 90*mb) }, true},
		"8 bytes for each call":           {"gw-1", heap, 0, func(m float64) float64 { return 60*mb + 8*15_000*m }, false},
		"a leak below noise":              {"gw-1", heap, 0, func(m float64) float64 { return 60*mb + 4*mb*random.Float64() + 0.15*mb*m }, false},
		"a leak that begins late":         {"gw-1", heap, 0, func(m float64) float64 { return 60*mb + mb*max(m-45, 0) }, false},
		"tables that fill slowly":         {"gw-1", heap, 4000, func(m float64) float64 { return 30*mb + heapOfUser*min(4000*m, mostUsers) }, true},
		"a map that doubles":              {"gw-1", heap, 4000, func(m float64) float64 { return 30*mb + heapOfUser*min(4000*m, mostUsers) + when(m > 30, 4*mb) }, true},
		"tables without a bound":          {"gw-1", heap, 4000, func(m float64) float64 { return 30*mb + heapOfUser*4000*m }, false},
		"the state of the ledger":         {"control", heap, 0, func(m float64) float64 { return 20*mb + (state+heapOfRecent)*entriesAt(m) }, true},
		"more than a restart computes":    {"control", heap, 0, func(m float64) float64 { return 20*mb + (state+heapOfRecent+150)*entriesAt(m) }, false},
		"resident memory of that state":   {"control", resident, 0, func(m float64) float64 { return 90*mb + 2*state*entriesAt(m) }, true},
		"memory outside of the heap":      {"gw-1", resident, 0, func(m float64) float64 { return 150*mb + mb*m }, false},
		"goroutines that come and go":     {"control", goroutines, 0, func(float64) float64 { return float64(130 + random.IntN(40)) }, true},
		"a goroutine each two minutes":    {"control", goroutines, 0, func(m float64) float64 { return 130 + m/2 }, false},
		"a descriptor each minute":        {"gw-1", descriptors, 0, func(m float64) float64 { return 30 + m }, false},
		"entries of the same size":        {"control", ledgerFile, 0, func(m float64) float64 { return 45_000 + 600*entriesAt(m) }, true},
		"entries that get larger":         {"control", ledgerFile, 0, func(m float64) float64 { return (600 + 4*m) * entriesAt(m) }, false},
		"a log that is never written out": {"control", ledgerLog, 0, func(m float64) float64 { return mb * m }, false},
		"callers up to their limit":       {"control", callerFiles, 0, func(m float64) float64 { return callerBytes * min(15_000*m, mostCallers) }, true},
		"callers without a limit":         {"control", callerFiles, 0, func(m float64) float64 { return callerBytes * 15_000 * m }, false},
		"baselines at the full hour":      {"gw-1", baselineFile, 0, func(m float64) float64 { return when(m > 30, mostUsers*baselineBytes) }, true},
		"signals that are folded":         {"control", signalLog, 0, func(m float64) float64 { return 8*mb*min(m, 20) + 0.5*mb*m }, true},
		"signals that are never folded":   {"control", signalLog, 0, func(m float64) float64 { return 8 * mb * m }, false},
		"files that are never removed":    {"gw-1", otherFiles, 0, func(m float64) float64 { return 3*mb + 50_000*m }, false},
	} {
		if c.usersAMinute == 0 {
			c.usersAMinute = 15_000
		}
		values := overHour(c.at)
		s := &samples{of: map[string][]float64{
			named(c.process, c.measure): values, entries: overHour(entriesAt), users: overHour(func(m float64) float64 { return c.usersAMinute * m }),
			calls: overHour(func(m float64) float64 { return 36_000 * m }),
		}}
		rule := s.ruleFor(c.process, c.measure, warm, state)
		if f := rule.judge(values, warm); f.holds != c.holds {
			t.Errorf("%s: %+v", name, f)
		}
	}
}

func TestACacheThatGrowsInStepsIsNoLeakWhereverTheWarmUpEnds(t *testing.T) {
	s := &samples{of: map[string][]float64{users: overHour(func(float64) float64 { return mostUsers })}}
	values := overHour(func(m float64) float64 { return 60e6 + 5e6*float64(int(m)%4) })
	for from := warm / 2; from <= warm; from++ {
		rule := s.ruleFor("gw-1", heap, from, 0)
		if f := rule.judge(values, from); !f.holds {
			t.Errorf("The warm-up ends at sample %d, and the cache counts as a leak: %+v", from, f)
		}
	}
}

func TestALargeHeapAfterARestartExcusesNoLeak(t *testing.T) {
	const state = 5 * mostState
	entriesAt := func(m float64) float64 { return 400 * m }
	s := &samples{of: map[string][]float64{entries: overHour(entriesAt)}}
	rule := s.ruleFor("control", heap, warm, state)
	if f := rule.judge(overHour(func(m float64) float64 { return 20e6 + state*entriesAt(m) }), warm); f.holds {
		t.Errorf("%+v", f)
	}
}

func TestALoadHasToHappen(t *testing.T) {
	refused := errors.New("refused")
	for name, c := range map[string]struct {
		done     int
		failures []error
		judged   []float64
		passes   bool
	}{
		"all is well":          {60, nil, []float64{10, 20, 30, 40, 50, 60}, true},
		"a slow machine":       {9, []error{context.DeadlineExceeded}, []float64{4, 5, 5, 6, 8, 9}, true},
		"a short run":          {1, nil, nil, true},
		"nothing":              {0, nil, nil, false},
		"only failures":        {0, []error{refused}, nil, false},
		"many failures":        {9, []error{refused, refused}, nil, false},
		"it ceased":            {40, nil, []float64{10, 20, 30, 40, 40, 40}, false},
		"one call got through": {1000, []error{refused, errors.Join(errGotThrough)}, nil, false},
	} {
		l := &load{done: c.done}
		for _, err := range c.failures {
			l.count(err)
		}
		if err := l.verdict(c.judged); (err == nil) != c.passes {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestGrowthIsJudgedOnlyAtTheFullRequestRate(t *testing.T) {
	for _, test := range []struct {
		name            string
		stretch         int
		roundsPerSecond float64
		isJudged        bool
	}{
		{"an idle machine", 1, 10, true},
		{"a short stall", 1, 9.6, true},
		{"a busy machine", 1, 9, false},
		{"a slow machine in a stretched run", 2, 5, true},
		{"a machine that is too slow even for that", 2, 4.5, false},
	} {
		r := &run{o: &Options{For: time.Hour, Stretch: test.stretch}, from: warm}
		r.samples.of = map[string][]float64{seconds: make([]float64, hour)}
		r.loads = r.fleet.loads()
		ordinaryRequests := r.loads[0]
		ordinaryRequests.done = int(test.roundsPerSecond * time.Hour.Seconds())
		if err := r.checkGrowthCanBeJudged(); (err == nil) != test.isJudged {
			t.Errorf("%s: the error is %v, want judged=%t", test.name, err, test.isJudged)
		}
	}
}

func TestAStreamHasToBeCutByItsStop(t *testing.T) {
	late := func(events int) io.Reader {
		return io.MultiReader(strings.NewReader(strings.Repeat("data: {}\n\n", events)), iotest.ErrReader(context.DeadlineExceeded))
	}
	if err := cut(strings.NewReader(`data: {"error":"c-7"}`), "c-7"); err != nil {
		t.Error(err)
	}
	if err := cut(late(200), "c-7"); !errors.Is(err, errGotThrough) {
		t.Errorf("a stream that goes on: %v", err)
	}
	for _, r := range []io.Reader{late(3), strings.NewReader("data: [DONE]")} {
		if err := cut(r, "c-7"); err == nil || errors.Is(err, errGotThrough) {
			t.Errorf("a stream that stalls or just ends: %v", err)
		}
	}
}

func TestDefectsAreFoundInLogs(t *testing.T) {
	for line, want := range map[string]bool{
		`{"level":"INFO","msg":"order in force"}`:                   false,
		`{"level":"ERROR","doing":"a call","panic":"nil map"}`:      true,
		`{"msg":"http: panic serving 127.0.0.1:1: index too high"}`: true,
		`{"msg":"ALARM: the audit log's history has changed"}`:      true,
		"fatal error: concurrent map writes":                        true,
	} {
		p := &process{log: filepath.Join(t.TempDir(), "log")}
		if err := os.WriteFile(p.log, []byte("started\n"+line+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := p.checkLog(); (err != nil) != want {
			t.Errorf("%s: %v", line, err)
		}
	}
}

func TestTheChartHasALineForEachSeries(t *testing.T) {
	rising := overHour(func(m float64) float64 { return 60 * m })
	s := &samples{of: map[string][]float64{
		seconds: rising, entries: rising, calls: rising,
		named("control", ledgerFile): rising, named("gw-1", heap): rising, named("gw-2", baselineFile): make([]float64, hour),
	}}
	svg := chart(s, 600)
	if err := xml.Unmarshal(svg, new(struct{})); err != nil {
		t.Fatal(err)
	}
	if n := bytes.Count(svg, []byte("<polyline")); n != 3 || bytes.Contains(svg, []byte("NaN")) || bytes.Contains(svg, []byte("Inf")) {
		t.Errorf("%d lines in\n%s", n, svg)
	}
}
