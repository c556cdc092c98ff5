package related

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/platform/registry"
	"andon/internal/domain/monitoring/likeness"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
	"andon/order"
)

// question is a search whose input was checked.
type question struct {
	like, text, org, incident string
	by                        []string
	named                     bool // the operator chose the kinds in by
	common                    bool // widespread traits link callers too
	commonText                bool // prompts that share only common text link callers too
	onlyTelling               bool // leave out the traits that never suggest that two callers are the same
	since                     time.Time
	within                    time.Duration // how long gateways may take for each round
}

func (q *question) compares(kind string) bool { return slices.Contains(q.by, kind) }

// search is one question on its way through the gateways. It takes these rounds: the traits of the
// subjects, the templates of their applications, the related callers, the senders of common text, and the facts
// about those who are shown.
type search struct {
	*Service
	question
	ctx   context.Context
	about subject

	traits   []api.Shared   // positions as in the question to the gateways
	whole    []order.Prompt // of the subjects
	distinct []order.Marks  // each of them without templates
	prompts  []order.Marks  // what is compared
	sampled  int            // prompts from which the templates were learned
	prompt   api.Shared
	callers  map[uint64]*match
	known    int64
	lost     int64
	gateways []api.GatewaySpan
	missing  []api.MissingRecord
	silent   []string // those of missing that have not answered at all
	notes    []string

	usersOf     *order.CallerRef // as in order.LikeAsk
	fromCallers bool             // whole has the latest prompts of some callers, and not those of named requests

	commonOnly int64           // callers left out because they share only common text
	widespread *api.CommonText // common text about which the operator can decide
	template   *api.CommonText // text that nearly all prompts of the application have
}

func (c *Service) newSearch(ctx context.Context, q question, about subject) *search {
	return &search{
		Service:  c,
		question: q,
		ctx:      ctx,
		about:    about,
		callers:  map[uint64]*match{},
		prompt:   api.Shared{Trait: order.Trait{Kind: order.TraitPrompt}, Links: true},
	}
}

// match is a caller as all gateways know it.
type match struct {
	order.KnownCaller
	subject   bool
	reported  bool // it sent the request that a report names
	displaced bool
	blocked   bool // an active block names it; only set for the callers that are shown
	weight    float64

	isUndated bool // the same for the time of that prompt
}

// add merges what one more gateway knows.
func (m *match) add(k *order.KnownCaller) {
	if m.ID == 0 || k.First.Before(m.First) {
		m.First = k.First
	}
	m.Last = timex.Later(m.Last, k.Last)
	m.CallerRef, m.ID, m.Places = k.CallerRef, k.ID, max(m.Places, k.Places)
	m.CommonOnly = m.CommonOnly || k.CommonOnly
	m.Similar += k.Similar
	m.FirstSimilar = pickEarlier(m.FirstSimilar, k.FirstSimilar)
	m.LastSimilar = timex.Later(m.LastSimilar, k.LastSimilar)
	m.isUndated = m.isUndated || k.Places >= likeness.MinAgreeing && k.FirstSimilar.IsZero()
	m.Requests, m.NotServed = m.Requests+k.Requests, m.NotServed+k.NotServed
	m.Shares, m.InForce = slicesx.Union(m.Shares, k.Shares), slicesx.Union(m.InForce, k.InForce)
}

func merge(into map[uint64]*match, k *order.KnownCaller) *match {
	m := into[k.ID]
	if m == nil {
		m = &match{}
		into[k.ID] = m
	}
	m.add(k)
	return m
}

func (w *search) note(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(w.notes, text) {
		w.notes = append(w.notes, text)
	}
}

// ask runs one round. A gateway that was silent in an earlier one is not waited for again.
// add returns why an answer is empty, if it is.
func ask[T any](w *search, subject string, body any, add func(*T) (why string)) error {
	q := registry.Question{Subject: subject, Body: body, Within: w.within, Period: registry.Period{Since: w.since}, Skip: w.silent}
	answers, err := registry.Ask(w.ctx, w.registry, q, func(_ string, answer *T) registry.Extent { return registry.Extent{Why: add(answer)} })
	for _, gap := range answers.Gaps {
		if gap.Kind.IsTemporary() {
			w.silent = append(w.silent, gap.Gateway)
		}
	}
	w.missing = registry.MergeGaps(append(w.missing, answers.Gaps...))
	return err
}

// find returns the subjects and the callers that are related to them, in the order of rank.
func (c *Service) find(ctx context.Context, q question, about subject) (*search, []*match, error) {
	w := c.newSearch(ctx, q, about)
	subjects, err := w.describe()
	if err != nil {
		return nil, nil, err
	}
	if err := w.markReported(subjects); err != nil {
		return nil, nil, err
	}
	if err := w.compare(); err != nil {
		return nil, nil, err
	}
	if about.block == "" || about.ended { // else they are blocked already
		for id, m := range subjects {
			if w.callers[id] == nil {
				w.callers[id] = m
			}
			w.callers[id].subject = true
			w.callers[id].reported = m.reported
		}
	}
	w.about.found = len(subjects)
	if !q.onlyTelling {
		if err := w.compareCommonText(); err != nil {
			return nil, nil, err
		}
	}
	return w, w.rank(), nil
}

// markReported marks the callers of the reported requests, and adds those who are not among the subjects.
func (w *search) markReported(subjects map[uint64]*match) error {
	if len(w.about.reported) == 0 {
		return nil
	}
	return ask(w, order.SubjectTraits, &order.TraitsAsk{Requests: w.about.reported}, func(a *order.Traits) string {
		for i := range a.Callers {
			m := subjects[a.Callers[i].ID]
			if m == nil {
				m = merge(subjects, &a.Callers[i])
			}
			m.reported = true
		}
		return ""
	})
}

// describe finds the subjects and their traits.
func (w *search) describe() (map[uint64]*match, error) {
	subjects, have := map[uint64]*match{}, map[order.Trait]int{}
	for _, t := range w.about.traits {
		have[t] = order.MaxLikeSubjects
	}
	for _, q := range w.about.asks {
		q.Since = w.since
		q.Whole = true
		q.Prompts = w.compares(order.TraitPrompt)
		err := ask(w, order.SubjectTraits, &q, func(a *order.Traits) string {
			for i := range a.Callers {
				merge(subjects, &a.Callers[i])
				for _, t := range a.Callers[i].Traits {
					have[t]++
				}
			}
			w.whole = append(w.whole, a.Whole...)
			if a.More {
				w.note("%s involves more than %d callers, so the search started from only the most recent of them.", w.like, order.MaxLikeSubjects)
			}
			return ""
		})
		if err != nil {
			return nil, err
		}
		if len(subjects) > 0 {
			w.whole = likeness.Choose(w.whole, q.Before.UnixMilli())
			w.fromCallers = len(q.Requests) == 0
			break
		}
	}
	if err := w.removeTemplates(); err != nil {
		return nil, err
	}
	for t := range have {
		if w.compares(t.Kind) && !(w.onlyTelling && weak(t)) {
			w.traits = append(w.traits, api.Shared{Trait: t})
		}
	}
	slices.SortFunc(w.traits, func(a, b api.Shared) int {
		return cmp.Or(cmp.Compare(have[b.Trait], have[a.Trait]), strings.Compare(a.Kind, b.Kind), strings.Compare(a.Value, b.Value))
	})
	if len(w.traits) > order.MaxLikeTraits {
		w.note("The callers that the search started from have %d traits, so only the %d most frequent were compared.", len(w.traits), order.MaxLikeTraits)
		w.traits = w.traits[:order.MaxLikeTraits]
	}
	if len(subjects) > 0 && w.compares(order.TraitPrompt) && len(w.prompts) == 0 {
		w.note("Prompts were not compared, because no prompt of %s has a stored fingerprint. The prompts had fewer than 20 letters, were skipped under load, or are too old.", w.like)
	}
	return subjects, nil
}

// compare finds the callers that have one of the traits, page by page.
func (w *search) compare() error {
	q := order.LikeAsk{Prompts: w.prompts, Whole: likeness.MarksOf(w.whole), Text: w.text, Since: w.since, Common: w.common, Except: w.about.block, CountFrom: likeness.MinAgreeing, UsersOf: w.usersOf}
	q.Traits = slicesx.Map(w.traits, func(t api.Shared) order.Trait { return t.Trait })
	holders := make([]int, len(w.traits)) // gateways at which callers have the trait
	for {
		var pages []*order.Likeness
		end := ^uint64(0) // up to this id, all gateways have answered
		err := ask(w, order.SubjectLike, &q, func(a *order.Likeness) string {
			if a.Why == "" && len(a.Counts) == len(w.traits) {
				pages = append(pages, a)
				if n := len(a.Callers); a.More && n > 0 && a.Callers[n-1].ID > q.After {
					end = min(end, a.Callers[n-1].ID)
				}
			}
			return a.Why
		})
		if err != nil {
			return err
		}
		for _, a := range pages {
			if q.After == 0 {
				if err := w.count(a, holders); err != nil {
					return err
				}
			}
			for i := range a.Callers {
				if k := &a.Callers[i]; k.ID <= end {
					k.Shares = slices.DeleteFunc(k.Shares, func(at int) bool { return at < 0 || at >= len(w.traits) })
					merge(w.callers, k)
				}
			}
		}
		if len(w.callers) > mostCallers {
			return api.BadField("by", fmt.Sprintf("The search matches more than %d callers. Compare fewer traits, or search a shorter period.", mostCallers))
		}
		if q.After = end; end == ^uint64(0) {
			w.judge(holders)
			return nil
		}
	}
}

// mostCallers bounds the memory of one search.
const mostCallers = 2_000_000

// count takes from a gateway's first page what is the same on all of them.
func (w *search) count(a *order.Likeness, holders []int) error {
	if a.TooShort {
		return api.BadField("text", "The search text is too short to match prompts reliably. Use at least 20 letters.")
	}
	for at, n := range a.Counts {
		if w.traits[at].Callers = max(w.traits[at].Callers, n); n > 0 {
			holders[at]++
		}
	}
	w.known, w.lost = max(w.known, a.Known), w.lost+a.Lost
	span := api.GatewaySpan{Gateway: a.Gateway, Since: a.Since, PromptsSince: a.PromptsSince}
	if w.comparesPrompts() {
		span.Unmarked = a.Unmarked
		if a.PromptsSince.IsZero() {
			w.note("Gateway %s cannot compare prompts, because gateway.record.no_fingerprints turns off its prompt fingerprints.", a.Gateway)
		} else if a.Unmarked > 0 {
			w.note("The search may miss callers, because gateway %s skipped %d prompts since it started, due to load or their size.", a.Gateway, a.Unmarked)
		}
	}
	if a.OtherKeys {
		w.note("Only prompts from the same week as %s were compared, because the key for prompt fingerprints changes weekly. To compare all prompts, search by text.", w.like)
	}
	w.gateways = append(w.gateways, span)
	return nil
}

func (w *search) comparesPrompts() bool { return w.text != "" || len(w.prompts) > 0 }

// comparesOrdinaryPrompts reports whether the search started from whatever some callers have sent.
func (w *search) comparesOrdinaryPrompts() bool {
	return w.fromCallers && len(w.whole) > 0 && !w.whole[0].Flagged
}

// complete replaces the facts about some callers by those of all gateways, also of those where
// they shared nothing, and adds what is in force against them.
func (w *search) complete(list []*match) error {
	for part := range slices.Chunk(list, order.MaxLikeSubjects) {
		q, all := order.TraitsAsk{Since: w.since}, map[uint64]*match{}
		for _, m := range part {
			q.IDs = append(q.IDs, m.ID)
		}
		err := ask(w, order.SubjectTraits, &q, func(a *order.Traits) string {
			for i := range a.Callers {
				merge(all, &a.Callers[i])
			}
			return ""
		})
		if err != nil {
			return err
		}
		for _, m := range part {
			if k := all[m.ID]; k != nil && k.Requests >= m.Requests { // else a gateway has fallen silent
				m.First, m.Last, m.Requests, m.NotServed, m.InForce = k.First, k.Last, k.Requests, k.NotServed, k.InForce
			}
		}
	}
	for _, m := range list {
		m.displaced = m.displaced && m.First.After(w.about.blockedAt)
	}
	return nil
}
