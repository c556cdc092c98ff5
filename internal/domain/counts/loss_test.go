package counts

import (
	"testing"
	"time"
)

func TestLoss_AffectsOnlySavedWindows(t *testing.T) {
	t.Parallel()
	for window, want := range map[time.Duration]bool{MinWindow: true, MinWindow - 1: false} {
		checkEqual(t, window.String(), Loss{At: start}.Affects(start.Add(-time.Hour), window, start), want)
	}
}

func TestBook_KeepsTheLatestLossOfEachCauseAndGateway(t *testing.T) {
	t.Parallel()
	first := Loss{CauseOutage, "gw-1", start}
	second := start.Add(time.Second)
	for name, tc := range map[string]struct {
		next Loss
		want []Loss
	}{
		"within a second": {Loss{CauseOutage, "gw-1", second.Add(-1)}, []Loss{first}},
		"a second later":  {Loss{CauseOutage, "gw-1", second}, []Loss{{CauseOutage, "gw-1", second}}},
		"another cause":   {Loss{CauseUnsaved, "gw-1", second}, []Loss{{CauseUnsaved, "gw-1", second}, first}},
		"another gateway": {Loss{CauseOutage, "gw-2", start}, []Loss{first, {CauseOutage, "gw-2", start}}},
	} {
		b := NewBook()
		b.addLoss(first)
		b.addLoss(tc.next)
		checkEqual(t, name, b.ListLosses(), tc.want)
	}
}

func TestBook_ARequestEndsTheRiskOfALoss(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		boot      string
		witnessed bool
		want      []Cause
	}{
		"the same process saves after all":   {"unsaved", false, nil},
		"another process":                    {"second", false, []Cause{CauseUnsaved}},
		"another gateway has saved the rest": {"second", true, nil},
	} {
		b := NewBook()
		b.holders["gw-1"] = &holder{Risk: CauseUnsaved, RiskBoot: "unsaved", Witnessed: tc.witnessed}
		b.Apply(&Request{Gateway: "gw-1", Boot: tc.boot}, start, nil)
		checkEqual(t, name, listCauses(b), tc.want)
	}
}

func TestBook_ReleasesOnlyAGatewayThatHasStopped(t *testing.T) {
	t.Parallel()
	for _, r := range []Request{{Final: true}, {Released: true}, {Final: true, Released: true}} {
		b := NewBook()
		r.Gateway = "gw-1"
		b.Apply(&r, start, nil)
		want := status{Seen: start, Running: !r.Final, Final: r.Final, Released: r.Final && r.Released}
		checkEqual(t, "status", b.holders["gw-1"].status, want)
	}
}

func TestBook_Observe(t *testing.T) {
	t.Parallel()
	later := start.Add(time.Second)
	late := start.Add(returnWithin + 1)
	running := status{Boot: "first", Seen: start, Running: true}
	stillRunning := status{Boot: "first", Seen: later, Running: true}
	stopped := status{Boot: "first", Seen: start, Final: true}
	missed := status{Boot: "first", Seen: start}
	unsaved := status{Boot: "first", Seen: later, Running: true, Risk: CauseUnsaved, RiskBoot: "unsaved", RiskSince: later}
	witnessed := running
	witnessed.Witnessed = true
	for name, tc := range map[string]struct {
		before  status
		beats   []Process
		now     time.Time
		want    status
		changed bool
	}{
		"a heartbeat":                   {running, []Process{{"gw-1", "first", later}}, later, stillRunning, false},
		"from before the last request":  {running, []Process{{"gw-1", "unsaved", start}}, later, running, false},
		"an outdated heartbeat":         {stillRunning, []Process{{"gw-1", "first", later.Add(-1)}}, later, stillRunning, false},
		"a process that saves nothing":  {running, []Process{{"gw-1", "unsaved", later}}, later, unsaved, true},
		"that process again":            {unsaved, []Process{{"gw-1", "unsaved", later}}, later, unsaved, false},
		"that process is silent":        {unsaved, nil, later, unsaved, false},
		"after the final request":       {stopped, []Process{{"gw-1", "first", later}}, later, stopped, false},
		"a missed gateway returns":      {missed, []Process{{"gw-1", "first", later}}, later, stillRunning, true},
		"a witnessed gateway counts on": {witnessed, []Process{{"gw-1", "first", later}}, later, stillRunning, true},
		"silent, with time to return":   {running, nil, start.Add(returnWithin), running, false},
		"silent for longer":             {running, nil, late, missed, true},
		"missed already":                {missed, nil, late, missed, false},
		"listed, with an old heartbeat": {running, []Process{{"gw-1", "first", start}}, late, running, false},
	} {
		b := NewBook()
		h := &holder{status: tc.before, requested: start}
		b.holders["gw-1"] = h
		b.Observe(tc.beats, tc.now)
		checkEqual(t, name, h.status, tc.want)
		checkEqual(t, name+": needs storing", h.changed, tc.changed)
	}
}

func TestBook_AHeartbeatKeepsAChangeUnstored(t *testing.T) {
	t.Parallel()
	b := NewBook()
	save(b, "gw-1", start, count(1, 5))
	later := start.Add(time.Second)
	b.Observe([]Process{{"gw-1", "first", later}}, later)
	checkEqual(t, "stored total", loadTotal(DecodeBook(b.TakeChanges(false).Encode(), later), later), 5)
}

func TestBook_ListsWhatAnOlderGatewayIsUnawareOf(t *testing.T) {
	t.Parallel()
	before := start.Add(-time.Minute)
	counted := map[[16]byte]Record{{1}: count(1, 5)}
	unsaved := status{Running: true, Risk: CauseUnsaved, RiskSince: start, Seen: start.Add(time.Second)}
	for name, tc := range map[string]struct {
		gateway status
		other   holder
		lost    bool
	}{
		"the other left before it started": {unsaved, holder{Seen: before, records: counted}, true},
		"the other left later":             {unsaved, holder{Seen: unsaved.Seen, records: counted}, false},
		"the other still runs":             {unsaved, holder{Seen: before, Running: true, records: counted}, false},
		"the other counted nothing":        {unsaved, holder{Seen: before}, false},
		"it was seen only once":            {status{Running: true, Risk: CauseUnsaved, RiskSince: start, Seen: start}, holder{Seen: before, records: counted}, false},
		"it does load counts":              {status{Running: true, Risk: CauseOutage, RiskSince: start, Seen: unsaved.Seen}, holder{Seen: before, records: counted}, false},
		"it is gone and witnessed":         {status{Witnessed: true, Risk: CauseUnsaved, RiskSince: start, Seen: unsaved.Seen}, holder{Seen: before, records: counted}, false},
	} {
		b := NewBook()
		b.holders = map[string]*holder{"gw-1": {status: tc.gateway}, "gw-2": &tc.other}
		var want []Loss
		if tc.lost {
			want = []Loss{{CauseUnaware, "gw-1", before}}
		}
		checkEqual(t, name, b.ListLosses(), want)
	}
}

func TestBook_FindsTheLastDeparture(t *testing.T) {
	t.Parallel()
	b := NewBook()
	for i := range 100 {
		h := b.findHolder(time.Duration(i).String())
		h.Seen = start.Add(-time.Duration(i))
		b.put(h, count(1, 1))
	}
	checkEqual(t, "last departure", b.findLastDeparture(start.Add(time.Second)), start)
}

func TestBook_AnEarlyHeartbeatDoesNotHideALostDisk(t *testing.T) {
	t.Parallel()
	restarted := start.Add(time.Minute)
	later := restarted.Add(time.Second)
	for hasDisk, want := range map[bool][]Cause{false: {CauseOutage}, true: nil} {
		b := NewBook()
		save(b, "gw-1", start, count(1, 5))
		b = DecodeBook(b.TakeChanges(true).Encode(), restarted)
		b.Observe([]Process{{"gw-1", "unsaved", later}}, later)
		b = DecodeBook(b.TakeChanges(true).Encode(), later)
		b.Apply(&Request{Gateway: "gw-1", Boot: "unsaved", Restored: hasDisk}, later, nil)
		checkEqual(t, "causes", listCauses(b), want)
	}
}
