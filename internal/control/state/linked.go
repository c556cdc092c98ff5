package state

import (
	"fmt"
	"slices"

	"andon/api"
	"andon/correction"
	"andon/internal/control/entry"
	"andon/ledger"
	"andon/order"
)

// Links are the links that a correction has learned or refused.
type Links struct {
	Known    []api.Link
	Refused  []api.LinkMany
	Unlinked []string
}

func (l *Links) clone() *Links {
	if l == nil {
		return &Links{Known: []api.Link{}, Refused: []api.LinkMany{}, Unlinked: []string{}}
	}
	return &Links{slices.Clone(l.Known), slices.Clone(l.Refused), slices.Clone(l.Unlinked)}
}

func (r *Record) LinkList() []api.Link {
	if r.Learned == nil {
		return nil
	}
	return r.Learned.Known
}

func foldLinked(s *State, e ledger.Entry, b entry.LinkedBody, o *order.Order) (func(), error) {
	action, reason := "linked", fmt.Sprintf("found %d links to other callers", len(b.Links))
	switch len(b.Links) {
	case 0:
		action = "" // only links that are not followed
	case 1:
		reason = "found 1 link to other callers"
	}
	return s.relink(e, o, b.ID, action, reason, func(l *Links) {
		for _, w := range b.Links {
			l.Known = append(l.Known, api.Link{LinkWhy: w, At: e.At.UTC(), Entry: e.Seq})
			l.Refused = slices.DeleteFunc(l.Refused, func(m api.LinkMany) bool { return m.Link == w.Link })
		}
		l.Refused = append(l.Refused, b.Refused...)
	})
}

func foldUnlinked(s *State, e ledger.Entry, b entry.UnlinkedBody, o *order.Order) (func(), error) {
	return s.relink(e, o, b.ID, "unlinked", b.Link+": "+b.Reason, func(l *Links) {
		l.Known = slices.DeleteFunc(l.Known, func(v api.Link) bool { return v.Link == b.Link || v.Via == b.Link })
		l.Unlinked = append(l.Unlinked, b.Link)
	})
}

// relink changes the links of a correction. If action is "", the correction itself stays as
// it is.
func (s *State) relink(e ledger.Entry, o *order.Order, id, action, reason string, apply func(*Links)) (func(), error) {
	r := s.Correction(id)
	if r == nil || r.EndRecorded() {
		return nil, fmt.Errorf("correction %q is not active: %w", id, api.ErrInconsistent)
	}
	l := r.Learned.clone()
	apply(l)
	next := r.Correction
	next.Links = nil
	for _, v := range l.Known {
		next.Links = append(next.Links, v.Link)
	}
	slices.Sort(next.Links)
	if action == "" {
		return func() { r.Learned = l }, nil
	}
	o.Put = []correction.Correction{next.Ordered()}
	return func() {
		r.Learned = l
		s.replace(r, next, e, action, reason)
	}, nil
}

// replace puts a changed correction in force.
func (s *State) replace(r *Record, next correction.Correction, e ledger.Entry, action, reason string) {
	r.Correction, r.Measured = next, nil
	r.Revision, r.Changed = s.Revision, e.At.UTC()
	r.History = append(r.History, api.Change{At: e.At.UTC(), By: e.Actor, Action: action, Reason: reason, Entry: e.Seq})
	s.Weight -= r.weight
	r.weight = EncodedSize(&next)
	s.Weight += r.weight
}
