package restorations

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"andon/authority"
	"andon/internal/control/core"
	"andon/internal/control/monitoring/signallog"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/monitoring/triage"
	"andon/internal/lib/slicesx"
	"andon/order"
	"andon/recovery/stage"
	"andon/signaltype"
)

const (
	complaint = "report.customer"
	otherType = "report.other"
	desk      = "op-desk"
)

// restoreReading starts a restoration whose gate reads the signals of some types. The first may be silent for an hour.
func (f *fixture) restoreReading(kinds ...string) {
	terms := slicesx.Map(kinds, func(kind string) string { return stage.Key(stage.Signals, kind) + " == 0" })
	f.restore(fmt.Sprintf(`"steps": [{"share": 1, "pass": %q}], "every": {%q: "1h"}`, strings.Join(terms, " && "), kinds[0]))
}

// receive writes a signal to the ledger. By default it is a complaint.
func (f *fixture) receive(sender string, spec incident.SignalSpec) {
	f.t.Helper()
	spec.Type = cmp.Or(spec.Type, complaint)
	spec.Source = "desk"
	spec.Title = "unsafe advice"
	e := f.State.Book().Receive(spec, incident.Meta{Seq: f.State.Size, At: f.now, Actor: sender})
	f.writeAs(sender, e.Type(), e)
}

// logSignal writes a signal to the signal log. By default it is a complaint from the desk.
func (f *fixture) logSignal(r signallog.Record) {
	f.t.Helper()
	r.Type = cmp.Or(r.Type, complaint)
	r.Via = cmp.Or(r.Via, desk)
	r.ObservedAt = cmp.Or(r.ObservedAt, f.now)
	f.must(f.signals.Append([]signallog.Record{r}))
}

func (f *fixture) countFact(kind string) stage.Fact {
	f.countSignals(f.record())
	return f.signalFact(f.State, f.record(), kind)
}

func about(model string) incident.Subject { return incident.Subject{Models: []string{model}} }

func TestCountSignals_OfTheLedger(t *testing.T) {
	type specs = []incident.SignalSpec
	lastWeek := time.Date(2029, 12, 25, 0, 0, 0, 0, time.UTC)
	keyed := incident.SignalSpec{Dedup: "k"}
	keyedForSmall := incident.SignalSpec{Dedup: "k", Subject: about("small")}
	for _, tc := range []struct {
		name, sender   string
		before, during specs
		want           int64
	}{
		{"two signals", desk, nil, specs{{}, {Count: 3, Subject: about("large")}}, 4},
		{"another type", desk, nil, specs{{Type: otherType}}, 0},
		{"another model", desk, nil, specs{{Subject: about("small")}}, 0},
		{"an exercise", desk, nil, specs{{Exercise: true}}, 0},
		{"a copy from the signal log", core.System, nil, specs{{Dedup: "g-1"}}, 0},
		{"observed before the stage", desk, nil, specs{{ObservedAt: lastWeek}}, 0},
		{"received before the stage", desk, specs{{}, keyed}, nil, 0},
		{"repeated only before the stage", desk, specs{keyed, keyed}, nil, 0},
		{"begun and repeated during the stage", desk, nil, specs{keyed, keyed}, 1},
		{"begun before and repeated during the stage", desk, specs{keyed}, specs{keyed}, 1},
		{"the same for another model", desk, specs{keyedForSmall}, specs{keyedForSmall}, 0},
	} {
		f := newFixture(t)
		for _, spec := range tc.before {
			f.receive(tc.sender, spec)
		}
		f.wait(time.Minute)
		f.restoreReading(complaint)
		for _, spec := range tc.during {
			f.countFact(complaint)
			f.receive(tc.sender, spec)
		}
		if got := f.countFact(complaint).Least; got != tc.want {
			t.Errorf("%s: counted %d, want %d", tc.name, got, tc.want)
		}
	}
}

func TestCountSignals_OfTheSignalLog(t *testing.T) {
	type records = []signallog.Record
	lastWeek := time.Date(2029, 12, 25, 0, 0, 0, 0, time.UTC)
	repeated := signallog.Record{Dedup: "k", Repeats: triage.RepeatsLogged}
	repeatedForSmall := signallog.Record{Dedup: "k", Repeats: triage.RepeatsLogged, Subject: about("small")}
	ended := signallog.Record{Dedup: "k", Repeats: triage.RepeatsLogged, EndedAt: lastWeek}
	for _, tc := range []struct {
		name    string
		records records
		want    int64
	}{
		{"two records", records{{}, {Count: 3, Subject: about("large")}}, 4},
		{"another model", records{{Subject: about("small")}}, 0},
		{"perhaps another model", records{{Subject: about("small"), Data: []byte(`{"` + incident.AnyModel + `":true}`)}}, 1},
		{"an exercise", records{{Exercise: true}}, 0},
		{"a copy for a case", records{{Via: core.System, Dedup: "g-1"}}, 0},
		{"observed before the stage", records{{ObservedAt: lastWeek, Dedup: "k"}}, 0},
		{"two without a key from before the stage", records{{ObservedAt: lastWeek}, {ObservedAt: lastWeek}}, 0},
		{"begun and repeated during the stage", records{{Dedup: "k"}, repeated}, 1},
		{"begun before and repeated during the stage", records{repeated}, 1},
		{"observed before and repeated during the stage", records{{ObservedAt: lastWeek, Dedup: "k"}, repeated}, 1},
		{"repeated for another model", records{repeatedForSmall, repeatedForSmall}, 0},
		{"repeated without a model", records{repeatedForSmall, repeated}, 1},
		{"repeated until it ended", records{repeated, ended, repeated}, 0},
		{"a repetition of a signal of the ledger", records{{Dedup: "k", Repeats: "s-1"}}, 0},
	} {
		f := newFixture(t)
		f.restoreReading(complaint)
		for _, r := range tc.records {
			f.logSignal(r)
		}
		if got := f.countFact(complaint).Least; got != tc.want {
			t.Errorf("%s: counted %d, want %d", tc.name, got, tc.want)
		}
	}
}

func TestCountSignals_StartsOverWithEachCount(t *testing.T) {
	f := newFixture(t)
	f.restoreReading(complaint)
	f.logSignal(signallog.Record{})
	f.countFact(complaint)
	f.play("opened")
	if got := f.signalFact(f.State, f.record(), complaint); got != (stage.Fact{Why: "the signals are still being counted"}) {
		t.Errorf("before counting again: got %+v", got)
	}
	if got := f.countFact(complaint); got != (stage.Fact{Value: int64(0)}) {
		t.Errorf("after counting again: got %+v", got)
	}
}

func (f *fixture) sendHeartbeat(sender, kind string) error {
	cl := f.call("")
	cl.R.SetPathValue("type", kind)
	cl.Op = f.addOperator(sender, authority.Reporter)
	_, err := f.sendBeat(cl)
	return err
}

func TestSignalFact_IsUnknownUnlessItsSourceWorks(t *testing.T) {
	const senders = noApprovals + `, "signal_senders": {"report.customer": ["desk"], "report.other": ["desk"]}`
	beatFor := func(kind string) func(*fixture) {
		return func(f *fixture) { f.must(f.sendHeartbeat("desk", kind)) }
	}
	signalFrom := func(sender string) func(*fixture) {
		return func(f *fixture) { f.receive(sender, incident.SignalSpec{Subject: about("small")}) }
	}
	for _, tc := range []struct {
		name, plan string
		send       func(*fixture)
		silence    time.Duration
		wantWhy    string
	}{
		{"nobody is named or heard", noApprovals, func(*fixture) {}, 0, "names nobody"},
		{"any sender's signal", noApprovals, signalFrom("op-stranger"), time.Hour, ""},
		{"a signal that is too old", noApprovals, signalFrom("op-stranger"), time.Hour + time.Second, "last reported"},
		{"the named sender's signal", senders, signalFrom(desk), 0, ""},
		{"another sender's signal", senders, signalFrom("op-stranger"), 0, "has not sent"},
		{"a heartbeat", senders, beatFor(complaint), 0, ""},
		{"a heartbeat for another type", senders, beatFor(otherType), 0, "has not sent"},
		{"a signal after an old heartbeat", senders, func(f *fixture) {
			beatFor(complaint)(f)
			f.wait(2 * time.Hour)
			signalFrom(desk)(f)
		}, 0, ""},
		{"a repetition", senders, func(f *fixture) {
			f.receive(desk, incident.SignalSpec{Dedup: "k", Subject: about("small")})
			f.countFact(complaint)
			f.wait(2 * time.Hour)
			f.receive(desk, incident.SignalSpec{Dedup: "k", Subject: about("small")})
		}, 0, ""},
		{"a new signal after an old one with a key", senders, func(f *fixture) {
			f.receive(desk, incident.SignalSpec{Dedup: "k", Subject: about("small")})
			f.wait(2 * time.Hour)
			signalFrom(desk)(f)
		}, 0, ""},
	} {
		f := newFixture(t)
		f.addOperator("desk", authority.Reporter)
		f.applyPlan(tc.plan)
		f.restoreReading(complaint, otherType)
		tc.send(f)
		f.wait(tc.silence)
		got := f.countFact(complaint)
		if (got.Value != nil) != (tc.wantWhy == "") || !strings.Contains(got.Why, tc.wantWhy) {
			t.Errorf("%s: got %+v", tc.name, got)
		}
	}
}

func TestSignalFact_IsUnknownIfGatewaysMayHaveMore(t *testing.T) {
	const kind = signaltype.FilterMatched
	const late, lost = "have not delivered", "were lost"
	for _, tc := range []struct {
		name    string
		age     time.Duration
		gaps    []order.SignalGap
		wantWhy string
	}{
		{"just in time", signalsLate, nil, ""},
		{"late", signalsLate + time.Millisecond, nil, late},
		{"lost signals of the type", 0, []order.SignalGap{{Type: kind, Lost: 1, Unnamed: 1}}, lost},
		{"an unknown loss of any type", 0, []order.SignalGap{{}}, lost},
		{"lost signals of another type", 0, []order.SignalGap{{Type: signaltype.ProviderRefused, Lost: 1}}, ""},
		{"signals that only lack their callers", 0, []order.SignalGap{{Unnamed: 1}}, ""},
	} {
		f := newFixture(t)
		f.restoreReading(kind, complaint)
		f.logSignal(signallog.Record{Subject: about("small")})
		f.beat(order.Beat{Gateway: "gw-1"})
		f.must(f.signals.Receive(&order.SignalBatch{Gateway: "gw-1", Boot: "a", Number: 1, Complete: new(tc.age.Milliseconds()), Gaps: tc.gaps}))
		if got := f.countFact(kind); (got.Value != nil) != (tc.wantWhy == "") || !strings.Contains(got.Why, tc.wantWhy) {
			t.Errorf("%s: got %+v", tc.name, got)
		}
		if got := f.countFact(complaint); got.Value == nil {
			t.Errorf("%s: signals from outside are affected: %+v", tc.name, got)
		}
	}
}

func TestSignalFact_IsUnknownIfTheLogIsDamaged(t *testing.T) {
	f := newFixture(t)
	f.restoreReading(complaint)
	f.countFact(complaint)
	f.counters["rs-1"].broken = "the log is damaged"
	if got := f.countFact(complaint); got != (stage.Fact{Why: "the log is damaged"}) {
		t.Errorf("got %+v", got)
	}
}

func TestSendBeat_OnlyFromNamedSenders(t *testing.T) {
	f := newFixture(t)
	f.applyPlan(`"signal_senders": {"report.customer": ["desk"]}`)
	for _, tc := range []struct{ sender, kind, want string }{
		{"stranger", complaint, "forbidden"},
		{"desk", otherType, "forbidden"},
		{"desk", strings.Repeat("x", 201), "invalid_field type"},
	} {
		if got := describeError(f.sendHeartbeat(tc.sender, tc.kind)); got != tc.want || len(f.beats) != 0 {
			t.Errorf("%s for %q: got %q, want %q", tc.sender, tc.kind, got, tc.want)
		}
	}
}

func TestNoteRecord_RemembersABoundedNumberOfKeys(t *testing.T) {
	o := ongoing{logged: make(map[signalKey]*incident.Signal, maxLoggedKeys)}
	for i := range maxLoggedKeys - 1 {
		o.logged[signalKey{source: strconv.Itoa(i)}] = nil
	}
	for _, key := range []string{"last", "beyond", "last"} {
		o.noteRecord(&signallog.Record{Dedup: key}, false)
	}
	if last := o.logged[signalKey{dedup: "last"}]; len(o.logged) != maxLoggedKeys || last == nil || last.Count != 2 {
		t.Errorf("%d keys are remembered, and the last has %+v", len(o.logged), last)
	}
}

func TestGoesOn_WhileASignalIsRepeatedOrAnAlertFires(t *testing.T) {
	now := time.Date(2030, 1, 1, 12, 0, 0, 0, time.UTC)
	ago := func(minutes time.Duration) time.Time { return now.Add(-minutes * time.Minute) }
	const alert = signaltype.AlertFiring
	for name, tc := range map[string]struct {
		signal incident.Signal
		want   bool
	}{
		"an alert at the end of its silence": {incident.Signal{Type: alert, LastAt: ago(60)}, true},
		"an alert that is silent for longer": {incident.Signal{Type: alert, LastAt: ago(61)}, false},
		"a watchdog":                         {incident.Signal{Type: alert, LastAt: now, Severity: incident.Sev4}, false},
		"a minor alert about a model":        {incident.Signal{Type: alert, LastAt: now, Severity: incident.Sev4, Subject: about("large")}, true},
		"an alert that expired in an outage": {incident.Signal{Type: alert, Count: 2, LastAt: ago(9), EndedAt: ago(5)}, true},
		"another signal that did":            {incident.Signal{Type: complaint, Count: 2, LastAt: ago(9), EndedAt: ago(5)}, false},
	} {
		if got := goesOn(&tc.signal, ago(10), now, ago(1), time.Hour); got != tc.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
