package recovery

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/correction"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/golden"
	"andon/order"
	"andon/recovery/stage"
)

func makeStages(shares ...float64) *stage.Stages {
	stages := &stage.Stages{Watch: []string{"harm"}, Unwatched: correction.Duration(time.Minute)}
	for _, share := range shares {
		stages.Steps = append(stages.Steps, stage.Stage{Share: &share, Samples: new(int64(1))})
	}
	return stages
}

// sampleEvents has the entries from which tests tell the history of a restoration with two stages.
var sampleEvents = map[string]Event{
	"request":          {Type: TypeRequested, Stages: makeStages(0.5, 1), Digest: "first"},
	"agree":            {Type: TypeAgreed, Stages: makeStages(0.5, 1), Digest: "first"},
	"agree-other":      {Type: TypeAgreed, Stages: makeStages(0.2, 1), Digest: "other"},
	"agree-one":        {Type: TypeAgreed, Stages: makeStages(1), Digest: "one"},
	"agree-nothing":    {Type: TypeAgreed},
	"agree-no-share":   {Type: TypeAgreed, Stages: &stage.Stages{Steps: []stage.Stage{{Samples: new(int64(1))}}}},
	"agree-no-samples": {Type: TypeAgreed, Stages: &stage.Stages{Steps: []stage.Stage{{Share: new(1.0)}}}},
	"open-1":           {Type: TypeOpened, Step: 1},
	"open-2":           {Type: TypeOpened, Step: 2},
	"open-3":           {Type: TypeOpened, Step: 3},
	"pass-1":           {Type: TypePassed, Step: 1},
	"pass-2":           {Type: TypePassed, Step: 2},
	"pause":            {Type: TypePaused, Cause: ByOperator},
	"pause-no-data":    {Type: TypePaused, Cause: NoData},
	"pause-failing":    {Type: TypePaused, Cause: Failing},
	"lose":             {Type: TypePaused, Cause: CountsMissing, Reason: "gw-1 crashed", Mark: &order.StageCounts{}},
	"lose-no-mark":     {Type: TypePaused, Cause: CountsMissing},
	"resume":           {Type: TypeResumed},
	"close":            {Type: TypeClosed, Cause: NoData},
	"close-lost":       {Type: TypeClosed, Cause: CountsMissing},
	"breach-0":         {Type: TypeBreached, Cause: ByBreach},
	"breach-1":         {Type: TypeBreached, Cause: ByBreach, To: 1},
	"tighten":          {Type: TypeTightened, Cause: ByOperator},
	"tighten-negative": {Type: TypeTightened, Cause: ByOperator, To: -1},
	"tighten-backup":   {Type: TypeTightened, Cause: Backup},
	"soak":             {Type: TypeSoaked, Soaked: correction.Duration(time.Minute)},
	"abort":            {Type: TypeAborted, Cause: ByOperator},
	"finish":           {Type: TypeDone},
	"overtake":         {Type: TypeDone, Cause: Overtaken},
}

const (
	atFirstStage = "request agree open-1 "
	atLastStage  = atFirstStage + "pass-1 open-2 "
)

func foldEvent(b *Book, entry int, e Event) error {
	_, apply, err := b.Fold(incident.Meta{Seq: uint64(entry), At: time.Unix(100, 0)}, &e)
	if err == nil {
		apply()
	}
	return err
}

// tellHistory folds the named entries for rs-1, numbered from 1. It returns the error of the last one.
func tellHistory(t *testing.T, history string) (*Book, error) {
	t.Helper()
	book := &Book{}
	var err error
	for i, name := range strings.Fields(history) {
		e, known := sampleEvents[name]
		if err != nil || !known {
			t.Fatalf("%s: cannot get to %s: %v", history, name, err)
		}
		e.ID = "rs-1"
		e.Corrections = []string{"c-1"}
		err = foldEvent(book, i+1, e)
	}
	return book, err
}

func mustTellHistory(t *testing.T, history string) *Book {
	t.Helper()
	book, err := tellHistory(t, history)
	if err != nil {
		t.Fatalf("%s: %v", history, err)
	}
	return book
}

func TestFold_RefusesImpossibleEntries(t *testing.T) {
	for name, history := range map[string]string{
		"an entry before the request":       "agree",
		"a second request":                  "request request",
		"an entry after an abort":           "request abort agree",
		"an entry after the end":            atLastStage + "finish tighten",
		"an agreement without stages":       "request agree-nothing",
		"an agreement to passed stages":     atLastStage + "agree-one",
		"a stage without a share":           "request agree-no-share",
		"a stage without samples":           "request agree-no-samples",
		"an opening without an agreement":   "request open-1",
		"an opening after a breach":         atFirstStage + "breach-0 open-1",
		"an opening that skips a stage":     atFirstStage + "open-2",
		"an opening beyond the last stage":  atLastStage + "pass-2 open-3",
		"an opening during a pause":         "request agree pause open-1",
		"a stage that passes twice":         atFirstStage + "pass-1 pass-1",
		"a pass of another stage":           atFirstStage + "pass-2",
		"a pause without an agreement":      "request pause",
		"a loss without an open stage":      "request agree lose",
		"a loss without its mark":           atFirstStage + "lose-no-mark",
		"a resumption after a breach":       atFirstStage + "breach-0 resume",
		"a closing without an open stage":   "request agree close",
		"a breach that proves a stage":      atFirstStage + "breach-1",
		"a tightening to a negative stage":  atFirstStage + "tighten-negative",
		"an end before the last stage":      atFirstStage + "finish",
		"an end without an open last stage": atLastStage + "pass-2 finish",
	} {
		if _, err := tellHistory(t, history); err == nil {
			t.Errorf("%s is accepted", name)
		}
	}
}

func TestFold_ChangesTheState(t *testing.T) {
	type summary struct {
		state, cause           string
		step, proven, breaches int
		held, alerted          bool
	}
	for history, want := range map[string]summary{
		"request":                           {state: Waiting},
		"request agree":                     {state: Waiting},
		"request overtake":                  {state: Done, cause: Overtaken},
		atFirstStage:                        {state: Running, step: 1},
		atFirstStage + "agree":              {state: Running, step: 1},
		atFirstStage + "agree-other":        {state: Waiting},
		atFirstStage + "pass-1":             {state: Running, step: 1, proven: 1},
		atFirstStage + "pause":              {state: Paused, cause: ByOperator, step: 1, held: true},
		atFirstStage + "pause open-1":       {state: Paused, cause: ByOperator, step: 1, held: true},
		atFirstStage + "pause resume":       {state: Running, step: 1},
		atFirstStage + "pause-no-data":      {state: Paused, cause: NoData, step: 1, alerted: true},
		atFirstStage + "pause-no-data soak": {state: Paused, cause: NoData, step: 1, alerted: true},
		atFirstStage + "pause-failing":      {state: Paused, cause: Failing, step: 1, held: true, alerted: true},
		atFirstStage + "lose":               {state: Paused, cause: CountsMissing, step: 1, held: true, alerted: true},
		atFirstStage + "close":              {state: Paused, cause: NoData, alerted: true},
		atFirstStage + "pause close":        {state: Paused, cause: ByOperator, held: true, alerted: true},
		atFirstStage + "pause close-lost":   {state: Paused, cause: CountsMissing, held: true, alerted: true},
		atLastStage + "breach-1":            {state: Tightened, cause: ByBreach, step: 1, proven: 1, breaches: 1, alerted: true},
		atLastStage + "tighten":             {state: Tightened, cause: ByOperator},
		atLastStage + "tighten-backup":      {state: Tightened, cause: Backup, alerted: true},
		atLastStage + "abort":               {state: Aborted, cause: ByOperator},
		atLastStage + "finish":              {state: Done, step: 2, proven: 2},
	} {
		book := mustTellHistory(t, history)
		r := book.Get("rs-1")
		got := summary{r.State, r.Cause, r.Step(), r.Proven, r.Breaches, r.Held(), r.Alerted}
		if got != want {
			t.Errorf("%s:\ngot  %+v\nwant %+v", history, got, want)
		}
		wantLive := want.state != Done && want.state != Aborted
		if r.Live() != wantLive || (len(book.Live()) == 1) != wantLive || len(book.IDs()) != 1 {
			t.Errorf("%s: the book has %q, and %d of them are live", history, book.IDs(), len(book.Live()))
		}
	}
}

func TestFold_VersionChangesWhenAnApprovalWouldBeOutdated(t *testing.T) {
	before := mustTellHistory(t, atFirstStage).Get("rs-1").Version
	for name, want := range map[string]bool{"pause": true, "lose": true, "breach-0": true, "agree": true, "pause-no-data": false, "soak": false} {
		if got := mustTellHistory(t, atFirstStage+name).Get("rs-1").Version != before; got != want {
			t.Errorf("%s: the version has changed: %t, want %t", name, got, want)
		}
	}
}

func TestFold_OnlyALossEndsTheSoakTime(t *testing.T) {
	for history, want := range map[string]time.Duration{"soak pause resume": time.Minute, "soak lose resume": 0, "soak lose agree": 0} {
		r := mustTellHistory(t, atFirstStage+history).Get("rs-1")
		if r.Count.Soaked != want || r.Last(TypeSoaked) != nil {
			t.Errorf("%s: watched for %v, want %v and no entry for it in the history", history, r.Count.Soaked, want)
		}
	}
}

func TestFold_OneLiveRestorationForEachCorrection(t *testing.T) {
	second := sampleEvents["request"]
	second.ID = "rs-2"
	second.Corrections = []string{"c-2", "c-1"}
	if err := foldEvent(mustTellHistory(t, "request"), 9, second); err == nil {
		t.Error("a second restoration of c-1 is accepted")
	}
	book := mustTellHistory(t, "request abort")
	if err := foldEvent(book, 9, second); err != nil || book.Of("c-1").ID != "rs-2" {
		t.Errorf("after an abort: %v", err)
	}
}

func TestFold_Baseline(t *testing.T) {
	before := &Baseline{Calls: 10}
	for name, tc := range map[string]struct {
		corrections  []string
		before, want *Baseline
	}{
		"one correction":  {[]string{"c-1"}, before, before},
		"two corrections": {[]string{"c-1", "c-2"}, before, nil},
		"no measurement":  {[]string{"c-1"}, nil, nil},
	} {
		var book Book
		err := foldEvent(&book, 1, Event{Type: TypeBaseline, Corrections: tc.corrections, Before: tc.before})
		if got := book.Baseline("c-1"); (err == nil) != (tc.want != nil) || !reflect.DeepEqual(got, tc.want) {
			t.Errorf("%s: got %+v and the error %v", name, got, err)
		}
	}
}

func TestOutdated_UntilClosedAfterTheRestore(t *testing.T) {
	for name, tc := range map[string]struct {
		history  string
		restored uint64
		want     bool
	}{
		"never restored":              {atFirstStage, 0, false},
		"restored since the request":  {atFirstStage, 2, true},
		"closed for the backup":       {atFirstStage + "tighten-backup", 2, false},
		"tightened for another cause": {atFirstStage + "tighten", 2, true},
		"restored again":              {atFirstStage + "tighten-backup", 5, true},
	} {
		book := mustTellHistory(t, tc.history)
		book.Restored(tc.restored)
		if got := book.Outdated(book.Get("rs-1")); got != tc.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestClauses_OnlyTheWidestIsWatchedAndOnlyTheUnprovenExpires(t *testing.T) {
	everybody := correction.Scope{All: true}
	want := []correction.Clause{
		{Stage: "rs-1.1.3.100", Scope: everybody, Share: 0.5, Proven: true},
		{Stage: "rs-1.2.5.100", Scope: everybody, Share: 1, Watch: []string{"harm"}, Unwatched: correction.Duration(time.Minute)},
	}
	r := mustTellHistory(t, atLastStage).Get("rs-1")
	if got := r.Clauses(); !reflect.DeepEqual(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
	if !r.Holds(&correction.Correction{Returned: want}) || r.Holds(&correction.Correction{Returned: []correction.Clause{want[0], {Stage: "other"}}}) {
		t.Error("a correction must hold exactly these clauses")
	}
}

func TestEvent_SettlesOnlyAnOpenAlert(t *testing.T) {
	settling := []string{TypeAgreed, TypeResumed, TypePassed, TypeDone, TypeAborted}
	for _, alerted := range []bool{false, true} {
		for _, kind := range Types {
			want := alerted && slices.Contains(settling, kind)
			if got := (&Record{Alerted: alerted}).Event(kind, "", "").Settles; got != want {
				t.Errorf("%s, alerted %t: got %t", kind, alerted, got)
			}
		}
	}
}

func TestEvent_Wording(t *testing.T) {
	events := []Event{
		{Type: TypePassed, Cause: ByOperator},
		{Type: TypePaused, Cause: ByOperator},
		{Type: TypePaused, Cause: NoData},
		{Type: TypeClosed, Cause: CountsMissing},
		{Type: TypeBreached, To: 1},
		{Type: TypeDone, Cause: ByOperator},
		{Type: TypeDone, Cause: Overtaken},
	}
	for _, kind := range Types {
		events = append(events, Event{Type: kind})
	}
	for _, e := range events {
		e.ID = "rs-1"
		e.Step = 2
		e.Corrections = []string{"c-1"}
		e.Whom = "all callers"
		e.Digest = "0123456789abcdef"
		e.Unmet = []Unmet{{ID: "ev-1"}, {ID: "ev-2", Failing: true}, {ID: "d-1", Criterion: 1}}
		bare := e.Says()
		e.Reason = "REASON"
		golden.Record(t, strings.TrimSpace(e.Type+" "+e.Cause), fmt.Sprintf("%s\n%s\n%s", bare, e.Says(), e.DescribePause()))
	}
}

func TestUnmet_GateIsUnknownOnlyWithoutAResult(t *testing.T) {
	for unmet, want := range map[Unmet]stage.Reading{
		{ID: "ev-1"}:                {Text: "eval ev-1 passes", Is: "unknown", Holds: stage.Unknown, Why: "eval ev-1 has not passed"},
		{ID: "ev-1", Failing: true}: {Text: "eval ev-1 passes", Is: "no", Holds: stage.No, Why: "eval ev-1 is failing"},
		{ID: "d-1", Criterion: 2}:   {Text: "criterion 2 of decision d-1 is met", Is: "no", Holds: stage.No, Why: "criterion 2 of decision d-1 is not met"},
	} {
		if got := unmet.Gate(); got != want {
			t.Errorf("got  %+v\nwant %+v", got, want)
		}
	}
}

func TestEvent_NamesItsIncident(t *testing.T) {
	if got := (&Event{Incident: "i-1"}).Incidents(); !slices.Equal(got, []string{"i-1"}) {
		t.Errorf("got %q", got)
	}
	if got := (&Event{}).Incidents(); got != nil {
		t.Errorf("without an incident: got %q", got)
	}
}
