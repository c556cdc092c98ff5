package refusing

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"andon/internal/domain/monitoring/outcomes"
)

var (
	start   = time.Date(2027, 1, 5, 12, 0, 0, 0, time.UTC)
	failing = Problem{Cause: outcomes.CauseClassifierFailed, Correction: "c-1"}
)

func at(seconds int) time.Time { return start.Add(time.Duration(seconds) * time.Second) }

// addReport adds what a gateway reports about one caller in ten seconds.
func addReport(w *Window, second int, caller string, served, refused int64) {
	if served > 0 {
		w.Add(Requests{First: at(second), Last: at(second + 9), Count: served, Caller: caller, IsServed: true})
	}
	if refused > 0 {
		w.Add(Requests{First: at(second + 6), Last: at(second + 9), Count: refused, Caller: caller, Problem: failing})
	}
}

func TestFind_Thresholds(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		callers    [][2]int64 // served and refused
		minCallers int
		want       bool
	}{
		"19 requests":                       {callers: [][2]int64{{0, 10}, {0, 9}}},
		"20 requests":                       {callers: [][2]int64{{0, 10}, {0, 10}}, want: true},
		"a lone key":                        {callers: [][2]int64{{0, 20}}, want: true},
		"half":                              {callers: [][2]int64{{50, 50}, {50, 50}, {50, 50}}},
		"just over half":                    {callers: [][2]int64{{49, 51}, {49, 51}, {49, 51}}, want: true},
		"one key while another is served":   {callers: [][2]int64{{0, 1000}, {1, 0}}},
		"two keys while another is served":  {callers: [][2]int64{{0, 1000}, {0, 19}, {1, 0}}, want: true},
		"a small share that begins later":   {callers: [][2]int64{{1000, 30}, {1000, 30}}},
		"four callers where five are asked": {callers: [][2]int64{{0, 9}, {0, 9}, {0, 9}, {0, 9}}, minCallers: 5},
		"five callers":                      {callers: [][2]int64{{0, 4}, {0, 4}, {0, 4}, {0, 4}, {0, 4}}, minCallers: 5, want: true},
	} {
		var w Window
		for i, counts := range test.callers {
			addReport(&w, 0, strconv.Itoa(i), counts[0], counts[1])
		}
		found, isFound := w.Find(Query{Complete: at(10), MinCallers: test.minCallers})
		if isFound != test.want || isFound && found.Problem != failing {
			t.Errorf("%s: found %+v (%t)", name, found, isFound)
		}
	}
}

func TestFind_IgnoresEarlierSuccessesAndWaitsForAllGateways(t *testing.T) {
	t.Parallel()
	var w Window
	addReport(&w, 0, "a", 5000, 0)
	addReport(&w, 10, "a", 0, 30)
	if _, isFound := w.Find(Query{Complete: at(18)}); isFound {
		t.Error("it has not waited for the other gateways")
	}
	if found, isFound := w.Find(Query{Complete: at(19)}); !isFound || found.Refused != 30 || found.Requests != 30 {
		t.Errorf("found %+v (%t)", found, isFound)
	}
	known := map[string]Record{failing.Key(): {EndedAt: at(20)}}
	if _, isFound := w.Find(Query{Complete: at(30), Known: known}); isFound {
		t.Error("the refusals of a period that has ended count again")
	}
}

func TestFind_ExcusesOneCallerForFiveMinutesAfterAnotherWasServed(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		refusedAt, complete int
		want                bool
	}{
		{280, 305, false},
		{280, 306, true},
		{40, 306, false}, // Only the other caller's silence is new.
	} {
		var w Window
		addReport(&w, 0, "rare", 1, 0)
		addReport(&w, test.refusedAt, "busy", 0, 100)
		if _, isFound := w.Find(Query{Complete: at(test.complete)}); isFound != test.want {
			t.Errorf("%+v: found is %t", test, isFound)
		}
	}
}

func TestFind_CountsCallersBeyondItsLimit(t *testing.T) {
	t.Parallel()
	var w Window
	for i := range 3000 {
		addReport(&w, 0, strconv.Itoa(i), 1, 2)
	}
	found, isFound := w.Find(Query{Complete: at(10)})
	if !isFound || found.Refused != 6000 || len(w.slots[0].counts) > maxRefusedCounts+2 {
		t.Errorf("found %+v (%t) with %d counts", found, isFound, len(w.slots[0].counts))
	}
}

func TestIsOver_Thresholds(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		served, refused int64
		complete        int
		want            bool
	}{
		"too soon":              {served: 100, complete: 35},
		"after the calm time":   {served: 100, complete: 36, want: true},
		"nine served":           {served: 9, complete: 60},
		"ten served":            {served: 10, complete: 60, want: true},
		"a tenth still refused": {served: 100, refused: 10, complete: 60, want: true},
		"more than a tenth":     {served: 100, refused: 11, complete: 60},
	} {
		var w Window
		addReport(&w, 0, "a", 0, 500)
		addReport(&w, 25, "a", test.served, test.refused)
		if got := IsOver(failing, at(test.complete), &w); got != test.want {
			t.Errorf("%s: over is %t", name, got)
		}
		if _, isFound := w.Find(Query{Complete: at(test.complete)}); isFound == test.want {
			t.Errorf("%s: found is %t", name, isFound)
		}
	}
}

func TestHeadline_NamesAnUnknownCause(t *testing.T) {
	t.Parallel()
	found := Finding{Cause: "andon_later", Models: []string{"large"}}
	if got := found.Headline(); !strings.Contains(got, "large") || !strings.Contains(got, "andon_later") || found.SuggestFix().Action == nil {
		t.Error(got)
	}
}
