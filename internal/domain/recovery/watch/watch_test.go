package watch

import (
	"encoding/json/v2"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/correction"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery"
	"andon/order"
	"andon/recovery/stage"
)

// world is a ledger with one restoration, its watch, and two gateways, on a clock of its own.
type world struct {
	*testing.T
	Input
	book    recovery.Book
	watch   *Watch
	passes  func([]stage.Reading) stage.Truth
	entries []entry
	found   *Finding

	counts   map[[3]string]*order.Stage // by gateway, boot and stage
	calls    order.StageCounts          // that each gateway adds in each tick
	silent   map[string]bool
	tamper   func(*Gateway) // changes a report on its way
	restarts bool           // the control plane restarts after each entry
}

type entry struct {
	incident.Meta
	kind string
	body []byte
}

const threeStages = `{"unwatched": "1m", "steps": [{"share": 0.1, "soak": "10s", "samples": 100, "pass": %q, "breach": %q}, {"share": 0.5}, {"share": 1}]}`

func begin(t *testing.T, pass, breach string) *world {
	return beginWith(t, fmt.Sprintf(threeStages, pass, breach))
}

// beginWith returns a world whose first stage has just opened.
func beginWith(t *testing.T, stages string) *world {
	var s stage.Stages
	if err := json.Unmarshal([]byte(stages), &s); err != nil || s.Validate(nil) != nil {
		t.Fatal(err, s.Validate(nil))
	}
	s = s.Filled()
	w := &world{T: t, passes: stage.All, counts: map[[3]string]*order.Stage{}, silent: map[string]bool{}, calls: order.StageCounts{Served: 10, Checked: 10},
		Now: time.Unix(1_800_000_000, 0), Versions: "large-2", Gateways: []Gateway{{Name: "gw-1", Boot: "a"}, {Name: "gw-2", Boot: "a"}},
		Facts: stage.Facts{stage.Probes: {Value: true}, stage.Key(stage.Eval, "faces"): {Value: true}, stage.Key(stage.Signals, "report.customer"): {Value: int64(0)}}}
	w.write(&recovery.Event{Type: recovery.TypeRequested, ID: "rs-1", Corrections: []string{"c-1"}, Stages: &s, Seed: "seed"})
	w.agree()
	w.tick(time.Second)
	w.is(recovery.Running, 1)
	return w
}

func (w *world) record() *recovery.Record { return w.book.Get("rs-1") }

func (w *world) agree() {
	e := w.record().Event(recovery.TypeAgreed, "", "")
	e.Stages = &w.record().Stages
	w.write(e)
}

func fold(b *recovery.Book, x entry) error {
	e, err := recovery.Read(x.kind, x.body)
	if err != nil {
		return err
	}
	_, apply, err := b.Fold(x.Meta, e)
	if err == nil {
		apply()
	}
	return err
}

func (w *world) try(e *recovery.Event) error {
	body, err := json.Marshal(e)
	x := entry{incident.Meta{Seq: uint64(len(w.entries)), At: w.Now}, e.Type, body}
	if err == nil {
		err = fold(&w.book, x)
	}
	if err == nil {
		w.entries = append(w.entries, x)
	}
	return err
}

func (w *world) write(events ...*recovery.Event) {
	w.Helper()
	for _, e := range events {
		if err := w.try(e); err != nil {
			w.Fatal(err)
		}
	}
	if w.restarts && len(events) > 0 {
		w.restart()
	}
}

// restart reads the ledger again, and forgets everything else.
func (w *world) restart() {
	was := w.record()
	w.book, w.watch = recovery.Book{}, nil
	for _, x := range w.entries {
		if err := fold(&w.book, x); err != nil {
			w.Fatal(err)
		}
	}
	if !reflect.DeepEqual(was, w.record()) {
		w.Fatalf("a replay gives %+v\ninstead of %+v", w.record(), was)
	}
	for i := range w.Gateways {
		w.Gateways[i].Seen, w.Gateways[i].Stages = time.Time{}, nil
	}
}

// tick lets time pass and the gateways report, and writes what is due.
func (w *world) tick(d time.Duration) {
	w.Helper()
	w.Now = w.Now.Add(d)
	r := w.record()
	for i := range w.Gateways {
		if g := &w.Gateways[i]; !w.silent[g.Name] {
			n := w.report(g)
			n.Add(&w.calls)
			n.Closed = n.Closed || w.watch != nil && w.watch.count == r.Count.Name && w.watch.Closing()
			if g.Seen, g.Stages = w.Now, (map[string]order.Stage{r.Count.Name: *n}); w.tamper != nil {
				w.tamper(g)
			}
		}
	}
	if w.watch == nil {
		w.watch = New()
	}
	if w.watch.passes = w.passes; r.Live() {
		w.found = w.watch.Look(r, &w.Input)
		w.write(w.watch.Due(r, &w.Input, w.found)...)
	}
}

// report returns a gateway's own counts of the widest open stage.
func (w *world) report(g *Gateway) *order.Stage {
	key := [3]string{g.Name, g.Boot, w.record().Count.Name}
	if w.counts[key] == nil {
		w.counts[key] = &order.Stage{}
	}
	return w.counts[key]
}

func (w *world) seconds(n int) {
	w.Helper()
	for range n {
		w.tick(time.Second)
	}
}

func (w *world) is(state string, step int, cause ...string) {
	w.Helper()
	if r := w.record(); r.State != state || r.Step() != step || r.Cause != strings.Join(cause, "") || r.State != recovery.Done && len(r.Clauses("c-1")) != step {
		w.Fatalf("%s at stage %d (%s: %s), want %s at stage %d %v; gates: %+v", r.State, r.Step(), r.Cause, r.Why, state, step, cause, w.found)
	}
}

const (
	goodPass   = "probes && eval['faces'] && finds == 0 && error_rate < 0.05 && signals['report.customer'] == 0"
	goodBreach = "finds >= 5 || error_rate > 0.2"
)

func TestStagesOpenByThemselves(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		w := begin(t, goodPass, goodBreach)
		w.restarts = restarts
		for step := 1; step <= 3; step++ {
			w.seconds(10)
			w.is(recovery.Running, step)
			clauses := w.record().Clauses("c-1")
			if last := clauses[step-1]; last.Proven || last.Seed != clauses[0].Seed || step > 1 && !clauses[step-2].Proven || (&correction.Correction{Returned: clauses}).CheckReturned() != nil {
				t.Errorf("stage %d: %+v", step, clauses)
			}
			w.seconds(1)
		}
		w.is(recovery.Done, 3)
	}
}

// badData are faults of data, none of which may let a stage pass.
var badData = map[string]func(*world){
	"a gateway is silent": func(w *world) {
		soaked(w)
		w.Now, w.silent["gw-2"] = w.Now.Add(Late), true
	},
	"no calls":                      func(w *world) { w.calls = order.StageCounts{} },
	"only refused calls":            func(w *world) { w.calls = order.StageCounts{Refused: 100} },
	"a detector did not run":        func(w *world) { w.report(&w.Gateways[0]).Unchecked = 1 },
	"probes are older":              func(w *world) { w.Facts[stage.Probes] = stage.Fact{Why: "of an earlier order"} },
	"the case is of an old version": func(w *world) { w.Facts[stage.Key(stage.Eval, "faces")] = stage.Fact{Why: "of large-1"} },
	"a source of signals is silent": func(w *world) { delete(w.Facts, stage.Key(stage.Signals, "report.customer")) },
	"reports are late": func(w *world) {
		soaked(w)
		w.tamper = func(g *Gateway) { g.Seen = g.Seen.Add(-time.Minute) }
	},
	"reports are doubled and out of order": func(w *world) { // 45 calls at each gateway, again and again
		w.calls = order.StageCounts{}
		w.tamper = func(g *Gateway) {
			g.Stages[w.record().Count.Name] = order.Stage{Served: 45 - 20*(w.Now.Unix()%3)}
		}
	},
	"an ended process reports again": func(w *world) {
		w.calls = order.StageCounts{}
		w.tamper = func(g *Gateway) {
			if g.Name == "gw-1" {
				g.Boot = map[bool]string{true: "a", false: "b"}[w.Now.Unix()%5 == 2]
				g.Stages[w.record().Count.Name] = order.Stage{Served: 45}
			}
		}
		w.seconds(6)
		w.resume(1)
	},
	"reports are of another count": func(w *world) {
		soaked(w)
		w.tamper = func(g *Gateway) {
			g.Stages = map[string]order.Stage{"rs-1.1.0": {StageCounts: order.StageCounts{Served: 1e6}}}
		}
	},
	"calls are of another version": func(w *world) {
		soaked(w)
		w.Versions, w.calls = "large-3", order.StageCounts{}
	},
	"a gateway refuses the order": func(w *world) {
		soaked(w)
		w.Gateways[1].Trouble = "has refused an order"
	},
	"a gateway has not opened the stage": func(w *world) {
		soaked(w)
		w.report(&w.Gateways[1]).Waiting = new(true)
	},
	"no gateway is left": func(w *world) {
		soaked(w)
		w.Gateways = nil
	},
}

// soaked lets the first stage get all that it needs, while it is paused.
func soaked(w *world) {
	w.write(w.record().Event(recovery.TypePaused, recovery.ByOperator, ""))
	w.seconds(12)
	w.write(w.record().Event(recovery.TypeResumed, "", ""))
}

// passedOnBadData returns the faults under which an evaluator lets the first stage pass.
func passedOnBadData(t *testing.T, passes func([]stage.Reading) stage.Truth) (names []string) {
	for name, fault := range badData {
		w := begin(t, goodPass, goodBreach)
		w.passes = passes
		fault(w)
		if w.seconds(100); w.record().Last(recovery.TypePassed) != nil {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

func TestBadDataNeverOpensAStage(t *testing.T) {
	if names := passedOnBadData(t, New().passes); names != nil {
		t.Errorf("a stage has passed although %q", names)
	}
}

func TestAnEvaluatorThatTakesUnknownForTrueFailsEveryCase(t *testing.T) {
	credulous := func(gates []stage.Reading) stage.Truth { return stage.TruthOf(stage.All(gates) != stage.No) }
	if names := passedOnBadData(t, credulous); len(names) != len(badData) {
		t.Errorf("of %d cases, only these notice it: %q", len(badData), names)
	}
}

func TestABreachGoesBackToTheLastProvenStage(t *testing.T) {
	for name, before := range map[string]func(*world){
		"running":             func(*world) {},
		"paused":              func(w *world) { w.write(w.record().Event(recovery.TypePaused, recovery.ByOperator, "")) },
		"a gateway is silent": func(w *world) { w.silent["gw-2"] = true; w.seconds(15) },
		"an operator has to decide": func(w *world) {
			w.report(&w.Gateways[0]).Finds = 1
			w.seconds(31)
			w.is(recovery.Paused, 3, recovery.Failing)
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := begin(t, goodPass, goodBreach)
			w.seconds(22)
			before(w)
			w.report(&w.Gateways[0]).Finds = 5
			w.seconds(1)
			w.is(recovery.Tightened, 2, recovery.ByBreach)
			if r := w.record(); !strings.HasPrefix(r.Why, "filter or judge matches reach 5 (measured: ") || !r.Alerted {
				t.Errorf("%q, alerted: %v", r.Why, r.Alerted)
			}
			w.seconds(100) // the same finds do not count again, and nothing opens by itself
			w.is(recovery.Tightened, 2, recovery.ByBreach)
			w.report(&w.Gateways[0]).Finds = 5 // in the proven stage
			w.seconds(1)
			w.is(recovery.Tightened, 0, recovery.ByBreach)
			clear(w.silent)
			w.agree()
			w.seconds(34)
			w.is(recovery.Done, 3)
		})
	}
	w := begin(t, goodPass, goodBreach)
	w.seconds(22)
	w.Sev1, w.calls.Errors = true, 100
	w.seconds(1)
	w.is(recovery.Tightened, 0, recovery.ByBreach)
}

func TestWithoutDataTheUnprovenStageCloses(t *testing.T) {
	w := begin(t, goodPass, goodBreach)
	w.seconds(12)
	w.silent["gw-2"] = true
	w.seconds(13)
	w.is(recovery.Paused, 2, recovery.NoData)
	w.seconds(52)
	w.is(recovery.Paused, 1, recovery.CountsMissing)
	clear(w.silent)
	w.seconds(100)
	w.resume(1)
	w.seconds(1)
	w.is(recovery.Running, 2)

	was := w.record().Count.Name
	w.report(&w.Gateways[0]).Closed = true // it was without the control plane
	w.seconds(3)
	if w.is(recovery.Running, 2); w.record().Count.Name == was || w.record().Alerted {
		t.Errorf("it did not open again with a new count: %+v", w.record())
	}

	w.write(w.record().Event(recovery.TypePaused, recovery.ByOperator, ""))
	w.report(&w.Gateways[0]).Closed = true
	w.seconds(100)
	w.is(recovery.Paused, 1, recovery.ByOperator)
}

func TestDetectorsThatDoNotRunTighten(t *testing.T) {
	w := begin(t, "probes", goodBreach)
	w.calls = order.StageCounts{Served: 10, Unchecked: 10}
	w.seconds(200)
	w.is(recovery.Tightened, 0, recovery.NoData)
}

func TestAfterThreeSoakTimesAnOperatorIsAsked(t *testing.T) {
	w := begin(t, goodPass, goodBreach)
	w.calls = order.StageCounts{}
	w.seconds(31)
	w.is(recovery.Paused, 1, recovery.Inconclusive)
	w.calls.Served = 100 // the missing calls come
	w.seconds(1)
	w.is(recovery.Running, 2)

	w.calls.Errors = 10
	w.seconds(31)
	w.is(recovery.Paused, 2, recovery.Failing)
	w.calls.Errors = 0 // good calls dilute the bad ones
	w.seconds(100)
	w.is(recovery.Paused, 2, recovery.Failing)
	w.write(w.record().Event(recovery.TypeResumed, "", ""))
	w.seconds(1)
	w.is(recovery.Running, 3)
}

func TestANewCorrectionStartsTheCountAgain(t *testing.T) {
	w := begin(t, goodPass, goodBreach)
	w.seconds(10)
	w.Newer = "c-2"
	w.seconds(1)
	w.Newer = ""
	w.seconds(10)
	w.is(recovery.Running, 1)
	w.seconds(1)
	w.is(recovery.Running, 2)
}

func TestWhatAStageWaitsFor(t *testing.T) {
	for want, fault := range map[string]func(*world){
		"restoration rs-2 is still testing a stage": func(w *world) { w.Other = "rs-2" },
		"gateway gw-2 has not reported":             func(w *world) { w.restart(); w.silent["gw-2"] = true },
		"eval faces has not":                        func(w *world) { w.Facts[stage.Key(stage.Eval, "faces")] = stage.Fact{Value: false} },
	} {
		w := begin(t, goodPass, goodBreach)
		w.write(w.record().Tightening(0, recovery.ByOperator, ""))
		w.agree()
		fault(w)
		w.seconds(5)
		if w.is(recovery.Waiting, 0); len(w.found.Waits) != 1 || !strings.HasPrefix(w.found.Waits[0], want) {
			t.Errorf("%q, want %q", w.found.Waits, want)
		}
	}
}

func TestDaysOfSoakAreWatchedTimeOnly(t *testing.T) {
	w := beginWith(t, `{"steps": [{"share": 1, "soak": "2d", "pass": "true", "breach": "false"}]}`)
	hours := func(n int) {
		for range time.Duration(n) * time.Hour / MaxGap {
			w.tick(MaxGap)
		}
	}
	hours(25)
	w.tick(48 * time.Hour) // the clock leaps
	w.tick(-time.Hour)
	w.restart() // loses at most a tenth of the soak time
	hours(23)
	w.is(recovery.Running, 1)
	hours(2)
	if w.is(recovery.Done, 1); len(w.entries) > 15 {
		t.Errorf("%d entries", len(w.entries))
	}
}

func TestCountsOfEndedProcessesSurviveARestart(t *testing.T) {
	w := begin(t, goodPass, goodBreach)
	w.report(&w.Gateways[0]).Finds = 3
	w.seconds(1)
	w.Gateways[0].Boot = "b"
	w.seconds(1)
	w.restart()
	w.report(&w.Gateways[0]).Finds = 1
	if w.seconds(1); w.found.Counts.Finds != 4 || w.found.Counts.Served != 60 {
		t.Errorf("%+v", w.found.Counts)
	}
}

func TestRandomStories(t *testing.T) {
	for seed := range uint64(60) {
		random, w := rand.New(rand.NewPCG(seed, 0)), begin(t, "finds == 0", "finds >= 5")
		w.restarts = seed%2 == 0
		for n := random.IntN(60); n > 0 && w.record().Live(); n-- {
			was, operator := w.record(), false
			switch random.IntN(14) {
			case 0:
				operator = w.try(was.Event(recovery.TypePaused, recovery.ByOperator, "")) == nil
			case 1:
				operator = w.try(was.Event(recovery.TypeResumed, "", "")) == nil
			case 2:
				w.agree()
				operator = true
			case 3:
				w.report(&w.Gateways[0]).Finds += 3
			case 4:
				w.silent["gw-2"] = !w.silent["gw-2"]
			case 5:
				w.Gateways[0].Boot += "x"
			}
			w.seconds(random.IntN(8))
			r := w.record()
			if r.Step() > was.Step() && !operator && (!was.Agreed || was.Held()) {
				t.Fatalf("seed %d: stage %d has opened from %s (%s)", seed, r.Step(), was.State, was.Cause)
			}
			for i, old := range was.Clauses("c-1")[:min(was.Step(), r.Step())] { // the same callers
				if now := r.Clauses("c-1")[i]; now.Seed != old.Seed || now.Share != old.Share || now.By != old.By {
					t.Fatalf("seed %d: clause %+v has become %+v", seed, old, now)
				}
			}
		}
		if r := w.record(); r.Live() { // from every state, one entry closes all
			for _, e := range []*recovery.Event{r.Tightening(0, recovery.ByOperator, ""), r.Event(recovery.TypeAborted, recovery.ByOperator, "")} {
				if next, err := r.After(incident.Meta{}, e); err != nil || next.Clauses("c-1") != nil {
					t.Fatalf("seed %d: %s in %s: %v", seed, e.Type, r.State, err)
				}
			}
		}
	}
}
