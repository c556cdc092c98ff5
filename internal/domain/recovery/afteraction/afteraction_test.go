package afteraction

import (
	"testing"
	"time"

	"andon/api"
	"andon/ledger"
)

var friday = time.Date(2026, 11, 20, 12, 0, 0, 0, time.UTC)

func fold(t *testing.T, b *Book, seq uint64, e Event) {
	t.Helper()
	apply, err := b.Fold(ledger.Entry{Seq: seq, At: friday, Actor: "op-1"}, e)
	if err != nil {
		t.Fatal(err)
	}
	apply()
}

func TestWorkingDaysSkipTheWeekend(t *testing.T) {
	for from, want := range map[int]int{20: 27, 21: 27, 22: 27, 23: 30} {
		if got := DueAfter(friday.AddDate(0, 0, from-20)); got != friday.AddDate(0, 0, want-20) {
			t.Errorf("from the %dth: %s", from, got)
		}
	}
}

func TestWhichEntriesRequireAReview(t *testing.T) {
	for _, tc := range []struct{ kind, body, want string }{
		{"probe.verdict", `{"state":"ineffective"}`, Ineffective}, {"probe.verdict", `{"state":"too_wide"}`, TooWide}, {"probe.verdict", `{"state":"effective"}`, ""},
		{"appeal.decided", `{"outcome":"overturned"}`, Appeal}, {"appeal.decided", `{"outcome":"upheld"}`, ""}, {"restoration.breached", `{}`, Breach}, {"correction.lifted", `{}`, ""},
	} {
		var b Book
		for range 2 {
			b.See(ledger.Entry{Type: tc.kind, Body: []byte(tc.body)}, []string{"c-1"})
		}
		if got := b.Reasons("c-1"); tc.want == "" && len(got) > 0 || tc.want != "" && (len(got) != 1 || got[0].Kind != tc.want) {
			t.Errorf("%s %s: %v", tc.kind, tc.body, got)
		}
	}
}

func TestStanding(t *testing.T) {
	var b Book
	reasons := []api.AfterActionReason{{Kind: Stop, At: friday, Entry: 1}}
	is := func(contained, now time.Time, state string, due time.Time) {
		t.Helper()
		if s, d := b.Standing("i-1", reasons, contained, now); s != state || !d.Equal(due) {
			t.Errorf("%s, due %s; want %s, due %s", s, d, state, due)
		}
	}
	monday, nextYear, none := friday.AddDate(0, 0, 3), friday.AddDate(1, 0, 0), time.Time{}
	is(none, monday, Pending, none)
	is(monday, monday, Draft, DueAfter(monday))
	is(monday, nextYear, Draft, none) // an earlier release has recorded it
	b.Reminded("after-action i-1")
	is(monday, nextYear, Draft, DueAfter(monday))
	fold(t, &b, 5, &Completed{Ref: Ref{"i-1"}, Waive: "a test"})
	is(monday, monday, Waived, none)
	reasons = append(reasons, api.AfterActionReason{Kind: Severity, At: friday})
	is(monday, monday, Draft, DueAfter(monday))
	fold(t, &b, 6, &Completed{Ref: Ref{"i-1"}})
	is(monday, monday, Complete, none)
	reasons = append(reasons, api.AfterActionReason{Kind: Appeal, At: nextYear, Entry: 7})
	is(monday, nextYear, Draft, DueAfter(nextYear))
}

func TestEventsThatAreRefused(t *testing.T) {
	var b Book
	ref, safe := Ref{"i-1"}, map[string]bool{"teaches_attack": false, "still_open": false, "identifies": false}
	fold(t, &b, 1, &ActionSet{ref, api.ActionChange{ID: "ac-1", Text: "t", Owner: "op-1", Due: friday}})
	fold(t, &b, 2, &ActionSet{ref, api.ActionChange{ID: "ac-2", Text: "an idea"}})
	fold(t, &b, 3, &Decided{ref, api.DisclosureDecision{Decision: Public, Reason: "r", Text: "t", Hazards: safe}})
	for field, events := range map[string][]Event{
		"origins":     {&Answered{Ref: ref}, &Answered{ref, api.AfterActionFindings{Origins: []string{"fate"}}}, &Answered{ref, api.AfterActionFindings{Origins: []string{"slip", "slip"}}}},
		"let_through": {&Answered{ref, api.AfterActionFindings{LetThrough: []string{NoCause, Unread}}}},
		"surprised":   {&Answered{ref, api.AfterActionFindings{Surprised: "\x1b[2J"}}},
		"text":        {&ActionSet{ref, api.ActionChange{ID: "ac-3"}}, &Decided{ref, api.DisclosureDecision{Decision: Limited, Reason: "r"}}},
		"evidence":    {&ActionSet{ref, api.ActionChange{ID: "ac-1", Status: ActionDone}}},
		"owner":       {&ActionSet{ref, api.ActionChange{ID: "ac-2", Status: ActionDone, Evidence: "plan:1"}}},
		"reason": {&ActionSet{ref, api.ActionChange{ID: "ac-1", Status: ActionDropped}}, &ActionSet{ref, api.ActionChange{ID: "ac-1", Due: friday.Add(time.Hour)}},
			&Decided{ref, api.DisclosureDecision{Decision: Withheld}}},
		"until":                  {&Decided{ref, api.DisclosureDecision{Decision: Deferred, Reason: "r"}}},
		"hazards.teaches_attack": {&Decided{ref, api.DisclosureDecision{Decision: Limited, Reason: "r", Text: "t"}}},
		"hazards.still_open":     {&Decided{ref, api.DisclosureDecision{Decision: Public, Reason: "r", Text: "t", Hazards: map[string]bool{"teaches_attack": false, "still_open": true, "identifies": false}}}},
	} {
		for _, e := range events {
			if _, err := b.Fold(ledger.Entry{At: friday}, e); err == nil || api.AsProblem(err).Field != field {
				t.Errorf("%+v: %v; want an error about %s", e, err, field)
			}
		}
	}
}
