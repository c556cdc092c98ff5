package state

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/control/entry"
	"andon/correction"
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

// Subjects returns a policy that only checks whether a caller is affected by a correction,
// including these links. It returns nil if a key alone does not tell.
func Subjects(cor *correction.Correction, links ...string) *correction.Policy {
	probe := *cor
	probe.ID, probe.Mode, probe.Links, probe.StartsAt, probe.ExpiresAt = "probe", "", links, time.Time{}, time.Time{}
	who := func(s correction.Scope) correction.Scope {
		s.Models, s.Versions, s.Surfaces, s.Tools, s.UseCases, s.When = nil, nil, nil, nil, nil, ""
		return s
	}
	if probe.Scope = who(probe.Scope); len(probe.Scope.Orgs)+len(probe.Scope.Users)+len(probe.Scope.Keys)+len(probe.Scope.Tiers)+
		len(probe.Scope.IPs)+len(probe.Scope.Countries)+len(probe.Scope.Attributes)+len(probe.Scope.Lists) == 0 {
		probe.Scope.All = true
	}
	probe.Except = probe.Except.MapAlternatives(func(s correction.Scope) (correction.Scope, bool) {
		s = who(s)
		return s, len(s.Orgs)+len(s.Users)+len(s.Keys)+len(s.Tiers)+len(s.IPs)+len(s.Countries)+len(s.Attributes)+len(s.Lists) > 0
	})
	p, err := correction.Compile([]correction.Correction{probe})
	if err != nil {
		return nil
	}
	return p
}

// Reaches reports whether a policy refuses the holder of a key for these use cases.
func Reaches(p *correction.Policy, k *order.Key, uses []string, v *correction.Verdict) bool {
	q := correction.Request{Org: k.Org, Key: k.ID, Tier: k.Tier, Surface: k.Surface, Attributes: k.Attributes, UseCases: uses}
	if k.User != "" {
		q.Users = []string{k.User}
		if f := correction.FoldUser(k.User); f != k.User {
			q.Folded = []string{f}
		}
	}
	p.Decide(&q, correction.At(time.Unix(1<<30, 0)), v)
	return !v.Allowed()
}

// LinkValues returns the links by which a caller can be recognised.
func LinkValues(cor *correction.Correction, org string, attributes []string) (out []string) {
	for _, name := range cor.Params.Linked {
		if name == "org" && org != "" {
			out = append(out, "org="+org)
		}
		for _, a := range attributes {
			if n, v, _ := strings.Cut(a, "="); n == name && name != "org" && v != "" {
				out = append(out, a)
			}
		}
	}
	// A value that is the correction's only subject is matched without a link.
	s := &cor.Scope
	given := len(s.Users) + len(s.Keys) + len(s.Tiers) + len(s.IPs) + len(s.Countries) + len(s.Lists)
	return slices.DeleteFunc(out, func(l string) bool {
		org, isOrg := strings.CutPrefix(l, "org=")
		return isOrg && slices.Contains(s.Orgs, org) && given+len(s.Attributes) == 0 ||
			!isOrg && slices.Contains(s.Attributes, l) && given+len(s.Orgs) == 0
	})
}

func (r *Record) LinkList() []api.Link {
	if r.Learned == nil {
		return nil
	}
	return r.Learned.Known
}

func foldLinked(s *State, e ledger.Entry, b entry.LinkedBody, o *order.Order) (func(), error) {
	action, reason := "linked", fmt.Sprintf("%d links learned", len(b.Links))
	switch len(b.Links) {
	case 0:
		action = "" // only links that are not followed
	case 1:
		reason = "1 link learned"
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
	r := s.Corrections[id]
	if r == nil || r.Gone != "" {
		return nil, fmt.Errorf("correction %q is not in force: %w", id, api.ErrInconsistent)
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
