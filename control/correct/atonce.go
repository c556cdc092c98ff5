package correct

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"sort"
	"time"

	"andon/api"
	"andon/control/core"
	"andon/control/preview"
	"andon/control/state"
	"andon/correction"
)

// atOnce is within which time two operators do the same without knowing of each other.
const atOnce = time.Minute

// doneAlready returns a correction that another operator has just made, and that does everything
// that a new one would; nil if there is none. One that reaches others, lasts longer or belongs to
// another incident is never the same; nor is a narrower one, which has to stay if the other is lifted.
func (c *Service) doneAlready(s *state.State, op *state.Operator, cor correction.Correction, now time.Time) *state.Record {
	var recent []*state.Record
	first := sort.Search(len(s.List), func(i int) bool { return now.Sub(s.List[i].Created()) <= atOnce })
	for _, r := range slices.Backward(s.List[first:]) {
		if r.Kind == cor.Kind && r.CreatedBy != op.ID && r.With == "" && r.StateAt(c.EarliestNow()) == "active" {
			recent = append(recent, r)
		}
	}
	if recent == nil {
		return nil
	}
	cor, err := c.preview.Check(cor, now)
	if err != nil || CheckIncident(s, op, &cor) != nil {
		return nil // the command will return the error
	}
	names := c.fleet.ModelNames()
	for _, r := range recent {
		if !core.UndoAlone(s, s.Operators[r.CreatedBy], r).IsZero() { // the other operator could end it without asking this one
			continue
		}
		is := asAsked(s, r)
		if sameIncident(s, r, cor.Incident) && saysAsMuch(is, cor, now) && preview.CallersReached(names, &cor).AllReachedBy(&is) && preview.CallersReached(names, &is).AllReachedBy(&cor) {
			return r
		}
	}
	return nil
}

// sameIncident reports whether a correction belongs to an incident; "" stands for any.
func sameIncident(s *state.State, r *state.Record, id string) bool {
	in := s.Book().Root(id)
	return id == "" || in != nil && s.Book().Root(s.Book().IncidentOf(r.ID)) == in
}

// saysAsMuch reports whether a correction in force does as much to the callers whom it reaches as a
// new one, lasts as long, is reviewed as soon, and tells them the same. Every field that is not named
// here has to be equal.
func saysAsMuch(is, cor correction.Correction, now time.Time) bool {
	if !is.ExpiresAt.IsZero() && (cor.ExpiresAt.IsZero() || cor.ExpiresAt.After(is.ExpiresAt.Add(atOnce))) ||
		!cor.ReviewBy.IsZero() && (is.ReviewBy.IsZero() || cor.ReviewBy.Before(is.ReviewBy.Add(-atOnce))) || cor.StartsAt.After(now) {
		return false
	}
	cor.PublicReason, cor.LegalOrder, cor.Ticket = cmp.Or(cor.PublicReason, is.PublicReason), cmp.Or(cor.LegalOrder, is.LegalOrder), cmp.Or(cor.Ticket, is.Ticket)
	if is.Fallback == correction.NoFallback && cor.Fallback == "" { // the strictest
		cor.Fallback = is.Fallback
	}
	if cor.Level() >= 2 && is.Level() >= 3 && is.Level() >= cor.Level() {
		cor.Params = is.Params
	}
	for _, c := range []*correction.Correction{&is, &cor} {
		c.Scope, c.Except, c.Share, c.Incident = correction.Scope{}, nil, 0, "" // the caller compares these
		c.StartsAt, c.ReviewBy, c.ExpiresAt, c.AppliedAt = time.Time{}, time.Time{}, time.Time{}, time.Time{}
		c.ID, c.Reason, c.Mode = "", "", cmp.Or(c.Mode, correction.Enforce)
		c.Links, c.Reached, c.ReachedMore, c.Needs, c.PseudonymKey = nil, nil, false, nil, "" // follow from the others
	}
	return reflect.DeepEqual(is, cor)
}

// alreadyWarning says that a correction does what a new one would, which was not made.
func alreadyWarning(s *state.State, r *state.Record, now time.Time) api.Warning {
	return api.Warning{Code: "already", Detail: fmt.Sprintf("%s does this already, made by %s %d s ago; nothing was added", r.ID, s.NameOf(r.CreatedBy), max(1, int(now.Sub(r.Created()).Seconds())))}
}
