package trait

import (
	"cmp"
	"slices"

	"andon/internal/domain/monitoring/likeness"
	"andon/internal/lib/slicesx"
	"andon/order"
)

// period is the time range for which a caller's traits are requested. It is in Unix milliseconds, and includes both
// ends.
type period struct {
	from, to int64
	request  uint16 // If it is not 0, only the prompt of the request with this tag is wanted.
}

const forever = 1 << 62

// subject is a caller that a query is about.
type subject struct {
	id      uint64
	last    int64
	flagged bool
	periods []period
	app     order.CallerRef
}

func (subj *subject) overlapsPeriod(first, last int64) bool {
	return slices.ContainsFunc(subj.periods, func(p period) bool { return first <= p.to && p.from <= last })
}

func (subj *subject) includesPrompt(sent *prompt) bool {
	return slices.ContainsFunc(subj.periods, func(p period) bool {
		return p.from <= sent.at && sent.at <= p.to && (p.request == 0 || sent.request == 0 || p.request == sent.request)
	})
}

// Traits returns what is known about some requests and callers. For a request, it returns the traits that its caller
// had at the time.
func (s *Store) Traits(q *order.TraitsAsk) *order.Traits {
	out := &order.Traits{}
	if s == nil {
		return out
	}
	s.drainQueue()
	subjects := s.findSubjects(q)
	out.More = len(subjects) > order.MaxLikeSubjects
	if out.More {
		subjects = subjects[:order.MaxLikeSubjects]
	}
	for _, subj := range subjects {
		s.withCaller(subj.id, func(c *caller) {
			k := c.toKnownCaller()
			for i := range c.traits {
				if t := &c.traits[i]; subj.overlapsPeriod(t.first, t.last) {
					k.Traits = append(k.Traits, t.toTrait())
				}
			}
			k.InForce = slices.Concat(s.cfg.Reaching(c.makeRequest()), c.stoppedBy)
			out.Callers = append(out.Callers, k)
		})
	}
	before := q.Before.UnixMilli()
	switch {
	case q.Sample != nil:
		out.Sample = s.samplePrompts(q.Sample, q.Since.UnixMilli()).Prompts()
	case q.Prompts:
		out.Whole = likeness.Candidates(s.listPrompts(subjects, before), before)
		for i := 0; q.Secrets && i < len(out.Whole); i++ {
			out.Whole[i].Secret = s.terms.Load().findSecret(out.Whole[i].Key)
		}
	}
	return out
}

// findSubjects returns the callers that a query names. Flagged callers come first, and then the most recent ones.
func (s *Store) findSubjects(q *order.TraitsAsk) []*subject {
	var all []*subject
	byID := map[uint64]*subject{}
	add := func(c *caller, p period) {
		subj := byID[c.id]
		if subj == nil {
			subj = &subject{id: c.id, last: c.last, flagged: c.flagged, app: order.CallerRef{Org: c.org, Key: c.key}}
			byID[c.id] = subj
			all = append(all, subj)
		}
		subj.periods = append(subj.periods, p)
	}
	for _, id := range takeFirst(q.Requests, order.MaxLikeSubjects) {
		r := s.cfg.Recorded(id)
		if r == nil {
			continue
		}
		user := s.resolveUser(order.Pseudonym(r.User))
		at := r.At.UnixMilli()
		// The request history rounds times down, so the period includes the next millisecond.
		s.withCaller(hashCaller(r.Org, r.Key, user), func(c *caller) { add(c, period{at, at + 1, tagRequest(id)}) })
	}
	oldest, _ := s.computeCutoffs()
	since := period{max(q.Since.UnixMilli(), oldest), forever, 0}
	for _, id := range takeFirst(q.IDs, order.MaxLikeSubjects) {
		s.withCaller(id, func(c *caller) { add(c, since) })
	}
	refs := map[uint64][]order.CallerRef{} // The key is the user's pseudonym.
	for _, ref := range takeFirst(q.Callers, order.MaxLikeSubjects) {
		user := s.resolveUser(ref.User)
		refs[user] = append(refs[user], ref)
	}
	if len(refs) > 0 || q.Correction != "" {
		s.eachCaller(func(c *caller) {
			fits := func(r order.CallerRef) bool { return cmp.Or(r.Org, c.org) == c.org && cmp.Or(r.Key, c.key) == c.key }
			if c.last >= since.from &&
				(slices.ContainsFunc(refs[c.user], fits) || slices.ContainsFunc(refs[0], fits) ||
					s.isRestricted(q.Correction, c)) {
				add(c, since)
			}
		})
	}
	slices.SortFunc(all, func(a, subj *subject) int {
		return cmp.Or(compareTrueFirst(a.flagged, subj.flagged), cmp.Compare(subj.last, a.last))
	})
	return all
}

// isRestricted reports whether a correction stopped the caller's last request, or would apply to a similar one. It
// returns false if correction is "".
func (s *Store) isRestricted(correction string, c *caller) bool {
	if correction == "" {
		return false
	}
	q := c.makeRequest()
	q.Model = c.model
	return slices.Contains(c.stoppedBy, correction) || slices.Contains(s.cfg.Reaching(q), correction)
}

// compareTrueFirst is a comparison function that sorts true before false.
func compareTrueFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}

func takeFirst[T any](list []T, n int) []T { return list[:min(len(list), n)] }

// listPrompts returns the subjects' latest prompts: first the flagged ones, then those from before a time in Unix
// milliseconds, and then the others.
func (s *Store) listPrompts(subjects []*subject, before int64) []order.Prompt {
	byID := map[uint64]*subject{}
	for _, subj := range subjects {
		byID[subj.id] = subj
	}
	var flagged, earlier, others []order.Prompt
	_, oldest := s.computeCutoffs()
	segments, _ := s.prompts.snapshotSegments()
	for _, seg := range segments {
		var found []order.Prompt
		for p := range decodePrompts(seg.data) {
			if subj := byID[p.caller]; subj != nil && p.at >= oldest && subj.includesPrompt(p) {
				found = append(found, order.Prompt{
					Marks:   order.Marks{Key: seg.key, Marks: p.marks},
					App:     subj.app,
					At:      p.at,
					Flagged: p.flagged,
				})
			}
		}
		for _, k := range slices.Backward(found) {
			if k.Flagged && len(flagged) < maxPrompts {
				flagged = append(flagged, k)
			} else if len(others) < maxPrompts {
				others = append(others, k)
			}
			if k.At < before && len(earlier) < maxPrompts {
				earlier = append(earlier, k)
			}
		}
	}
	return slices.Concat(flagged, earlier, others)
}

// maxPrompts limits each of the three groups that listPrompts returns.
const maxPrompts = 1024

// samplePrompts returns a sample of the prompts of one application.
func (s *Store) samplePrompts(q *order.SampleAsk, since int64) *likeness.Pool {
	callers := map[uint64]bool{}
	s.eachCaller(func(c *caller) {
		if c.key == q.App.Key && c.org == q.App.Org {
			callers[c.id] = true
		}
	})
	pool := &likeness.Pool{Since: since}
	except := indexWhole(q.Except)
	_, oldest := s.computeCutoffs()
	segments, _ := s.prompts.snapshotSegments()
	for _, seg := range segments {
		if seg.key != q.Key {
			continue
		}
		for p := range decodePrompts(seg.data) {
			if callers[p.caller] && p.at >= oldest && !except[string(p.marks)] {
				pool.Add(order.Prompt{Marks: order.Marks{Marks: p.marks}, At: p.at})
			}
		}
	}
	return pool
}

// indexWhole returns the fingerprints of some prompts as a set.
func indexWhole(prompts []order.Marks) map[string]bool {
	set := map[string]bool{}
	for _, m := range takeFirst(prompts, order.MaxLikeMarks) {
		set[string(m.Marks)] = true
	}
	return set
}

// Name returns the name behind a pseudonym, if the store has it.
func (s *Store) Name(q *order.NameAsk) *order.Name {
	out := &order.Name{}
	if s == nil {
		return out
	}
	s.drainQueue()
	if q.User == "" {
		out.OrgsByUser = s.listOrgs(q.Users)
		return out
	}
	user := s.resolveUser(q.User)
	s.eachCaller(func(c *caller) {
		if c.user != user {
			return
		}
		out.Name = cmp.Or(out.Name, truncateName(c.name))
		for _, name := range []string{truncateName(c.name), truncateName(c.refusedAs)} {
			if name != "" && name != out.Name && !slices.Contains(out.Spellings, name) &&
				len(out.Spellings) < order.MaxLikeSubjects {
				out.Spellings = append(out.Spellings, name)
			}
		}
		if c.org != "" && !slices.Contains(out.Orgs, c.org) && len(out.Orgs) < order.MaxLikeSubjects {
			out.Orgs = append(out.Orgs, c.org)
		}
	})
	return out
}

// listOrgs returns the organizations for which each of some users has sent requests.
func (s *Store) listOrgs(users []string) map[string][]string {
	asked := map[uint64]string{}
	for _, user := range users {
		asked[s.resolveUser(user)] = user
	}
	orgs := map[string][]string{}
	s.eachCaller(func(c *caller) {
		user := asked[c.user]
		if user != "" && c.org != "" && len(orgs[user]) < order.MaxLikeSubjects {
			orgs[user] = slicesx.AppendUnique(orgs[user], c.org)
		}
	})
	return orgs
}
