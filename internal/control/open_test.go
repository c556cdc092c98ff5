package control

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"andon/authority"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/paged"
	"andon/ledger"
	"andon/order"
)

// openIsKnown compares the state's index of open items and their deadlines with a search
// through all items.
func openIsKnown(s *state.State) error {
	type item struct {
		id  string
		due time.Time
	}
	walked := map[int][]item{}
	add := func(kind int, open, done bool, id string, due time.Time) {
		if done {
			due = time.Time{}
		}
		if open {
			walked[kind] = append(walked[kind], item{id, due})
		}
	}
	if want := slices.DeleteFunc(slices.Collect(s.CorrectionsFrom(0)), func(r *state.Record) bool { return r.Gone != "" }); !slices.Equal(s.Unended, want) {
		return fmt.Errorf("%d corrections have not ended, and a walk finds %d, or others", len(s.Unended), len(want))
	}
	for r := range s.CorrectionsFrom(0) {
		add(state.OpenEnd, r.Gone == "" && !r.ExpiresAt.IsZero(), false, r.ID, r.ExpiresAt)
		add(state.OpenLook, r.Gone == "" && !r.ReviewBy.IsZero() && r.Mode != correction.Shadow, false, r.ID, r.ReviewBy)
		decision := s.Decision.All.Of(r.ID)
		hasCriteria := len(r.Criteria) > 0 || decision != nil && len(decision.Criteria) > 0
		awaitsCriteria := !r.PostponedExpiry.IsZero() || s.ExpiryAwaitsCriteria(r)
		add(state.OpenCriteria, r.Gone == "" && (hasCriteria || awaitsCriteria) && !r.PlannedExpiry().IsZero(), true, r.ID, time.Time{})
		if u := r.Ratification; u != nil {
			add(state.OpenRatification, r.Gone == "" && len(u.By) < u.Approvals, u.Overdue, r.ID, u.Until)
		}
	}
	for position := range s.CountApprovals() {
		p := s.ApprovalAt(position)
		add(state.OpenApproval, p.State == "open", p.Overdue, p.ID, p.Until)
	}
	for _, id := range s.Authority.Reviewed {
		v := s.Authority.Reviews[id]
		add(state.OpenReview, v.Finding == "", v.Overdue, id, v.Due)
	}
	for _, d := range s.Decision.All.List() {
		add(state.OpenDecision, d.State == incident.DecisionOpen, d.Overdue != "", d.ID, d.Deadline)
	}
	for id := range paged.All(&s.Playbook.List) {
		add(state.OpenRun, paged.Get(&s.Playbook.Runs, id).Live(), true, id, time.Time{})
	}
	for _, id := range s.CaseList {
		k, due := s.Cases[id], time.Time{}
		if m := k.Motion; m != nil && m.Then == authority.Stay {
			due = m.Until
		}
		add(state.OpenCase, k.Live(), false, id, due)
	}
	for kind := range s.Open {
		all := walked[kind]
		at := []time.Time{{}}
		for _, x := range all {
			at = append(at, x.due, x.due.Add(-1))
		}
		for _, by := range at {
			var due []string
			for _, x := range all {
				if !x.due.IsZero() && !by.Before(x.due) {
					due = append(due, x.id)
				}
			}
			if got := s.Open[kind].Due(by); !same(kind, got, due) {
				return fmt.Errorf("of kind %d %v are due at %s, and a walk finds %v", kind, got, by, due)
			}
		}
		var ids []string
		for _, x := range all {
			ids = append(ids, x.id)
		}
		if got := s.Open[kind].IDs(); !same(kind, got, ids) {
			return fmt.Errorf("of kind %d %v are open, and a walk finds %v", kind, got, ids)
		}
	}
	return nil
}

// same compares in order, except for kinds of which items can open again.
func same(kind int, a, b []string) bool {
	if kind == state.OpenCriteria || kind == state.OpenEnd || kind == state.OpenRatification || kind == state.OpenLook {
		slices.Sort(a)
		slices.Sort(b)
	}
	return slices.Equal(a, b)
}

// Entries that the released ledgers do not have while something is open.
func TestOpenAfterRareEntries(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	cor := func(id string) correction.Correction {
		c, err := correction.Parse([]byte(stopLarge))
		must(t, err)
		c.ID, c.ExpiresAt = id, now.Add(time.Hour)
		return c
	}
	ruling := &entry.Ratification{Approvals: 1, Until: now.Add(time.Minute)}
	s := state.New()
	for _, x := range []struct {
		kind                 string
		body                 any
		ending, ratification []string
	}{
		{entry.TypeCreated, entry.CreatedBody{Correction: cor("c-1"), Ratification: ruling}, []string{"c-1"}, []string{"c-1"}},
		{entry.TypeOverdue, entry.OverdueBody{ID: "c-1"}, []string{"c-1"}, []string{"c-1"}},
		{entry.TypeCreated, entry.CreatedBody{Correction: cor("c-2"), Replaces: []string{"c-1"}}, []string{"c-2"}, []string{}},
		{entry.TypeRecovered, entry.RecoveredBody{Revision: 9, Head: order.Hash{1}, Corrections: []correction.Correction{cor("c-3")}}, []string{"c-2", "c-3"}, []string{}},
		{entry.TypeKeptOn, entry.KeptOnBody{ID: "c-3", Ratification: ruling}, []string{"c-2", "c-3"}, []string{"c-3"}},
	} {
		_, err := s.Fold(ledger.Entry{Seq: s.Size, At: now, Type: x.kind, Actor: "op-1", Body: core.Body(x.body)})
		must(t, err)
		must(t, openIsKnown(s))
		if ending, ratification := s.Open[state.OpenEnd].IDs(), s.Open[state.OpenRatification].IDs(); !slices.Equal(ending, x.ending) || !slices.Equal(ratification, x.ratification) {
			t.Errorf("after %s %v end by themselves, and %v are to be ratified", x.kind, ending, ratification)
		}
	}
}
