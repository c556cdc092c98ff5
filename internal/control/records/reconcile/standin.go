package reconcile

import (
	"reflect"
	"slices"
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/control/state"
	"andon/order"
)

// A gateway of the first release holds stand-ins (correction.StandIn) for corrections that it
// cannot read. If it is updated after a restore, it hands in those, not what operators made.

// onlyStandsIn reports whether c, which a gateway held, is the first release's stand-in for the
// ledger's correction of the same id, and cannot hide a change that made that one stricter.
func onlyStandsIn(s *state.State, held *order.State, c *correction.Correction) bool {
	r := s.Correction(c.ID)
	if r == nil || r.EndRecorded() && !r.Changed.After(held.IssuedAt) {
		return false
	}
	if first := r.History[0]; first.Action != "recovered" && first.At.After(held.IssuedAt) { // another correction, which got the same id after the restore
		return false
	}
	own := new(r.Correction.Ordered()).WithListed(s.ListsPseudonyms)
	form, beyond := correction.StandIn(own, nil)
	if form == own || slices.ContainsFunc(state.ListNames(own), func(name string) bool { return !sameList(s, held, name) }) {
		return false
	}
	if beyond != nil && mayHideChange(s, held, r, form) {
		return false
	}
	only := func(c *correction.Correction) *order.State {
		return &order.State{Corrections: []*correction.Correction{c}}
	}
	return len(order.Forgotten(only(c), only(form), order.Since{}).Corrections) == 0
}

// mayHideChange reports whether r can have become stricter while its stand-in, form, stayed the same.
// Scopes gain no values and exceptions are not removed, except by a return to an earlier form.
func mayHideChange(s *state.State, held *order.State, r *state.Record, form *correction.Correction) bool {
	hadOtherForm := slices.ContainsFunc(r.History, func(h api.Change) bool {
		return h.Action == "excepted" || h.Action == "recovered" && held.IssuedAt.After(s.Restored.Since(state.RecoveredCorrection, r.ID, h.At))
	})
	return hadOtherForm || len(form.Params.Linked) != len(r.Params.Linked) || form.Share != r.Share ||
		r.Scope.Sessions != nil || len(r.Returned) > 0 || r.Action() == correction.ActionAllowOnly
}

// sameList reports whether a list has the same entries in the ledger and in a gateway's state.
func sameList(s *state.State, held *order.State, name string) bool {
	cur := s.Lists[name]
	return cur != nil && slices.ContainsFunc(held.Lists, func(l order.ListRef) bool { return l.Name == name && l.Digest == cur.Digest })
}

// markPseudonyms marks those of a gateway's lists that may hold pseudonyms. The first release gets
// no such mark, but a stand-in without lists for each correction that names the list. Without the
// mark, the ledger's correction would not reach the pseudonyms once the stand-in is dropped.
func markPseudonyms(s *state.State, held *order.State, lists []order.ListRef) {
	for _, c := range held.Corrections {
		r := s.Correction(c.ID)
		if r == nil || len(c.Scope.Lists) > 0 {
			continue
		}
		for i := range lists {
			if l := &lists[i]; l.Dimension == "users" && r.ListsPseudonyms(func(name string) bool { return name == l.Name }) {
				l.Pseudonyms = true
			}
		}
	}
}

// otherForm returns api.Recovered's Beside or its StandIn. A stand-in has no Beside, since it
// must not replace the correction that it stands in for.
func otherForm(s *state.State, i *api.Recovered) (backups, standIn string) {
	backups = beside(s, i)
	if i.Kind != state.RecoveredCorrection || i.Ended {
		return backups, ""
	}
	c := &s.Correction(i.ID).Correction
	ignored := []string{ // a recovery adds the first and removes the others
		correction.NeedsSharedDraw, correction.NeedsReturned, correction.NeedsReturnedNames, correction.NeedsReturnedJudges, correction.NeedsReturnedExcept,
	}
	if c.Lacks(ignored) != nil {
		return backups, ""
	}
	if backups != "" {
		own := s.Correction(backups).WithListed(s.ListsPseudonyms)
		form, beyond := correction.StandIn(own, ignored)
		if beyond != nil && (own.Scope.Sessions != nil || reflect.DeepEqual(form.Scope, c.Scope)) {
			return "", "Correction " + i.ID + " is a stricter substitute for " + backups + " that was recovered from an older gateway, and it also affects other callers. Check that " +
				backups + " has any changes made after the backup. Then drop the substitute, which leaves " + backups + " active"
		}
	}
	if strings.HasSuffix(c.Scope.When, "(users.size() > 0)") {
		return "", "Correction " + i.ID + " looks like a stricter substitute from an older gateway that cannot match pseudonyms, so it also affects other end users. " +
			"Create the correction again for the intended users, and then drop the substitute"
	}
	return backups, ""
}
