package trait

import (
	"cmp"
	"slices"

	"andon/internal/lib/mark"
	"andon/order"
)

// period is the time from which a caller's traits are asked for, in Unix ms, both ends included.
type period struct{ from, to int64 }

const forever = 1 << 62

// subject is a caller that a question is about.
type subject struct {
	id      uint64
	last    int64
	flagged bool
	periods []period
}

func (b *subject) within(first, last int64) bool {
	return slices.ContainsFunc(b.periods, func(p period) bool { return first <= p.to && p.from <= last })
}

// Traits returns what is known about some requests and callers. Of a request it returns the traits
// that its caller had at that moment.
func (s *Store) Traits(q *order.TraitsAsk) *order.Traits {
	out := &order.Traits{}
	if s == nil {
		return out
	}
	s.drain()
	subjects := s.subjects(q)
	if out.More = len(subjects) > order.MaxLikeSubjects; out.More {
		subjects = subjects[:order.MaxLikeSubjects]
	}
	for _, b := range subjects {
		s.with(b.id, func(c *caller) {
			k := c.known()
			for i := range c.traits {
				if t := &c.traits[i]; b.within(t.first, t.last) {
					k.Traits = append(k.Traits, t.trait())
				}
			}
			k.InForce = slices.Concat(s.cfg.Reaching(c.request()), c.stoppedBy)
			out.Callers = append(out.Callers, k)
		})
	}
	if q.Prompts {
		out.Prompts = s.promptsOf(subjects, q.Before.UnixMilli())
		if !q.Common {
			out.AppText = s.leaveOutAppText(out.Prompts, out.Callers, q.Since.UnixMilli())
		}
	}
	return out
}

// subjects returns the callers that a question names: flagged ones first, then the latest.
func (s *Store) subjects(q *order.TraitsAsk) []*subject {
	var all []*subject
	byID := map[uint64]*subject{}
	add := func(c *caller, p period) {
		b := byID[c.id]
		if b == nil {
			b = &subject{id: c.id, last: c.last, flagged: c.flagged}
			byID[c.id], all = b, append(all, b)
		}
		b.periods = append(b.periods, p)
	}
	for _, id := range most(q.Requests, order.MaxLikeSubjects) {
		r := s.cfg.Recorded(id)
		if r == nil {
			continue
		}
		user, at := s.userOf(order.Pseudonym(r.User)), r.At.UnixMilli()
		s.with(idOf(r.Org, r.Key, user), func(c *caller) { add(c, period{at, at + 1}) }) // the record rounds down
	}
	oldest, _ := s.oldest()
	since := period{max(q.Since.UnixMilli(), oldest), forever}
	for _, id := range most(q.IDs, order.MaxLikeSubjects) {
		s.with(id, func(c *caller) { add(c, since) })
	}
	refs := map[uint64][]order.CallerRef{} // by user
	for _, ref := range most(q.Callers, order.MaxLikeSubjects) {
		user := s.userOf(ref.User)
		refs[user] = append(refs[user], ref)
	}
	if len(refs) > 0 || q.Correction != "" {
		s.each(func(c *caller) {
			fits := func(r order.CallerRef) bool { return cmp.Or(r.Org, c.org) == c.org && cmp.Or(r.Key, c.key) == c.key }
			if c.last >= since.from && (slices.ContainsFunc(refs[c.user], fits) || slices.ContainsFunc(refs[0], fits) || s.reaches(q.Correction, c)) {
				add(c, since)
			}
		})
	}
	slices.SortFunc(all, func(a, b *subject) int { return cmp.Or(first(a.flagged, b.flagged), cmp.Compare(b.last, a.last)) })
	return all
}

// reaches reports whether a correction has stopped the caller's last call, or would reach another
// one like it; false for "".
func (s *Store) reaches(correction string, c *caller) bool {
	if correction == "" {
		return false
	}
	q := c.request()
	q.Model = c.model
	return slices.Contains(c.stoppedBy, correction) || slices.Contains(s.cfg.Reaching(q), correction)
}

// first orders what is true before what is false.
func first(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}

func most[T any](list []T, n int) []T { return list[:min(len(list), n)] }

// promptsOf returns up to order.MaxLikeMarks different marks of the subjects' prompts, from the
// latest ones. If some calls are flagged, it leaves out the others. Else half of the marks are kept for
// prompts before a time (Unix ms), so that later calls of blocked callers do not displace them.
func (s *Store) promptsOf(subjects []*subject, before int64) (out []order.Marks) {
	byID := map[uint64]*subject{}
	for _, b := range subjects {
		byID[b.id] = b
	}
	type keyed struct {
		key string
		prompt
	}
	var flagged, earlier, others []keyed
	_, oldest := s.oldest()
	segments, _ := s.prompts.view()
	for _, g := range segments {
		var found []keyed
		for p := range promptsIn(g.data) {
			if b := byID[p.caller]; b != nil && p.at >= oldest && b.within(p.at, p.at) {
				found = append(found, keyed{g.key, *p})
			}
		}
		for _, k := range slices.Backward(found) {
			if k.flagged && len(flagged) < mostPrompts {
				flagged = append(flagged, k)
			} else if len(others) < mostPrompts {
				others = append(others, k)
			}
			if k.at < before && len(earlier) < mostPrompts {
				earlier = append(earlier, k)
			}
		}
	}
	have := map[mark.Mark]bool{}
	take := func(prompts []keyed, upTo int) {
		for _, k := range prompts {
			for i := 0; i < k.len() && len(have) < upTo; i++ {
				if m := k.mark(i); !have[*m] {
					have[*m], out = true, withMark(out, k.key, m)
				}
			}
		}
	}
	if take(flagged, order.MaxLikeMarks); len(flagged) == 0 {
		take(earlier, order.MaxLikeMarks/2)
		take(others, order.MaxLikeMarks)
	}
	return out
}

// withMark adds a mark to those of its key.
func withMark(all []order.Marks, key string, m *mark.Mark) []order.Marks {
	at := slices.IndexFunc(all, func(x order.Marks) bool { return x.Key == key })
	if at < 0 {
		at, all = len(all), append(all, order.Marks{Key: key})
	}
	all[at].Marks = append(all[at].Marks, m[:]...)
	return all
}

const (
	mostPrompts = 1024 // of subjects, among which different marks are looked for

	// An application's own text is recognised from at least leastApp earlier calls with the same
	// key, and from the latest mostApp.
	leastApp, mostApp = 200, 5000
	appShare          = 0.02 // of its marks
)

// leaveOutAppText empties the places in which many marks of the callers' applications agreed before
// a time: these come from text that an application puts around that of each user. Later marks do
// not count, or a large campaign would hide itself. It reports whether it emptied any.
func (s *Store) leaveOutAppText(query []order.Marks, callers []order.KnownCaller, before int64) (emptied bool) {
	apps, own := map[order.CallerRef]bool{}, map[uint64]bool{}
	for _, k := range callers {
		apps[order.CallerRef{Org: k.Org, Key: k.Key}], own[k.ID] = true, true
	}
	segments, _ := s.prompts.view()
	for _, q := range query {
		var counts [mark.Places][256]int
		calls, marks := 0, 0
		for _, g := range segments {
			if g.key != q.Key || g.first >= before || calls >= mostApp {
				continue
			}
			for p := range promptsIn(g.data) {
				if p.at >= before || own[p.caller] || !apps[s.appOf(p.caller)] {
					continue
				}
				calls, marks = calls+1, marks+p.len()
				for i, v := range p.marks {
					counts[i%mark.Places][v]++
				}
			}
		}
		for i, v := range q.Marks {
			if calls >= leastApp && v != 0 && float64(counts[i%mark.Places][v]) > appShare*float64(marks) {
				q.Marks[i], emptied = 0, true
			}
		}
	}
	return emptied
}

// appOf returns the org and key of a caller.
func (s *Store) appOf(id uint64) (app order.CallerRef) {
	s.with(id, func(c *caller) { app = order.CallerRef{Org: c.org, Key: c.key} })
	return app
}

// Name returns the name behind a pseudonym, if the store has it.
func (s *Store) Name(q *order.NameAsk) *order.Name {
	out := &order.Name{}
	if s == nil || q.User == "" {
		return out
	}
	s.drain()
	user := s.userOf(q.User)
	s.each(func(c *caller) {
		if c.user != user {
			return
		}
		out.Name = cmp.Or(out.Name, short(c.name))
		for _, name := range []string{short(c.name), short(c.refusedAs)} {
			if name != "" && name != out.Name && !slices.Contains(out.Spellings, name) && len(out.Spellings) < order.MaxLikeSubjects {
				out.Spellings = append(out.Spellings, name)
			}
		}
		if c.org != "" && !slices.Contains(out.Orgs, c.org) && len(out.Orgs) < order.MaxLikeSubjects {
			out.Orgs = append(out.Orgs, c.org)
		}
	})
	return out
}
