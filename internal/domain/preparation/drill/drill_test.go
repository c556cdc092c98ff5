package drill_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/preparation/drill"
	"andon/ledger"
	"andon/order"
	"andon/plan"
)

var start = ledger.Entry{At: time.Date(2027, 3, 9, 10, 0, 0, 0, time.UTC), Actor: "op-1"}

// applier returns a function that applies the result of a fold.
func applier(t *testing.T) func(func(), error) {
	return func(apply func(), err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		apply()
	}
}

func ordered(id, kind string) drill.Ordered {
	c := drill.Correction(kind, id, start.At)
	c.ID = id
	return drill.Ordered{ID: "dr-1", Correction: c}
}

func TestAnOrderThatCouldReachOthersIsRefused(t *testing.T) {
	var k drill.Book
	applier(t)(k.Start(start, drill.Started{ID: "dr-1", What: plan.DrillHalt}))
	for name, change := range map[string]func(*correction.Correction){
		"another org":     func(c *correction.Correction) { c.Scope.Orgs = append(c.Scope.Orgs, "acme") },
		"no org":          func(c *correction.Correction) { c.Scope.Orgs = nil },
		"unknown orgs":    func(c *correction.Correction) { c.Scope.Unknown = "include" },
		"allow only":      func(c *correction.Correction) { c.Params.Mode = "allow_only" },
		"linked accounts": func(c *correction.Correction) { c.Links = []string{"org=acme"} },
		"no end":          func(c *correction.Correction) { c.ExpiresAt = time.Time{} },
		"a real id":       func(c *correction.Correction) { c.ID = "c-1" },
	} {
		b := ordered("dr-1-1", drill.Block)
		change(&b.Correction)
		if _, err := k.Order(b, &order.Order{}); !errors.Is(err, api.ErrInconsistent) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestADrillLeavesNothingInForce(t *testing.T) {
	var k drill.Book
	do := applier(t)
	do(k.Start(start, drill.Started{ID: "dr-1", What: plan.DrillHalt, Emergency: "e-1"}))
	adopted := map[string]bool{}
	var first, second, other, last order.Order
	do(k.Order(ordered("dr-1-1", drill.Block), &first))
	do(k.Order(ordered("dr-1-2", drill.Stop), &second))
	do(k.Start(start, drill.Started{ID: "dr-2", What: plan.DrillBackup}))
	do(k.Finish(start, drill.Finished{ID: "dr-2", State: drill.Passed}, &other, nil))
	if !k.Sends("e-1") || !other.Empty() || first.Drop != nil || !slices.Equal(second.Drop, []string{"dr-1-1"}) {
		t.Errorf("%+v, %+v, %+v", first, second, other)
	}
	do(k.Finish(start, drill.Finished{ID: "dr-1", State: drill.Aborted}, &last, adopted))
	if k.InForce != nil || !adopted["e-1"] || !slices.Equal(last.Drop, []string{"dr-1-2"}) || !slices.Equal(last.Adopted, []string{"e-1"}) || len(k.Held()) != 1 {
		t.Errorf("%+v, held %+v", last, k.Held())
	}
}

func TestRowsAreComparedWithThePreviousResult(t *testing.T) {
	var k drill.Book
	do := applier(t)
	hold := func(state string, ms ...float64) *drill.Drill {
		id, g := k.NextID(), api.DrillGateway{Name: "gw-1", HaltMS: new(1.0)}
		for i := range ms {
			g.Rows = append(g.Rows, api.DrillRow{Wire: "w", Kind: drill.Kinds[i], HaltMS: &ms[i]})
		}
		do(k.Start(start, drill.Started{ID: id, What: plan.DrillHalt}))
		do(k.Finish(start, drill.Finished{ID: id, State: state, Gateways: []api.DrillGateway{g}}, &order.Order{}, nil))
		return k.Get(id)
	}
	hold(drill.Passed, 2, 100, 10)
	hold(drill.Aborted)
	d := hold(drill.Passed, 6, 115, 16, 50) // three times as slow but by 4 ms; by 15 ms but 15 %; both; new
	v := d.View(nil)
	var slower []bool
	for _, r := range v.Gateways[0].Rows {
		slower = append(slower, r.Slower)
	}
	if v.Previous != "dr-1" || *v.WorstMS != 115 || *v.PreviousWorst != 100 || !slices.Equal(slower, []bool{false, false, true, false}) {
		t.Errorf("%+v", v)
	}
	if report := k.Report(d.ID); !strings.Contains(report, "Slower than in dr-1: gw-1 w limit 16") || d.Result.Gateways[0].Rows[2].Slower {
		t.Error(report)
	}
}

func TestSlowerIsSaidOnceAndFitsTheTimesBesideIt(t *testing.T) {
	row := func(wire, kind string, ms, before float64) api.DrillRow {
		return api.DrillRow{Wire: wire, Kind: kind, HaltMS: &ms, PreviousMS: &before, Slower: drill.Slower(&ms, &before)}
	}
	g := api.DrillGateway{Name: "gw-1", Rows: []api.DrillRow{row("a", drill.Block, 40, 20), row("a", drill.Stop, 24, 15), row("b", drill.Block, 41, 19), row("b", drill.Stop, 22, 22)}}
	if got := drill.Notes(&g); !slices.Equal(got, []string{"gw-1 enforced the block more slowly than before on a, b (41 ms, up from 20 ms)", "gw-1 enforced the stop more slowly than before on a (24 ms, up from 15 ms)"}) {
		t.Errorf("%q", got)
	}
	if cells := drill.Lines(&g, []string{drill.Block, drill.Stop}, false)[0].Cells; !cells[0].Slower || cells[1].Slower { // 24 ms beside 22 ms
		t.Errorf("%+v", cells)
	}
}

func TestAnExerciseIsScored(t *testing.T) {
	s, err := drill.ParseScenario("example", []byte(drill.Example))
	if err != nil {
		t.Fatal(err)
	}
	scorer, err := s.Scorer()
	if err != nil {
		t.Fatal(err)
	}
	record := drill.Record{}
	if met := scorer.Met(&record); met != nil {
		t.Errorf("before anything was done: %v", met)
	}
	record.Incident.Lead = "ann"
	record.Corrections = []drill.RecordCorrection{{Scope: drill.RecordScope{Keys: []string{"k-1"}}}, {Scope: drill.RecordScope{All: true}}}
	if met := scorer.Met(&record); !slices.Equal(met, []int{0, 1, 4}) {
		t.Errorf("met %v", met)
	}
	var k drill.Book
	do := applier(t)
	do(k.Start(start, drill.Started{ID: "dr-1", What: plan.DrillTabletop, Scenario: s}))
	for item, after := range map[int]time.Duration{0: 6 * time.Minute, 1: 10 * time.Minute, 3: time.Minute, 4: time.Hour} { // the first is late
		do(k.Score(start, drill.Scored{ID: "dr-1", Item: item, AfterMS: drill.MS(after)}))
	}
	if _, err := k.Score(start, drill.Scored{ID: "dr-1", Item: 1}); err == nil {
		t.Error("a line counted twice")
	}
	d := k.Get("dr-1")
	if v := d.View(nil).Tabletop; v.Points != 2 || v.Possible != 8 || len(v.Score) != 4 || d.Outcome(&drill.Course{}, start.At).State != drill.Failed {
		t.Errorf("%+v", v)
	}
}

func TestFaultsOfAScenarioHaveTheirPlace(t *testing.T) {
	for _, tc := range []struct{ old, new, want string }{
		{"incident.lead", "incident.leed", "s.yaml:15:59: score[0].when: undefined field 'leed'"},
		{`incident.lead != ""`, "incident.lead", "must be true or false"},
		{"c.scope.keys.size() == 1", "c.scope.key.size() == 1", "undefined field 'key'"},
		{"to: commander", "to: boss", "s.yaml:10:9: injects[1].to"},
		{"at: 7m", "at: 3m", "injects[2].at: this event is earlier"},
		{"count: 40", "count: -1", "injects[0].signal: count"},
		{"lasts: 20m", "lasts: 10m", "lasts: the exercise must last beyond"},
		{"pass: 6", "pass: 9", "higher than the 8 points"},
		{"points: 1}", "pionts: 1}", `did you mean "points"`},
		{"scenario: stolen-key", "", "scenario: missing"},
	} {
		if _, err := drill.ParseScenario("s.yaml", []byte(strings.Replace(drill.Example, tc.old, tc.new, 1))); err == nil || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%s: want %q, got %v", tc.new, tc.want, err)
		}
	}
}
