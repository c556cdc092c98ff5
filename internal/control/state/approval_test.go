package state

import (
	"encoding/json/v2"
	"errors"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/authority"
	"andon/internal/control/entry"
	"andon/ledger"
)

var askedAt = time.Date(2026, 11, 20, 12, 0, 0, 0, time.UTC)

// nextEntryBy returns the entry that would follow the state's last one, an hour after askedAt.
func nextEntryBy(t *testing.T, s *State, actor, kind string, body any) ledger.Entry {
	t.Helper()
	data, err := json.Marshal(body)
	check(t, err)
	return ledger.Entry{Seq: s.Size, At: askedAt.Add(time.Hour), Actor: actor, Type: kind, Body: data}
}

func foldEntryBy(t *testing.T, s *State, actor, kind string, body any) ledger.Entry {
	t.Helper()
	e := nextEntryBy(t, s, actor, kind, body)
	_, err := s.Fold(e)
	check(t, err)
	return e
}

func addApprover(s *State, id string) *Operator {
	op := &Operator{ID: id, Name: id, Roles: authority.SetOf(authority.Approver)}
	op.Tenures = op.Tenures.Begin(op.Roles, time.Time{})
	s.Operators[id] = op
	s.OperatorList = append(s.OperatorList, id)
	return op
}

func newLiftRequest(id string) entry.AskedBody {
	return entry.AskedBody{ID: id, Act: authority.Loosen, Do: "lift", Subject: "c-1", What: []byte("{}"), Takes: authority.Answer{Approvals: 3}}
}

func TestApprovalEntries_MustFitTheState(t *testing.T) {
	t.Parallel()
	s := New()
	foldEntryBy(t, s, "ann", entry.TypeAsked, newLiftRequest("a-1"))
	foldEntryBy(t, s, "ann", entry.TypeRetracted, entry.AnsweredBody{ID: "a-1"})
	s.Insert(&Record{ID: "c-1", History: []api.Change{{At: askedAt}}})
	for _, tc := range []struct {
		name, kind string
		body       any
	}{
		{"request without an ID", entry.TypeAsked, newLiftRequest("")},
		{"request with a used ID", entry.TypeAsked, newLiftRequest("a-1")},
		{"approval of an unknown request", entry.TypeGiven, entry.AnsweredBody{ID: "a-2"}},
		{"approval of a withdrawn request", entry.TypeGiven, entry.AnsweredBody{ID: "a-1"}},
		{"end of an unknown request", entry.TypeCarried, entry.EndedBody{ID: "a-2"}},
		{"end of a withdrawn request", entry.TypeCarried, entry.EndedBody{ID: "a-1"}},
		{"new rules for an unknown correction", entry.TypeRuled, entry.RuledBody{ID: "c-2"}},
		{"new rules for a correction without any", entry.TypeRuled, entry.RuledBody{ID: "c-1"}},
		{"unknown correction is overdue", entry.TypeOverdue, entry.OverdueBody{ID: "c-2"}},
		{"correction that needs nothing is overdue", entry.TypeOverdue, entry.OverdueBody{ID: "c-1"}},
	} {
		if _, err := s.Fold(nextEntryBy(t, s, "bea", tc.kind, tc.body)); !errors.Is(err, api.ErrInconsistent) {
			t.Errorf("%s: got %v", tc.name, err)
		}
	}
}

func TestApprovalEntries_AboutUnknownRecordsCanBeDescribed(t *testing.T) {
	t.Parallel()
	s := New()
	if got := s.Tell(nextEntryBy(t, s, "bea", entry.TypeGiven, entry.AnsweredBody{ID: "a-1"})).Text; got != "approval request a-1 was approved" {
		t.Errorf("got %q", got)
	}
	for kind, want := range map[string]int{entry.TypeCarried: 1, entry.TypeLapsed: 1, entry.TypeReviewDue: 0} {
		if got := s.Alerts(nextEntryBy(t, s, "bea", kind, map[string]string{"id": "a-1"})); len(got) != want {
			t.Errorf("%s: got %+v, want %d alerts", kind, got, want)
		}
	}
}

func TestApprovalEntries_CountThoseWhoWereOperatorsThen(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name   string
		change func(*State)
		want   string
	}{
		{"still an operator", func(*State) {}, "(2 of 3)"},
		{"removed before", func(s *State) { s.Operators["bea"].Removed = askedAt }, "(1 of 3)"},
		{"removed afterwards", func(s *State) { s.Operators["bea"].Removed = askedAt.Add(2 * time.Hour) }, "(2 of 3)"},
		{"unknown", func(s *State) { delete(s.Operators, "bea") }, "(1 of 3)"},
	} {
		s := New()
		addApprover(s, "bea")
		addApprover(s, "cem")
		foldEntryBy(t, s, "ann", entry.TypeAsked, newLiftRequest("a-1"))
		foldEntryBy(t, s, "bea", entry.TypeGiven, entry.AnsweredBody{ID: "a-1"})
		second := foldEntryBy(t, s, "cem", entry.TypeGiven, entry.AnsweredBody{ID: "a-1"})
		tc.change(s)
		if got := s.Tell(second).Text; !strings.HasSuffix(got, tc.want) {
			t.Errorf("%s: got %q, want %q", tc.name, got, tc.want)
		}
	}
}

func TestApprovalEntries_TextsAndAlerts(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		kind          string
		body          any
		text          string
		alarms, overs int
	}{
		{entry.TypeGiven, entry.AnsweredBody{ID: "a-1"}, "was approved (1 of 3)", 0, 0},
		{entry.TypeDeclined, entry.AnsweredBody{ID: "a-1"}, "was declined", 0, 1},
		{entry.TypeRetracted, entry.AnsweredBody{ID: "a-1"}, "was withdrawn", 0, 1},
		{entry.TypeCarried, entry.EndedBody{ID: "a-1"}, "was approved and applied (requested by ann in approval request a-1)", 0, 1},
		{entry.TypeFailed, entry.EndedBody{ID: "a-1"}, "can no longer be applied", 0, 1},
		{entry.TypeLapsed, entry.EndedBody{ID: "a-1"}, "was not approved in time", 1, 1},
		{entry.TypeLapsed, entry.EndedBody{ID: "a-1", Overdue: true}, "was not approved in time", 1, 0},
	} {
		s := New()
		foldEntryBy(t, s, "ann", entry.TypeAsked, newLiftRequest("a-1"))
		e := foldEntryBy(t, s, "bea", tc.kind, tc.body)
		alarms, overs := 0, 0
		for _, alert := range s.Alerts(e) {
			if alert.Over {
				overs++
			} else {
				alarms++
			}
		}
		if text := s.Tell(e).Text; text != "approval request a-1 "+tc.text || alarms != tc.alarms || overs != tc.overs {
			t.Errorf("%+v: got %q with %d alarms and %d ends of alerts", tc, text, alarms, overs)
		}
	}
}

func TestOverdueReview_AlertsOnlyIfSomeoneCanReview(t *testing.T) {
	t.Parallel()
	for of, want := range map[string]string{"pull": "justified: Model stopped.", "break-glass": "justified: ann used break-glass."} {
		s := New()
		addApprover(s, "ann")
		review := addReview(s, api.Review{Of: of, Says: "Model stopped", By: "ann", At: askedAt})
		due := nextEntryBy(t, s, System, entry.TypeReviewDue, entry.ReviewDueBody{ID: review.ID})
		if got := s.Alerts(due); len(got) != 0 {
			t.Errorf("%s, without another operator: got %+v", of, got)
		}
		addApprover(s, "bea")
		if got := s.Alerts(due); len(got) != 1 || !strings.HasSuffix(got[0].Text, want) {
			t.Errorf("%s: got %+v, want %q", of, got, want)
		}
	}
}

func TestPendingAct_Concerns(t *testing.T) {
	t.Parallel()
	request := PendingAct{Subject: "c-1", Subjects: []string{"c-2", ""}}
	for id, want := range map[string]bool{"c-1": true, "c-2": true, "c-3": false, "": false} {
		if got := request.Concerns(id); got != want {
			t.Errorf("%q: got %t", id, got)
		}
	}
}

func TestRecord_WithoutARatification(t *testing.T) {
	t.Parallel()
	r := Record{History: []api.Change{{At: askedAt}}}
	if !r.Since().Equal(askedAt) || r.RuledBy() != nil {
		t.Errorf("got %v and %v", r.Since(), r.RuledBy())
	}
}

func TestRecord_LapsedOnlyIfAndonLiftedItAsUnconfirmed(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name, gone, by string
		unratified     bool
		want           bool
	}{
		{"lapsed", "lifted", System, true, true},
		{"lifted by Andon for another reason", "lifted", System, false, false},
		{"lifted by an operator", "lifted", "ann", true, false},
		{"expired", "expired", System, true, false},
	} {
		r := Record{Gone: tc.gone, History: []api.Change{{By: tc.by}}, unratified: tc.unratified}
		if got := r.Lapsed(); got != tc.want {
			t.Errorf("%s: got %t", tc.name, got)
		}
	}
}

func TestRecord_SeenByOthersOnlyThroughTheirConfirmation(t *testing.T) {
	t.Parallel()
	for change, want := range map[api.Change]bool{
		{Action: "ratified", By: "bea"}: true,
		{Action: "ratified", By: "ann"}: false,
		{Action: "extended", By: "bea"}: false,
	} {
		r := Record{CreatedBy: "ann", History: []api.Change{change}}
		if got := r.SeenByOthers(); got != want {
			t.Errorf("%+v: got %t", change, got)
		}
	}
}

// The API shows only the first 500, so the order decides which requests it lists.
func TestApprovalsBackward_IgnoresTheOrderOfEnding(t *testing.T) {
	t.Parallel()
	const requests = 2*approvalsPerGroup + 20
	random := rand.New(rand.NewPCG(1, 2))
	s := New()
	for n := range requests {
		foldEntryBy(t, s, "ann", entry.TypeAsked, newLiftRequest("a-"+strconv.Itoa(n+1)))
	}
	for _, position := range random.Perm(requests) {
		id := s.ApprovalAt(position).ID
		switch random.IntN(4) {
		case 0:
			foldEntryBy(t, s, "ann", entry.TypeRetracted, entry.AnsweredBody{ID: id})
		case 1:
			foldEntryBy(t, s, "system", entry.TypeLapsed, entry.EndedBody{ID: id})
		case 2:
			foldEntryBy(t, s, "system", entry.TypeLapsed, entry.EndedBody{ID: id, Overdue: true})
		}
	}
	for _, state := range []string{ActOpen, ActWithdrawn, "lapsed"} {
		want := slices.Collect(s.ApprovalsBackward(""))
		want = slices.DeleteFunc(want, func(p *PendingAct) bool { return p.State != state })
		got := slices.Collect(s.ApprovalsBackward(state))
		if len(want) == 0 || !slices.Equal(got, want) {
			t.Errorf("the %d %s requests differ from the %d in the list of all requests", len(got), state, len(want))
		}
	}
}
