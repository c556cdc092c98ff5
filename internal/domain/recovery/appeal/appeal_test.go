package appeal_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/domain/monitoring/report"
	"andon/internal/domain/recovery/appeal"
	"andon/ledger"
)

func TestAppeal_FaultsNameTheFieldAndRepeatNothing(t *testing.T) {
	const id = "r-5f2a91c0-1k"
	for field, sent := range map[string][]appeal.Submission{
		"request": {{Request: "", Text: "why"}, {Request: "<b>" + id, Text: "why"}, {Request: id + strings.Repeat("k", 20), Text: "why"}},
		"text":    {{Request: id, Text: " \n"}, {Request: id, Text: strings.Repeat("<b>", report.MaxText)}},
		"contact": {{Request: id, Text: "why", Contact: strings.Repeat("<b>", report.MaxLine)}},
	} {
		for _, s := range sent {
			if f := s.Check(); f == nil || f.Field != field || strings.Contains(f.Detail, "<b>") {
				t.Errorf("%s: %v", field, f)
			}
		}
	}
	s := appeal.Submission{Request: " R-5F2A91C0-1K\n", Text: "why"}
	if f := s.Check(); f != nil || s.Request != id {
		t.Errorf("%v, %q", f, s.Request)
	}
}

// book writes entries into a Book.
type book struct {
	appeal.Book
	t   *testing.T
	seq uint64
}

func (k *book) apply(f func(), err error) {
	k.t.Helper()
	if err != nil {
		k.t.Fatal(err)
	}
	f()
	k.seq++
}

func (k *book) entry() ledger.Entry { return ledger.Entry{Seq: k.seq, At: time.Unix(int64(k.seq), 0)} }

func (k *book) receive(org string) report.Receipt {
	reference := new(appeal.Submission).Reference("")
	k.apply(k.FoldReceived(k.entry(), appeal.Received{ID: appeal.ID(reference), Reference: reference.Hash()}))
	k.apply(k.FoldLookedUp(k.entry(), appeal.LookedUp{ID: appeal.ID(reference), Call: &api.AppealedCall{Org: org}, Corrections: []string{"c-1"}}))
	return reference
}

func (k *book) decide(reference report.Receipt, outcome string) {
	k.apply(k.FoldDecided(k.entry(), appeal.Decided{ID: appeal.ID(reference), Outcome: outcome, Corrections: []string{"c-1"}, Origins: []api.AppealedOrigin{{Kind: "trigger", Name: "abuse"}}}))
}

func TestAppeal_EachCallerCountsOnceWithTheLatestOutcome(t *testing.T) {
	k := &book{t: t}
	expect := func(since time.Time, want string) {
		t.Helper()
		if got := fmt.Sprint(k.Outcomes(since)); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
	first, again, other := k.receive("acme"), k.receive("acme"), k.receive("globex")
	expect(time.Time{}, "{3 0 0 []}")
	k.decide(again, appeal.Overturned)
	k.decide(first, appeal.Overturned)
	k.decide(other, appeal.Upheld)
	expect(time.Time{}, "{0 1 1 [{{trigger abuse} 1 1}]}")
	later := k.entry().At
	k.decide(first, appeal.Upheld)
	expect(time.Time{}, "{0 2 0 [{{trigger abuse} 2 0}]}")
	expect(later, "{0 1 0 [{{trigger abuse} 1 0}]}")
}

func TestAppeal_OnlyTheReferenceFindsAnAppeal(t *testing.T) {
	k := &book{t: t}
	reference := k.receive("acme")
	if k.Find(report.Receipt(strings.ToLower(string(reference)))) == nil || k.Find(report.Receipt(appeal.ID(reference))) != nil || k.Find("") != nil {
		t.Error("the reference, in any case, and nothing else has to find it")
	}
	_, twice := k.FoldLookedUp(k.entry(), appeal.LookedUp{ID: appeal.ID(reference)})
	_, outcome := k.FoldDecided(k.entry(), appeal.Decided{ID: appeal.ID(reference), Outcome: appeal.Waiting})
	_, missing := k.FoldDecided(k.entry(), appeal.Decided{ID: "ap-1", Outcome: appeal.Upheld})
	if twice == nil || outcome == nil || missing == nil {
		t.Errorf("entries that do not fit: %v, %v, %v", twice, outcome, missing)
	}
}
