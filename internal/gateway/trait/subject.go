package trait

import (
	"cmp"
	"slices"

	"andon/internal/domain/monitoring/likeness"
	"andon/order"
)

// period is the time from which a caller's traits are asked for, in Unix ms, both ends included.
type period struct {
	from, to int64
	request  uint16 // if not 0, only this request's prompt is asked for
}

const forever = 1 << 62

// subject is a caller that a question is about.
type subject struct {
	id      uint64
	last    int64
	flagged bool
	periods []period
	app     order.CallerRef
}

func (b *subject) within(first, last int64) bool {
	return slices.ContainsFunc(b.periods, func(p period) bool { return first <= p.to && p.from <= last })
}

func (b *subject) includes(sent *prompt) bool {
	return slices.ContainsFunc(b.periods, func(p period) bool {
		return p.from <= sent.at && sent.at <= p.to && (p.request == 0 || sent.request == 0 || p.request == sent.request)
	})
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
	switch before := q.Before.UnixMilli(); {
	case q.Sample != nil:
		out.Sample = s.poolPrompts(q.Sample, q.Since.UnixMilli()).Prompts()
	case q.Prompts && q.Whole:
		out.Whole = likeness.Candidates(s.promptsOf(subjects, before), before)
		for i := 0; q.Secrets && i < len(out.Whole); i++ {
			out.Whole[i].Secret = s.terms.Load().secret(out.Whole[i].Key)
		}
	case q.Prompts: // An older control plane cannot say who was left out, so only earlier prompts count as a template.
		out.Prompts, out.AppText = likeness.RemoveTemplates(likeness.Choose(s.promptsOf(subjects, before), before), func(ask *order.SampleAsk) []order.Prompt {
			sample := s.poolPrompts(ask, q.Since.UnixMilli()).Sample()
			if q.Common || len(sample) < likeness.MaxSamples || sample[0].At >= q.Since.UnixMilli() {
				return nil
			}
			return sample
		})
		out.Prompts = likeness.Merge(out.Prompts)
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
			b = &subject{id: c.id, last: c.last, flagged: c.flagged, app: order.CallerRef{Org: c.org, Key: c.key}}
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
		s.with(idOf(r.Org, r.Key, user), func(c *caller) { add(c, period{at, at + 1, tagRequest(id)}) }) // the record rounds down
	}
	oldest, _ := s.oldest()
	since := period{max(q.Since.UnixMilli(), oldest), forever, 0}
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

// promptsOf returns the subjects' latest prompts: flagged ones, those before a time (Unix ms), and others.
func (s *Store) promptsOf(subjects []*subject, before int64) []order.Prompt {
	byID := map[uint64]*subject{}
	for _, b := range subjects {
		byID[b.id] = b
	}
	var flagged, earlier, others []order.Prompt
	_, oldest := s.oldest()
	segments, _ := s.prompts.view()
	for _, g := range segments {
		var found []order.Prompt
		for p := range promptsIn(g.data) {
			if b := byID[p.caller]; b != nil && p.at >= oldest && b.includes(p) {
				found = append(found, order.Prompt{Marks: order.Marks{Key: g.key, Marks: p.marks}, App: b.app, At: p.at, Flagged: p.flagged})
			}
		}
		for _, k := range slices.Backward(found) {
			if k.Flagged && len(flagged) < mostPrompts {
				flagged = append(flagged, k)
			} else if len(others) < mostPrompts {
				others = append(others, k)
			}
			if k.At < before && len(earlier) < mostPrompts {
				earlier = append(earlier, k)
			}
		}
	}
	return slices.Concat(flagged, earlier, others)
}

const mostPrompts = 1024 // of subjects, among which different marks are looked for

// poolPrompts draws from the prompts of one application.
func (s *Store) poolPrompts(q *order.SampleAsk, since int64) *likeness.Pool {
	callers := map[uint64]bool{}
	s.each(func(c *caller) {
		if c.key == q.App.Key && c.org == q.App.Org {
			callers[c.id] = true
		}
	})
	pool, except := &likeness.Pool{Since: since}, indexWhole(q.Except)
	_, oldest := s.oldest()
	segments, _ := s.prompts.view()
	for _, g := range segments {
		if g.key != q.Key {
			continue
		}
		for p := range promptsIn(g.data) {
			if callers[p.caller] && p.at >= oldest && !except[string(p.marks)] {
				pool.Add(order.Prompt{Marks: order.Marks{Marks: p.marks}, At: p.at})
			}
		}
	}
	return pool
}

// indexWhole returns the set of some prompts' fingerprints.
func indexWhole(prompts []order.Marks) map[string]bool {
	set := map[string]bool{}
	for _, m := range most(prompts, order.MaxLikeMarks) {
		set[string(m.Marks)] = true
	}
	return set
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
