package afteraction_test

import (
	"slices"
	"testing"
	"time"

	"andon/api"
	"andon/internal/domain/recovery/afteraction"
	"andon/ledger"
)

var friday = time.Date(2026, 11, 20, 12, 0, 0, 0, time.UTC)

func fold(t *testing.T, b *afteraction.Book, seq uint64, e afteraction.Event) {
	t.Helper()
	apply, err := b.Fold(ledger.Entry{Seq: seq, At: friday, Actor: "op-1"}, e)
	if err != nil {
		t.Fatal(err)
	}
	apply()
}

func TestAfterAction_WorkingDaysSkipTheWeekend(t *testing.T) {
	for from, want := range map[int]int{20: 27, 21: 27, 22: 27, 23: 30} {
		if got := afteraction.DueAfter(friday.AddDate(0, 0, from-20)); got != friday.AddDate(0, 0, want-20) {
			t.Errorf("from the %dth: %s", from, got)
		}
	}
}

func TestAfterAction_WhichEntriesRequireAReview(t *testing.T) {
	for _, tc := range []struct{ kind, body, want string }{
		{"probe.verdict", `{"state":"ineffective"}`, afteraction.Ineffective},
		{"probe.verdict", `{"state":"too_wide"}`, afteraction.TooWide},
		{"probe.verdict", `{"state":"effective"}`, ""},
		{"appeal.decided", `{"outcome":"overturned"}`, afteraction.Appeal},
		{"appeal.decided", `{"outcome":"upheld"}`, ""},
		{"restoration.breached", `{}`, afteraction.Breach},
		{"correction.lifted", `{}`, ""},
	} {
		var b afteraction.Book
		for range 2 {
			b.See(ledger.Entry{Type: tc.kind, Body: []byte(tc.body)}, []string{"c-1"})
		}
		if got := b.Reasons("c-1"); tc.want == "" && len(got) > 0 || tc.want != "" && (len(got) != 1 || got[0].Kind != tc.want) {
			t.Errorf("%s %s: %v", tc.kind, tc.body, got)
		}
	}
}

func TestAfterAction_Standing(t *testing.T) {
	var b afteraction.Book
	reasons := []api.AfterActionReason{{Kind: afteraction.Stop, At: friday, Entry: 1}}
	is := func(contained, now time.Time, state string, due time.Time) {
		t.Helper()
		if s, d := b.Standing("i-1", reasons, contained, now); s != state || !d.Equal(due) {
			t.Errorf("%s, due %s; want %s, due %s", s, d, state, due)
		}
	}
	monday, nextYear, none := friday.AddDate(0, 0, 3), friday.AddDate(1, 0, 0), time.Time{}
	is(none, monday, afteraction.Pending, none)
	is(monday, monday, afteraction.Draft, afteraction.DueAfter(monday))
	is(monday, nextYear, afteraction.Draft, none) // an earlier release has recorded it
	b.Reminded("after-action i-1")
	is(monday, nextYear, afteraction.Draft, afteraction.DueAfter(monday))
	fold(t, &b, 5, &afteraction.Completed{Review: "i-1", Waive: "a test"})
	is(monday, monday, afteraction.Waived, none)
	reasons = append(reasons, api.AfterActionReason{Kind: afteraction.Severity, At: friday})
	is(monday, monday, afteraction.Draft, afteraction.DueAfter(monday))
	fold(t, &b, 6, &afteraction.Completed{Review: "i-1"})
	is(monday, monday, afteraction.Complete, none)
	reasons = append(reasons, api.AfterActionReason{Kind: afteraction.Appeal, At: nextYear, Entry: 7})
	is(monday, nextYear, afteraction.Draft, afteraction.DueAfter(nextYear))
}

func TestAfterAction_EventsThatAreRefused(t *testing.T) {
	var b afteraction.Book
	ref, safe := afteraction.Ref{Review: "i-1"}, map[string]bool{"teaches_attack": false, "still_open": false, "identifies": false}
	fold(t, &b, 1, &afteraction.ActionSet{Ref: ref, ID: "ac-1", Text: "t", Owner: "op-1", Due: friday})
	fold(t, &b, 2, &afteraction.ActionSet{Ref: ref, ID: "ac-2", Text: "an idea"})
	fold(t, &b, 3, &afteraction.Decided{Ref: ref, Decision: afteraction.Public, Reason: "r", Text: "t", Hazards: safe})
	for field, events := range map[string][]afteraction.Event{
		"origins": {
			&afteraction.Answered{Ref: ref},
			&afteraction.Answered{Ref: ref, Origins: []string{"fate"}},
			&afteraction.Answered{Ref: ref, Origins: []string{"slip", "slip"}},
		},
		"let_through": {&afteraction.Answered{Ref: ref, LetThrough: []string{afteraction.NoCause, afteraction.Unread}}},
		"surprised":   {&afteraction.Answered{Ref: ref, Surprised: "\x1b[2J"}},
		"text": {
			&afteraction.ActionSet{Ref: ref, ID: "ac-3"},
			&afteraction.Decided{Ref: ref, Decision: afteraction.Limited, Reason: "r"},
		},
		"evidence": {&afteraction.ActionSet{Ref: ref, ID: "ac-1", Status: afteraction.ActionDone}},
		"owner":    {&afteraction.ActionSet{Ref: ref, ID: "ac-2", Status: afteraction.ActionDone, Evidence: "plan:1"}},
		"reason": {&afteraction.ActionSet{Ref: ref, ID: "ac-1", Status: afteraction.ActionDropped},
			&afteraction.ActionSet{Ref: ref, ID: "ac-1", Due: friday.Add(time.Hour)},
			&afteraction.Decided{Ref: ref, Decision: afteraction.Withheld}},
		"until":                  {&afteraction.Decided{Ref: ref, Decision: afteraction.Deferred, Reason: "r"}},
		"hazards.teaches_attack": {&afteraction.Decided{Ref: ref, Decision: afteraction.Limited, Reason: "r", Text: "t"}},
		"hazards.still_open":     {&afteraction.Decided{Ref: ref, Decision: afteraction.Public, Reason: "r", Text: "t", Hazards: map[string]bool{"teaches_attack": false, "still_open": true, "identifies": false}}},
	} {
		for _, e := range events {
			if _, err := b.Fold(ledger.Entry{At: friday}, e); err == nil || api.AsProblem(err).Field != field {
				t.Errorf("%+v: %v; want an error about %s", e, err, field)
			}
		}
	}
}

func TestAfterAction_UnfinishedFollowsEachChange(t *testing.T) {
	var b afteraction.Book
	ref := afteraction.Ref{Review: "i-1"}
	expect := func(after string, want int) {
		t.Helper()
		if got := len(slices.Collect(b.Unfinished())); got != want {
			t.Errorf("after %s, %d postmortems are unfinished, want %d", after, got, want)
		}
	}
	fold(t, &b, 1, &afteraction.ActionSet{Ref: ref, ID: "ac-1", Text: "add an eval", Owner: "op-1", Due: friday})
	fold(t, &b, 2, &afteraction.Completed{Ref: ref})
	expect("a completion with an open action item", 1)
	fold(t, &b, 3, &afteraction.ActionSet{Ref: ref, ID: "ac-1", Status: afteraction.ActionDone, Evidence: "plan:3"})
	expect("the last action item", 0)
	b.Reminded(afteraction.ItemReview + " i-1")
	expect("a reminder", 1)
	fold(t, &b, 4, &afteraction.Completed{Ref: ref})
	expect("a second completion", 0)
	deferred := api.DisclosureDecision{Decision: afteraction.Deferred, Reason: "not fixed everywhere", Until: friday.Add(time.Hour)}
	fold(t, &b, 5, &afteraction.Decided{Ref: ref, DisclosureDecision: deferred})
	expect("a deferred disclosure", 1)
}
