package watch

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/internal/domain/recovery"
	"andon/order"
	"andon/recovery/stage"
)

// describeEvents returns the types and causes of entries: "soaked, paused failing".
func describeEvents(events []*recovery.Event) string {
	var all []string
	for _, e := range events {
		all = append(all, strings.TrimSpace(strings.TrimPrefix(e.Type, "restoration.")+" "+e.Cause))
	}
	return strings.Join(all, ", ")
}

func TestDue_WhileAStageIsOpen(t *testing.T) {
	const soak, unwatched = 10 * time.Minute, 5 * time.Minute
	passing := []stage.Reading{{Holds: stage.Yes}}
	failing := []stage.Reading{{Holds: stage.No}}
	unknown := []stage.Reading{{Holds: stage.Unknown}}
	for _, tc := range []struct {
		name, pausedBy string
		found          Finding
		want           string
	}{
		{"nothing has happened", "", Finding{Gates: unknown}, ""},
		{"the gates hold", "", Finding{Gates: passing, reported: noon}, "done"},
		{"the gates hold, but reports are older", "", Finding{Gates: passing, Soaked: Patience * soak}, ""},
		{"the gates hold during a pause", recovery.ByOperator, Finding{Gates: passing, reported: noon}, ""},
		{"a short gap", "", Finding{Gates: unknown, missing: "silent", blind: pauseAfter - 1, Soaked: saveAfter}, ""},
		{"a longer gap", "", Finding{Gates: unknown, missing: "silent", blind: pauseAfter}, "paused no_data"},
		{"a gap during a pause", recovery.NoData, Finding{Gates: unknown, missing: "silent", blind: unwatched - 1}, ""},
		{"too long a gap", "", Finding{Gates: unknown, missing: "silent", blind: unwatched}, "closed no_data"},
		{"too long without detectors", "", Finding{Gates: unknown, unread: "down", blind: unwatched}, "tightened no_data"},
		{"the gap is over", recovery.NoData, Finding{Gates: unknown}, "resumed"},
		{"a gateway has closed the stage", "", Finding{Gates: unknown, closed: "gw-1"}, "closed no_data"},
		{"one has closed it and another is silent", "", Finding{Gates: unknown, closed: "gw-1", missing: "silent"}, ""},
		{"a loss", "", Finding{Gates: unknown, losses: []string{"lost"}}, "paused counts_missing"},
		{"a loss while a gateway is silent", "", Finding{Gates: unknown, losses: []string{"lost"}, missing: "silent"}, ""},
		{"other versions", "", Finding{Gates: unknown, renew: "v2"}, "opened"},
		{"too early to save", "", Finding{Gates: unknown, Soaked: saveAfter - 1}, ""},
		{"time to save", "", Finding{Gates: unknown, Soaked: saveAfter}, "soaked"},
		{"unknown for too long", "", Finding{Gates: unknown, Soaked: Patience * soak}, "soaked, paused inconclusive"},
		{"false for too long", "", Finding{Gates: failing, Soaked: Patience * soak}, "soaked, paused failing"},
		{"still unknown", recovery.Inconclusive, Finding{Gates: unknown, Soaked: Patience*soak + 1}, ""},
		{"unknown, and then false", recovery.Inconclusive, Finding{Gates: failing, Soaked: Patience * soak}, "soaked, paused failing"},
		{"false during an operator's pause", recovery.ByOperator, Finding{Gates: failing, Soaked: Patience * soak}, "soaked"},
	} {
		r := makeOpenRecord()
		if tc.pausedBy != "" {
			r.State = recovery.Paused
			r.Cause = tc.pausedBy
		}
		if got := describeEvents(New().Due(r, &Input{Now: noon}, &tc.found)); got != tc.want {
			t.Errorf("%s: got %q, want %q", tc.name, got, tc.want)
		}
	}
}

func TestDue_NamesOnlyTheGatesThatMatter(t *testing.T) {
	readings := []stage.Reading{{Text: "true", Holds: stage.Yes}, {Text: "false", Holds: stage.No}}
	breach := New().Due(makeOpenRecord(), &Input{}, &Finding{Breach: readings})
	if got := breach[0].Reason; got != "true" {
		t.Errorf("a breach names %q", got)
	}
	pause := New().Due(makeOpenRecord(), &Input{}, &Finding{Gates: readings, Soaked: time.Hour})
	if got := pause[1].Reason; !strings.HasSuffix(got, "soak time: false") {
		t.Errorf("a pause names %q", got)
	}
}

func TestDue_GivesGatewaysAMomentToCloseTheStage(t *testing.T) {
	w := New()
	found := &Finding{Gates: []stage.Reading{{}}, closed: "gw-1", counting: []string{"gw-2"}}
	for _, step := range []struct {
		after time.Duration
		want  string
	}{{0, ""}, {Late - 1, ""}, {Late, "closed counts_missing"}} {
		got := describeEvents(w.Due(makeOpenRecord(), &Input{Now: noon.Add(step.after)}, found))
		if got != step.want || !w.Closing() {
			t.Errorf("after %v: got %q, want %q", step.after, got, step.want)
		}
		found.closed = "" // The decision stands even if its reason goes away.
	}
}

func TestDue_SavesNewProcessesOnlyIfTheCountGoesOn(t *testing.T) {
	unknown := []stage.Reading{{Holds: stage.Unknown}}
	for _, tc := range []struct {
		pausedBy string
		found    Finding
		want     string
	}{
		{"", Finding{Gates: unknown}, "soaked"},
		{"", Finding{Gates: unknown, missing: "silent", blind: pauseAfter}, "soaked, paused no_data"},
		{recovery.NoData, Finding{Gates: unknown}, "soaked, resumed"},
		{"", Finding{Gates: unknown, closed: "gw-1"}, "closed no_data"},
	} {
		r := makeOpenRecord()
		if tc.pausedBy != "" {
			r.State = recovery.Paused
			r.Cause = tc.pausedBy
		}
		w := New()
		in := &Input{Now: noon, Gateways: []Gateway{makeGateway(order.Stage{})}}
		w.Look(r, in)
		if got := describeEvents(w.Due(r, in, &tc.found)); got != tc.want {
			t.Errorf("got %q, want %q", got, tc.want)
		}
	}
}

func TestConfirmed_StartsOverIfTheClockGoesBack(t *testing.T) {
	w := New()
	w.confirmed(true, noon, &Finding{})
	earlier := noon.Add(-time.Hour)
	if !w.confirmed(true, earlier, &Finding{reported: earlier}) {
		t.Error("the stage waits for the clock to catch up")
	}
}

func TestUnsaved_OnlyWhatAGateMustNotForget(t *testing.T) {
	type counts = order.StageCounts
	id := recovery.ProcessID{Gateway: "gw-1", Boot: "a"}
	for _, tc := range []struct {
		name             string
		saved, now       recovery.Process
		unsaved, changed bool
	}{
		{"more served requests", recovery.Process{}, recovery.Process{Counts: counts{Served: 9}}, false, false},
		{"a stop", recovery.Process{}, recovery.Process{End: recovery.Stopped}, true, true},
		{"a saved stop", recovery.Process{End: recovery.Stopped}, recovery.Process{End: recovery.Stopped}, false, false},
		{"a loss, which only a pause records", recovery.Process{}, recovery.Process{End: recovery.Crashed}, false, false},
		{"a saved loss", recovery.Process{End: recovery.Crashed}, recovery.Process{End: recovery.Crashed}, false, false},
		{"a few more errors", recovery.Process{Counts: counts{Errors: 32}}, recovery.Process{Counts: counts{Errors: 34}}, false, true},
		{"a first error", recovery.Process{Counts: counts{Refused: 99}}, recovery.Process{Counts: counts{Refused: 99, Errors: 1}}, true, true},
		{"a first find", recovery.Process{Counts: counts{Refused: 99}}, recovery.Process{Counts: counts{Refused: 99, Finds: 1}}, true, true},
		{"a first refusal", recovery.Process{}, recovery.Process{Counts: counts{Refused: 1}}, true, true},
	} {
		r := makeOpenRecord()
		r.Count.Processes = map[recovery.ProcessID]recovery.Process{id: tc.saved}
		w := &Watch{processes: map[recovery.ProcessID]*recovery.Process{id: &tc.now}}
		if changed := w.changed(r, false); w.unsaved(r) != tc.unsaved || (len(changed) > 0) != tc.changed {
			t.Errorf("%s: unsaved is %t, and the next entry has %+v", tc.name, w.unsaved(r), changed)
		}
	}
}

func TestOpening_KeepsCountsOnlyAfterAClosing(t *testing.T) {
	kept := &order.StageCounts{Errors: 3}
	opened := recovery.Change{Event: &recovery.Event{Type: recovery.TypeOpened, Versions: "v1", Ended: kept}}
	closed := recovery.Change{Event: &recovery.Event{Type: recovery.TypeClosed, Ended: kept}}
	for name, tc := range map[string]struct {
		history  []recovery.Change
		versions string
		want     *order.StageCounts
	}{
		"the same versions": {[]recovery.Change{opened, closed}, "v1", kept},
		"other versions":    {[]recovery.Change{opened, closed}, "v2", nil},
		"the next stage":    {[]recovery.Change{opened}, "v1", nil},
		"the first stage":   {nil, "v1", nil},
	} {
		r := makeOpenRecord()
		r.History = tc.history
		if got := opening(r, &Input{Versions: tc.versions}).Ended; got != tc.want {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}

func TestRenewing_KeepsCountsOnlyIfVersionsHaveJustBecomeKnown(t *testing.T) {
	for name, tc := range map[string]struct {
		versions, newer string
		processes       []recovery.Process
		keeps           bool
	}{
		"the first report":      {keeps: true},
		"versions were known":   {versions: "v1"},
		"a newer correction":    {newer: "c-2"},
		"gateways had reported": {processes: make([]recovery.Process, 1)},
	} {
		r := makeOpenRecord()
		r.Count.Versions = tc.versions
		r.History[0].Processes = tc.processes
		if e := renewing(r, &Input{Versions: "v2", Newer: tc.newer}, &Finding{}); (e.Ended != nil) != tc.keeps {
			t.Errorf("%s: %s", name, e.Reason)
		}
	}
}

func TestRunning_ListsABoundedNumberOfLiveProcesses(t *testing.T) {
	in := &Input{Gateways: []Gateway{{Name: "unknown"}, makeGateway(order.Stage{Final: true})}}
	for i := range maxProcessesPerEntry + 1 {
		in.Gateways = append(in.Gateways, Gateway{Name: fmt.Sprint("live-", i), Boot: "a"})
	}
	if got := Running(in); len(got) != maxProcessesPerEntry || got[0].Gateway != "live-0" {
		t.Errorf("got %d processes, the first of %s", len(got), got[0].Gateway)
	}
}

func TestDue_NamesProcessesOnlyInOpenings(t *testing.T) {
	r := makeOpenRecord()
	r.Stages.Steps = slices.Repeat(r.Stages.Steps, 2)
	in := &Input{Now: noon, Gateways: []Gateway{makeGateway(order.Stage{})}}
	events := New().Due(r, in, &Finding{reported: noon})
	if describeEvents(events) != "passed, opened" || len(events[0].Processes) != 0 || len(events[1].Processes) != 1 {
		t.Errorf("got %+v", events)
	}
}

func TestDueForUnmet_LeavesOtherPausesAlone(t *testing.T) {
	failing := []recovery.Unmet{{ID: "ev-1", Failing: true}}
	for name, tc := range map[string]struct {
		record recovery.Record
		unmet  []recovery.Unmet
	}{
		"a failure during a pause":  {recovery.Record{State: recovery.Paused, Cause: recovery.ByOperator, Agreed: true}, failing},
		"no failure during a pause": {recovery.Record{State: recovery.Paused, Cause: recovery.ByOperator, Agreed: true}, nil},
		"the failure goes on":       {recovery.Record{State: recovery.Paused, Cause: recovery.ByUnmet, Agreed: true}, failing},
	} {
		if e := dueForUnmet(&tc.record, &Input{Unmet: tc.unmet}); e != nil {
			t.Errorf("%s: %s is due", name, e.Type)
		}
	}
}
