package trait

import (
	"cmp"
	"runtime"
	"slices"
	"time"

	"andon/internal/domain/monitoring/likeness"
	"andon/internal/lib/mark"
	"andon/order"
)

// Like returns the callers that have some traits or have sent a similar prompt. For a trait that more than
// order.RareTrait callers have, it returns only the count, unless the trait is a filter match or the query asks for
// common traits.
func (s *Store) Like(q *order.LikeAsk) *order.Likeness {
	if s == nil {
		return &order.Likeness{Why: "the gateway does not record requests (gateway.record.requests is 0)"}
	}
	began := s.cfg.Now()
	s.drainQueue()
	oldest, _ := s.computeCutoffs()
	since := max(q.Since.UnixMilli(), oldest)
	from := max(s.terms.Load().Began.UnixMilli(), oldest)
	traits := takeFirst(q.Traits, order.MaxLikeTraits)
	out := &order.Likeness{Counts: make([]int64, len(traits)), Lost: s.lost.Load()}
	if s.skippedAt.Load() >= since {
		out.Unmarked = s.skipped.Load()
	}
	places, similar := s.findSimilarPrompts(q, since, began, out)

	asked := map[order.Trait]int{}
	for i, t := range traits {
		asked[t] = i
	}
	var shares []int
	findShared := func(c *caller) []int {
		shares = shares[:0]
		for i := range c.traits {
			if at, ok := asked[c.traits[i].toTrait()]; ok && c.traits[i].last >= since {
				shares = append(shares, at)
			}
		}
		return shares
	}
	isListed := func(at int) bool {
		return q.Common || traits[at].Kind == order.TraitFilter || out.Counts[at] <= order.RareTrait
	}

	// The counts decide who is listed, so the callers are visited twice.
	var ids []uint64
	s.eachShard(func(sh *shard) {
		from = max(from, sh.evictedUntil)
		for _, c := range sh.callers {
			if c.last < since || (len(findShared(c)) > 0 || places[c.id] > 0) && s.isRestricted(q.Except, c) {
				continue
			}
			out.Known++
			for _, at := range shares {
				out.Counts[at]++
			}
			if c.id > q.After && (places[c.id] > 0 || slices.ContainsFunc(shares, isListed)) {
				ids = append(ids, c.id)
			}
		}
	})
	slices.SortFunc(ids, cmp.Compare)
	for _, id := range ids {
		out.More = len(out.Callers) == order.MaxLikeCallers
		if out.More {
			break
		}
		s.withCaller(id, func(c *caller) {
			if slices.ContainsFunc(findShared(c), isListed) || places[id] > 0 {
				k := c.toKnownCaller()
				k.Shares = slices.Clone(shares)
				k.Places = places[id]
				if sent, ok := similar[id]; ok {
					k.Similar = sent.count
					k.FirstSimilar = time.UnixMilli(sent.first).UTC()
					k.LastSimilar = time.UnixMilli(sent.last).UTC()
				}
				if k.Places == commonOnly {
					k.Places = 0
					k.CommonOnly = true
				}
				out.Callers = append(out.Callers, k)
			}
		})
	}
	out.Since = time.UnixMilli(from).UTC()
	return out
}

// commonOnly is the score of a prompt that is similar only because it shares the template. Every real match scores
// higher.
const commonOnly = 1

// searchTimeout is the time after which a search skips the remaining, older prompts.
const searchTimeout = time.Second

// findSimilarPrompts returns the score of each caller's most similar prompt, which is the number of places in which
// its fingerprint agrees with the query. It leaves out callers whose prompts are not similar enough. It also
// returns how many prompts of each caller reach the query's CountFrom.
func (s *Store) findSimilarPrompts(q *order.LikeAsk, since int64, began time.Time, out *order.Likeness) (places map[uint64]int, similar map[uint64]similarPrompts) {
	if q.Text == "" && len(q.Prompts) == 0 || s.cfg.KeepPrompts == 0 {
		return nil, nil
	}
	t := s.terms.Load()
	query := groupByKey(q.Prompts)
	whole := groupByKey(q.Whole)
	for _, k := range t.keys {
		if q.Text != "" {
			query[k.ID()] = k.Append(nil, takeFirst([]byte(q.Text), order.MaxLikeText))
			out.TooShort = len(query[k.ID()]) == 0
		}
	}
	_, oldest := s.computeCutoffs()
	segments, from := s.prompts.snapshotSegments()
	from = max(from, oldest, t.Began.UnixMilli())
	c := comparison{
		since:     max(since, oldest),
		identical: indexWhole(q.Whole),
		countFrom: q.CountFrom,
		places:    map[uint64]int{},
		similar:   map[uint64]similarPrompts{},
		users:     s.listUsers(q.UsersOf, max(since, oldest)),
	}
	for _, seg := range segments {
		marks := query[seg.key]
		switch {
		case seg.last < c.since:
		case len(marks) == 0:
			out.OtherKeys = out.OtherKeys || q.Text == ""
		case s.cfg.Now().Sub(began) > searchTimeout:
			from = max(from, seg.last)
		default:
			c.comparePrompts(seg.data, marks, whole[seg.key])
			runtime.Gosched() // This lets requests run.
		}
	}
	out.PromptsSince = time.UnixMilli(from).UTC()
	return c.places, c.similar
}

// similarPrompts counts one caller's similar prompts. The times are in Unix milliseconds.
type similarPrompts struct{ count, first, last int64 }

// maxListedUsers bounds the response to LikeAsk.UsersOf. Omitting users only makes a text look more like a template.
const maxListedUsers = 20_000

// listUsers returns the IDs of an application's users who have been active since a time. app may be nil.
func (s *Store) listUsers(app *order.CallerRef, since int64) map[uint64]bool {
	if app == nil {
		return nil
	}
	users := map[uint64]bool{}
	s.eachCaller(func(c *caller) {
		if c.org == app.Org && c.key == app.Key && c.user != 0 && c.last >= since && len(users) < maxListedUsers {
			users[c.id] = true
		}
	})
	return users
}

func groupByKey(all []order.Marks) map[string][]mark.Mark {
	byKey := map[string][]mark.Mark{}
	for _, m := range likeness.Merge(all) {
		byKey[m.Key] = likeness.Split(m.Marks)
	}
	return byKey
}

// comparison scores the stored prompts for one query.
type comparison struct {
	since     int64
	identical map[string]bool // identical holds the query's whole fingerprints.
	countFrom int
	users     map[uint64]bool // These callers are listed if they have any prompt.

	places  map[uint64]int            // places holds the best score of each caller.
	similar map[uint64]similarPrompts // similar counts each caller's prompts whose score reaches countFrom, unless that is 0.
}

// comparePrompts scores the prompts in data that are similar to the query. whole is the query including its template.
func (c *comparison) comparePrompts(data []byte, query, whole []mark.Mark) {
	enough := mark.Enough(len(query))
	hasTemplate := !slices.Equal(query, whole)
	for p := range decodePrompts(data) {
		if p.at < c.since {
			continue
		}
		score := mark.Places
		if !c.identical[string(p.marks)] {
			score = p.scoreSimilarity(query)
		}
		switch {
		case score >= enough:
			c.places[p.caller] = max(c.places[p.caller], score)
		case c.users[p.caller]:
			c.places[p.caller] = max(c.places[p.caller], commonOnly)
		case hasTemplate && c.places[p.caller] == 0 && p.scoreSimilarity(whole) >= mark.Enough(len(whole)):
			c.places[p.caller] = commonOnly
		}
		if c.countFrom > 0 && score >= c.countFrom {
			sent := c.similar[p.caller]
			c.similar[p.caller] = similarPrompts{count: sent.count + 1, first: min(cmp.Or(sent.first, p.at), p.at), last: max(sent.last, p.at)}
		}
	}
}

// scoreSimilarity returns the highest number of places in which a passage of the prompt agrees with a passage of the
// query.
func (p *prompt) scoreSimilarity(query []mark.Mark) (best int) {
	for i := range p.countMarks() {
		for j := range query {
			best = max(best, mark.Agree(p.markAt(i), &query[j]))
		}
	}
	return best
}
