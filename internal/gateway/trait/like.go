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

// Like returns the callers that have some traits or have sent a similar prompt. Of a trait that
// more than order.RareTrait callers have it returns only the count, unless it is a filter's or the
// question asks for common ones.
func (s *Store) Like(q *order.LikeAsk) *order.Likeness {
	if s == nil {
		return &order.Likeness{Why: "the gateway does not record requests (gateway.record.requests is 0)"}
	}
	began := s.cfg.Now()
	s.drain()
	oldest, _ := s.oldest()
	since, from := max(q.Since.UnixMilli(), oldest), max(s.terms.Load().Began.UnixMilli(), oldest)
	traits := most(q.Traits, order.MaxLikeTraits)
	out := &order.Likeness{Counts: make([]int64, len(traits)), Lost: s.lost.Load()}
	if s.unmarkedAt.Load() >= since {
		out.Unmarked = s.unmarked.Load()
	}
	places := s.alike(q, since, began, out)

	asked := map[order.Trait]int{}
	for i, t := range traits {
		asked[t] = i
	}
	var shares []int
	sharing := func(c *caller) []int {
		shares = shares[:0]
		for i := range c.traits {
			if at, ok := asked[c.traits[i].trait()]; ok && c.traits[i].last >= since {
				shares = append(shares, at)
			}
		}
		return shares
	}
	listed := func(at int) bool {
		return q.Common || traits[at].Kind == order.TraitFilter || out.Counts[at] <= order.RareTrait
	}

	// The counts decide who is listed, so the callers are visited twice.
	var ids []uint64
	s.eachShard(func(h *shard) {
		from = max(from, h.from)
		for _, c := range h.callers {
			if c.last < since || (len(sharing(c)) > 0 || places[c.id] > 0) && s.reaches(q.Except, c) {
				continue
			}
			out.Known++
			for _, at := range shares {
				out.Counts[at]++
			}
			if c.id > q.After && (places[c.id] > 0 || slices.ContainsFunc(shares, listed)) {
				ids = append(ids, c.id)
			}
		}
	})
	slices.SortFunc(ids, cmp.Compare)
	for _, id := range ids {
		if out.More = len(out.Callers) == order.MaxLikeCallers; out.More {
			break
		}
		s.with(id, func(c *caller) {
			if slices.ContainsFunc(sharing(c), listed) || places[id] > 0 {
				k := c.known()
				k.Shares, k.Places = slices.Clone(shares), places[id]
				if k.Places == commonOnly {
					k.Places, k.CommonOnly = 0, true
				}
				out.Callers = append(out.Callers, k)
			}
		})
	}
	out.Since = time.UnixMilli(from).UTC()
	return out
}

// commonOnly stands for the places of a prompt that is alike only with the template. Every real match has more.
const commonOnly = 1

// searchTime is after how long no older prompts are compared.
const searchTime = time.Second

// alike returns, by caller, the most places in which one of its prompts agrees with the question.
// It leaves out those that do not agree enough.
func (s *Store) alike(q *order.LikeAsk, since int64, began time.Time, out *order.Likeness) map[uint64]int {
	if q.Text == "" && len(q.Prompts) == 0 || s.cfg.KeepPrompts == 0 {
		return nil
	}
	t, query, whole, identical := s.terms.Load(), groupByKey(q.Prompts), groupByKey(q.Whole), indexWhole(q.Whole)
	for _, k := range t.keys {
		if q.Text != "" {
			query[k.ID()] = k.Append(nil, most([]byte(q.Text), order.MaxLikeText))
			out.TooShort = len(query[k.ID()]) == 0
		}
	}
	_, oldest := s.oldest()
	segments, from := s.prompts.view()
	from, since = max(from, oldest, t.Began.UnixMilli()), max(since, oldest)
	places := map[uint64]int{}
	for _, g := range segments {
		marks := query[g.key]
		switch {
		case g.last < since:
		case len(marks) == 0:
			out.OtherKeys = out.OtherKeys || q.Text == ""
		case s.cfg.Now().Sub(began) > searchTime:
			from = max(from, g.last)
		default:
			compare(g.data, marks, whole[g.key], identical, since, places)
			runtime.Gosched() // gives way to requests
		}
	}
	out.PromptsSince = time.UnixMilli(from).UTC()
	return places
}

func groupByKey(all []order.Marks) map[string][]mark.Mark {
	byKey := map[string][]mark.Mark{}
	for _, m := range likeness.Merge(all) {
		byKey[m.Key] = likeness.Split(m.Marks)
	}
	return byKey
}

// compare notes in places the callers whose prompts in data are alike to the query. whole is the query with its template.
func compare(data []byte, query, whole []mark.Mark, identical map[string]bool, since int64, places map[uint64]int) {
	enough, hasTemplate := mark.Enough(len(query)), !slices.Equal(query, whole)
	for p := range promptsIn(data) {
		if p.at < since {
			continue
		}
		switch best := p.agree(query); {
		case identical[string(p.marks)]:
			places[p.caller] = mark.Places
		case best >= enough:
			places[p.caller] = max(places[p.caller], best)
		case hasTemplate && places[p.caller] == 0 && p.agree(whole) >= mark.Enough(len(whole)):
			places[p.caller] = commonOnly
		}
	}
}

// agree returns the most places in which a passage of the prompt agrees with one of the query.
func (p *prompt) agree(query []mark.Mark) (best int) {
	for i := range p.len() {
		for j := range query {
			best = max(best, mark.Agree(p.mark(i), &query[j]))
		}
	}
	return best
}
