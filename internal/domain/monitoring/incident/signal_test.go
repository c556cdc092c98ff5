package incident

import (
	"testing"
	"time"
)

// TestASignalThatComesAgain checks what becomes of a signal with the key of an earlier one.
func TestASignalThatComesAgain(t *testing.T) {
	first := SignalSpec{Type: "alert", Source: "monitor", Title: "odd answers", Text: "two", Severity: Sev4, Dedup: "x", Data: []byte(`{"n": 1}`)}
	send := func(d *desk, x SignalSpec) *Signal {
		e := d.b.Receive(x, Meta{Seq: d.seq, At: d.now, Actor: "op-2"})
		d.do("op-2", e)
		if r, ok := e.(*SignalRepeated); ok {
			return d.b.Signal(r.Signal)
		}
		return d.b.Signal(e.(*SignalReceived).Signal)
	}
	closed := func(d *desk) { d.do("op-1", &CaseClosed{Case: "t-1", Reason: "benign"}) }
	for name, tc := range map[string]struct {
		before     func(d *desk)
		change     func(x *SignalSpec)
		id, in     string
		entry      uint64 // that has its words
		severity   Severity
		caseIs     Severity
		entriesOfK int
	}{
		"the same words":             {id: "s-1", in: "t-1", severity: Sev4, caseIs: Sev4, entriesOfK: 1},
		"data with other spaces":     {change: func(x *SignalSpec) { x.Data = []byte(`{"n":1}`) }, id: "s-1", in: "t-1", severity: Sev4, caseIs: Sev4, entriesOfK: 1},
		"new words, worse":           {change: func(x *SignalSpec) { x.Text, x.Severity = "many", Sev1 }, id: "s-1", in: "t-1", entry: 1, severity: Sev1, caseIs: Sev1, entriesOfK: 2},
		"less severe":                {change: func(x *SignalSpec) { x.Severity = "" }, id: "s-1", in: "t-1", severity: Sev4, caseIs: Sev4, entriesOfK: 1},
		"worse, after an assessment": {before: func(d *desk) { d.do("op-1", &CaseAssessed{Case: "t-1", Severity: Sev3, Text: "real"}) }, change: func(x *SignalSpec) { x.Severity = Sev2 }, id: "s-1", in: "t-1", entry: 2, severity: Sev2, caseIs: Sev2, entriesOfK: 3},
		"after its case was closed":  {before: closed, id: "s-2", in: "t-2", entry: 2, severity: Sev4, caseIs: Sev4, entriesOfK: 1},
		"an exercise with its key":   {change: func(x *SignalSpec) { x.Exercise = true }, id: "s-2", in: "t-2", entry: 1, severity: Sev4, caseIs: Sev4, entriesOfK: 1},
		"the same observation, sent again after its case was closed": {before: closed, change: func(x *SignalSpec) { x.ObservedAt = time.Date(2026, 11, 20, 12, 0, 0, 0, time.UTC) }, id: "s-1", in: "t-1", severity: Sev4, caseIs: Sev4, entriesOfK: 2},
	} {
		t.Run(name, func(t *testing.T) {
			d, x := newDesk(t), first
			send(d, first)
			if tc.before != nil {
				tc.before(d)
			}
			if tc.change != nil {
				tc.change(&x)
			}
			s := send(d, x)
			k := d.b.Case(s.Case)
			if s.ID != tc.id || s.Case != tc.in || s.Entry != tc.entry || s.Severity != tc.severity || k.Severity != tc.caseIs || len(k.Entries) != tc.entriesOfK {
				t.Errorf("%+v in %+v", s, k)
			}
			if dump(d.again(t)) != dump(d.b) {
				t.Error("the ledger gives another state")
			}
		})
	}
	t.Run("the key of a duplicate", func(t *testing.T) {
		d := newDesk(t)
		other := first
		other.Type, other.Dedup = "report", ""
		send(d, other)
		send(d, first)
		d.do("op-1", &CaseClosed{Case: "t-2", Reason: "duplicate", Of: "t-1"})
		if s := send(d, first); s.ID != "s-3" || s.Case != "t-1" {
			t.Errorf("%+v", s)
		}
	})
}
