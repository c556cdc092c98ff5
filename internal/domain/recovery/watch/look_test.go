package watch

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/internal/domain/recovery"
	"andon/order"
	"andon/recovery/stage"
)

var noon = time.Date(2030, 1, 1, 12, 0, 0, 0, time.UTC)

// makeOpenRecord returns a restoration whose only stage is open. It needs 10 requests and a soak time of 10 minutes.
func makeOpenRecord() *recovery.Record {
	step := stage.Stage{Samples: new(int64(10)), Pass: "true", Breach: "false"}
	stages := (&stage.Stages{Steps: []stage.Stage{step}}).Filled()
	opened := recovery.Change{Event: &recovery.Event{Type: recovery.TypeOpened}}
	return &recovery.Record{ID: "rs-1", Stages: stages, State: recovery.Running, Agreed: true, Open: true,
		Count: recovery.Count{Name: "count"}, History: []recovery.Change{opened}}
}

// makeGateway returns a gateway that has just reported on the open stage.
func makeGateway(report order.Stage) Gateway {
	return Gateway{Name: "gw-1", Boot: "a", Seen: noon, Stages: map[string]order.Stage{"count": report}}
}

func TestLook_SaysWhyCountsAreIncomplete(t *testing.T) {
	for _, tc := range []struct {
		name     string
		change   func(*Gateway)
		missing  string
		counting bool
	}{
		{"a current report", func(*Gateway) {}, "", true},
		{"the oldest report that counts", func(g *Gateway) { g.Seen = noon.Add(-Late) }, "", true},
		{"a late report", func(g *Gateway) { g.Seen = noon.Add(-time.Minute) }, "gw-1 last reported 60s ago", true},
		{"no heartbeat", func(g *Gateway) { *g = Gateway{Name: "gw-1"} }, "gw-1 has not reported yet", true},
		{"trouble", func(g *Gateway) { g.Trouble = "is disconnected" }, "gw-1 is disconnected", true},
		{"no report on the stage", func(g *Gateway) { g.Stages = nil }, "gw-1 has not reported on this stage yet", true},
		{"a final report", func(g *Gateway) { g.Stages["count"] = order.Stage{Final: true} }, "gw-1 has not reported since it stopped", false},
		{"a closed stage", func(g *Gateway) { g.Stages["count"] = order.Stage{Closed: true} }, "", false},
	} {
		g := makeGateway(order.Stage{})
		tc.change(&g)
		found := New().Look(makeOpenRecord(), &Input{Now: noon, Gateways: []Gateway{g}})
		if found.missing != tc.missing || (len(found.counting) > 0) != tc.counting || found.losses != nil {
			t.Errorf("%s: missing %q, counting %q, losses %q", tc.name, found.missing, found.counting, found.losses)
		}
	}
}

func TestLook_TracksAProcessThatMayGetTheStage(t *testing.T) {
	stopping := map[string]order.Stage{"other": {Final: true}}
	for name, tc := range map[string]struct {
		gateway Gateway
		want    bool
	}{
		"running":       {Gateway{Name: "gw-1", Boot: "a", Seen: noon}, true},
		"stopping":      {Gateway{Name: "gw-1", Boot: "a", Seen: noon, Stages: stopping}, false},
		"never seen":    {Gateway{Name: "gw-1", Boot: "a"}, false},
		"without an ID": {Gateway{Name: "gw-1", Seen: noon}, false},
	} {
		w := New()
		w.Look(makeOpenRecord(), &Input{Now: noon, Gateways: []Gateway{tc.gateway}})
		afterRemoval := w.Look(makeOpenRecord(), &Input{Now: noon})
		if got := len(afterRemoval.losses) > 0; got != tc.want {
			t.Errorf("%s: its removal loses counts: %t, want %t", name, got, tc.want)
		}
	}
}

func TestLook_AFinalReportDoesNotUndoARecordedLoss(t *testing.T) {
	id := recovery.ProcessID{Gateway: "gw-1", Boot: "a"}
	r := makeOpenRecord()
	r.Count.Processes = map[recovery.ProcessID]recovery.Process{id: {ProcessID: id, End: recovery.Removed}}
	w := New()
	w.Look(r, &Input{Now: noon, Gateways: []Gateway{makeGateway(order.Stage{Final: true})}})
	if got := w.changed(r, true); len(got) != 0 {
		t.Errorf("the next entry would record %+v", got)
	}
}

func TestLook_RenewsOnlyAnOpenStage(t *testing.T) {
	for _, tc := range []struct {
		name, versions, newer string
		passed, silent        bool
		want                  string
	}{
		{name: "nothing has changed"},
		{name: "other versions", versions: "v2", want: "the served model versions changed to v2"},
		{name: "other versions while a gateway is silent", versions: "v2", silent: true},
		{name: "a newer correction", newer: "c-2", want: "correction c-2 was applied to the same callers"},
		{name: "a passed stage", versions: "v2", newer: "c-2", passed: true},
	} {
		r := makeOpenRecord()
		if tc.passed {
			r.Stages.Steps = slices.Repeat(r.Stages.Steps, 2)
			r.Proven = 1
			r.Open = false
		}
		in := &Input{Now: noon, Versions: tc.versions, Newer: tc.newer}
		if !tc.silent {
			in.Gateways = []Gateway{makeGateway(order.Stage{})}
		}
		found := New().Look(r, in)
		if found.renew != tc.want || (found.Gates == nil) != tc.passed {
			t.Errorf("%s: got %q and the gates %v", tc.name, found.renew, found.Gates)
		}
	}
}

func TestLook_ExplainsOnlyUnknownBreachTerms(t *testing.T) {
	r := makeOpenRecord()
	r.Stages.Steps[0].Breach = "errors > 0 && probes || probes"
	found := New().Look(r, &Input{Now: noon, Gateways: []Gateway{makeGateway(order.Stage{})}})
	if len(found.Breach) != 2 || found.Breach[0].Why != "" || found.Breach[1].Why != "probes has no data" {
		t.Errorf("got %+v", found.Breach)
	}
}

func TestLook_AGateThatDoesNotCompileIsUnknown(t *testing.T) {
	r := makeOpenRecord()
	r.Stages.Steps[0].Breach = "future > 0"
	found := New().Look(r, &Input{Now: noon})
	if len(found.Breach) != 1 || found.Breach[0].Holds != stage.Unknown {
		t.Errorf("got %+v", found.Breach)
	}
}

func TestMadeAfter_TrustsNoTimeInTheFuture(t *testing.T) {
	g := &Gateway{Seen: noon.Add(-time.Second)}
	for name, tc := range map[string]struct {
		after *time.Time
		want  time.Time
	}{
		"an older gateway": {nil, g.Seen},
		"the present":      {&noon, noon},
		"the future":       {new(noon.Add(time.Second)), time.Time{}},
	} {
		if got := madeAfter(g, &order.Stage{After: tc.after}, noon); !got.Equal(tc.want) {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestMeasure_AddsOnlyWatchedTime(t *testing.T) {
	for name, tc := range map[string]struct {
		gap           time.Duration
		found         Finding
		soaked, blind time.Duration
	}{
		"the longest gap":                {gap: MaxGap, soaked: MaxGap},
		"a longer gap":                   {gap: MaxGap + 1},
		"a clock that went back":         {gap: -time.Second},
		"a gateway has closed the stage": {gap: time.Second, found: Finding{closed: "gw-1"}},
		"missing counts":                 {gap: time.Second, found: Finding{missing: "silent"}, blind: time.Second},
		"unchecked requests":             {gap: time.Second, found: Finding{unread: "down"}, blind: time.Second},
		"missing counts, clock set back": {gap: -time.Hour, found: Finding{missing: "silent"}},
	} {
		w := New()
		w.measure(noon, &tc.found)
		w.measure(noon.Add(tc.gap), &tc.found)
		if tc.found.Soaked != tc.soaked || tc.found.blind != tc.blind {
			t.Errorf("%s: watched for %v and blind for %v", name, tc.found.Soaked, tc.found.blind)
		}
	}
}

func TestFacts_AreUnknownWithoutEnoughData(t *testing.T) {
	const noBaseline = "gateways recorded no requests in the hour before the incident, so there is no baseline"
	type counts = order.StageCounts
	for _, tc := range []struct {
		name     string
		counts   counts
		missing  string
		watched  bool
		before   *recovery.Baseline
		variable string
		want     stage.Fact
	}{
		{name: "no detector", counts: counts{Served: 20}, variable: stage.Finds, want: stage.Fact{Value: int64(0)}},
		{name: "enough checks", counts: counts{Served: 20, Checked: 10}, watched: true, variable: stage.Finds, want: stage.Fact{Value: int64(0)}},
		{name: "too few checks", counts: counts{Served: 20, Checked: 9, Finds: 1}, watched: true, variable: stage.Finds,
			want: stage.Fact{Least: 1, Why: "detectors have checked 9 of 20 requests so far"}},
		{name: "a failed check", counts: counts{Unchecked: 1}, variable: stage.Finds, want: stage.Fact{Why: "a detector did not check 1 request"}},
		{name: "a failed check and a silent gateway", counts: counts{Unchecked: 1}, missing: "silent", variable: stage.Finds, want: stage.Fact{Why: "silent"}},
		{name: "enough samples", counts: counts{Served: 5, Errors: 5}, variable: stage.ErrorRate, want: stage.Fact{Value: 0.5}},
		{name: "too few samples", counts: counts{Served: 9}, variable: stage.ErrorRate, want: stage.Fact{Why: "9 of 10 requests so far"}},
		{name: "too few samples and a silent gateway", missing: "silent", variable: stage.ErrorRate, want: stage.Fact{Why: "silent"}},
		{name: "latency of too few samples", counts: counts{Served: 1, Latency: order.Latency{1}}, variable: stage.P95, want: stage.Fact{Why: "1 of 10 requests so far"}},
		{name: "latency of errors", counts: counts{Errors: 10}, variable: stage.P95, want: stage.Fact{Why: "no request has been served yet"}},
		{name: "no earlier rate", variable: stage.BeforeErrorRate, want: stage.Fact{Why: noBaseline}},
		{name: "an earlier rate", before: &recovery.Baseline{Calls: 1, ErrorRate: 1}, variable: stage.BeforeErrorRate, want: stage.Fact{Value: 1.0}},
		{name: "no earlier latency", before: &recovery.Baseline{Calls: 1}, variable: stage.BeforeP95, want: stage.Fact{Why: noBaseline}},
		{name: "an earlier latency", before: &recovery.Baseline{P95: 20}, variable: stage.BeforeP95, want: stage.Fact{Value: 20.0}},
	} {
		r := makeOpenRecord()
		r.Before = tc.before
		if tc.watched {
			r.Stages.Watch = []string{"harm"}
		}
		if got := (&Finding{missing: tc.missing}).facts(r, &tc.counts, nil)[tc.variable]; got != tc.want {
			t.Errorf("%s: got %+v, want %+v", tc.name, got, tc.want)
		}
	}
}

func TestJudge_TakesTheWorseOfAllAndRecentCounts(t *testing.T) {
	const sinceLoss = " since a gateway lost some of its request counts"
	found := &Finding{Counts: order.StageCounts{Served: 20, Errors: 8}, recent: order.StageCounts{Served: 20, Errors: 2}}
	for _, tc := range []struct {
		role  stage.Role
		gate  string
		holds stage.Truth
		is    string
	}{
		{stage.Pass, "errors < 9", stage.Yes, "errors = 8"},
		{stage.Pass, "errors < 5", stage.No, "errors = 8"},
		{stage.Pass, "errors < 1", stage.No, "errors = 8"},
		{stage.Pass, "errors > 5", stage.No, "errors = 2" + sinceLoss},
		{stage.Breach, "errors > 9", stage.No, "errors = 8"},
		{stage.Breach, "errors > 5", stage.Yes, "errors = 8"},
		{stage.Breach, "errors > 1", stage.Yes, "errors = 8"},
		{stage.Breach, "errors < 5", stage.Yes, "errors = 2" + sinceLoss},
	} {
		got := found.judge(makeOpenRecord(), &Input{}, tc.gate, tc.role)[0]
		if got.Holds != tc.holds || got.Is != tc.is {
			t.Errorf("%s in role %d: got %+v", tc.gate, tc.role, got)
		}
	}
}

func TestConditions_OfEveryStage(t *testing.T) {
	const restarted = " since the timer restarted, because a gateway may have lost request counts"
	for _, tc := range []struct {
		name            string
		soaked          time.Duration
		served, samples int64
		repeated        uint64
		want            string
	}{
		{"just enough", 10 * time.Minute, 10, 10, 0, "yes 10 min; yes 10 requests"},
		{"too little", 9 * time.Minute, 9, 10, 0, "no 9 min; unknown 9 of 10 requests so far"},
		{"no samples needed", 10 * time.Minute, 0, 0, 0, "yes 10 min"},
		{"soon after a loss", time.Minute, 0, 0, 7, "no 60 s" + restarted},
		{"long after a loss", 10 * time.Minute, 0, 0, 7, "yes 10 min"},
	} {
		r := makeOpenRecord()
		r.Stages.Steps[0].Samples = &tc.samples
		r.Count.Repeated = tc.repeated
		found := &Finding{Soaked: tc.soaked, recent: order.StageCounts{Served: tc.served}}
		var got []string
		for _, gate := range found.conditions(r, 1)[1:] {
			got = append(got, fmt.Sprint(gate.Holds, " ", cmp.Or(gate.Why, gate.Is)))
		}
		if strings.Join(got, "; ") != tc.want {
			t.Errorf("%s: got %q, want %q", tc.name, got, tc.want)
		}
	}
}

func TestWaits_AfterAStageWasClosed(t *testing.T) {
	const closedIn = 7
	for _, tc := range []struct {
		name, cause string
		countEntry  uint64
		gateways    []Gateway
		want        []string
	}{
		{"a report since then", recovery.NoData, closedIn, []Gateway{{Name: "gw-1", Seen: noon.Add(1)}}, nil},
		{"no report since then", recovery.NoData, closedIn, []Gateway{{Name: "gw-1", Seen: noon}}, []string{"gateway gw-1 has not reported yet"}},
		{"a closing of an earlier count", "", closedIn + 1, []Gateway{{Name: "gw-1", Seen: noon}}, nil},
		{"trouble", "", closedIn, []Gateway{{Name: "gw-1", Trouble: "is disconnected"}}, []string{"gateway gw-1 is disconnected"}},
		{"no gateway is left", recovery.NoData, closedIn, nil, []string{noGateway}},
		{"no gateway, but data was not missing", "", closedIn, nil, nil},
	} {
		r := makeOpenRecord()
		r.Cause = tc.cause
		r.Count.Entry = tc.countEntry
		r.History = []recovery.Change{{At: noon, Entry: closedIn, Event: &recovery.Event{Type: recovery.TypeClosed}}}
		if got := Waits(r, &Input{Gateways: tc.gateways}); !reflect.DeepEqual(got, tc.want) {
			t.Errorf("%s: got %q, want %q", tc.name, got, tc.want)
		}
	}
}
