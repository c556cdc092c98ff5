package related

import (
	"cmp"
	"slices"
	"time"

	"andon/api"
	"andon/internal/domain/monitoring/likeness"
	"andon/internal/lib/timex"
	"andon/order"
)

// maxExaminedPrompts bounds the prompts of one search in which common text is looked for.
const maxExaminedPrompts = 16

// commonText is text of a subject's prompt that is common in its application.
type commonText struct {
	*likeness.CommonText
	prompt order.Prompt
}

func (t *commonText) view() *api.CommonText {
	return &api.CommonText{Key: t.prompt.App.Key, Org: t.prompt.App.Org, Share: t.Share}
}

// samplePrompts returns a sample of an application's prompts from all gateways, preferably from before a time.
func (w *search) samplePrompts(q *order.SampleAsk, since time.Time) (*likeness.Pool, error) {
	pool := &likeness.Pool{Since: since.UnixMilli()}
	err := ask(w, order.SubjectTraits, &order.TraitsAsk{Since: since, Sample: q}, func(a *order.Traits) string {
		pool.Add(a.Sample...)
		return ""
	})
	return pool, err
}

// findCommonText returns the most widespread text in the subjects' prompts, or nil. It returns an application's own
// template only if there is no other common text. Call removeTemplates first.
func (w *search) findCommonText() (*commonText, error) {
	if w.common {
		return nil, nil
	}
	type source struct {
		app order.CallerRef
		key string
	}
	samples := map[source][]order.Prompt{}
	var found []*commonText
	for _, p := range w.whole[:min(len(w.whole), maxExaminedPrompts)] {
		from := source{p.App, p.Key}
		sample, isKnown := samples[from]
		if !isKnown {
			pool, err := w.samplePrompts(&order.SampleAsk{App: p.App, Key: p.Key}, time.Time{})
			if err != nil {
				return nil, err
			}
			sample = pool.Prompts()
			samples[from] = sample
		}
		if text := likeness.FindCommonText(p.Marks.Marks, sample); text != nil {
			found = append(found, &commonText{text, p})
		}
	}
	if len(found) == 0 {
		return nil, nil
	}
	return slices.MinFunc(found, func(a, b *commonText) int {
		return cmp.Or(falseFirst(a.IsTemplate(), b.IsTemplate()), cmp.Compare(b.Share, a.Share))
	}), nil
}

// newPromptSearch returns a search in the same period that compares only what its caller adds.
func (w *search) newPromptSearch() *search {
	other := w.newSearch(w.ctx, question{since: w.since, within: w.within}, subject{block: w.about.block})
	other.missing = slices.Clone(w.missing)
	other.silent = slices.Clone(w.silent)
	return other
}

// findSenders returns the callers who have sent a common text, and whether they are a clear minority. If they are
// not, including the text would come close to blocking every user of the organization.
func (w *search) findSenders(text *commonText) (senders []*match, areFew bool, err error) {
	other := w.newPromptSearch()
	other.prompts = []order.Marks{{Key: text.prompt.Key, Marks: text.Marks}}
	org := text.prompt.App.Org
	other.traits = []api.Shared{{Kind: order.TraitAccount, Value: order.OrgTrait + org}}
	if err := other.compare(); err != nil {
		return nil, false, err
	}
	var inOrg int64
	for _, m := range other.callers {
		if m.Places == 0 {
			continue
		}
		m.Shares = nil
		senders = append(senders, m)
		if m.Org == org {
			inOrg++
		}
	}
	peers := cmp.Or(other.traits[0].Callers, other.known)
	return senders, !text.IsTemplate() && 5*inOrg < 4*peers, nil
}

// compareCommonText counts the callers who share only common text with the subjects, and lists them if the question
// includes that text or they are a minority. It widens nothing but the prompt match.
func (w *search) compareCommonText() error {
	text, err := w.findCommonText()
	if text == nil || err != nil {
		return err
	}
	view, err := w.examineSenders(text)
	if err != nil {
		return err
	}
	own := w.makeFingerprint(text.prompt)
	if !view.Minority && text.IsRare() && !w.commonText {
		return nil
	}
	if !view.Minority && text.IsTemplate() && (!w.commonText || own.Distinct != nil) {
		w.template = view
		return nil
	}
	senders, areFew, err := w.findSenders(text)
	if err != nil {
		return err
	}
	view.Suggested = areFew || view.Minority
	if view.Minority { // Nobody has asked for these callers, so they must be as close as a filter requires.
		senders = slices.DeleteFunc(senders, func(m *match) bool { return m.Places < likeness.MinAgreeing })
	}
	for _, sender := range senders {
		m := w.callers[sender.ID]
		if (m == nil || !w.isLinked(m)) && w.isInOrg(sender) {
			view.Callers++
		}
	}
	if view.Callers == 0 && text.IsCoveredBy(&own) || view.Minority && text.IsRare() {
		w.addSenders(senders)
		return nil
	}
	view.Included = w.commonText || view.Minority || view.Callers == 0
	w.widespread = view
	if view.Included {
		w.addSenders(senders)
	}
	return nil
}

// addSenders records that callers have sent a similar prompt.
func (w *search) addSenders(senders []*match) {
	for _, sender := range senders {
		m := w.callers[sender.ID]
		if m == nil || m.Places == 0 {
			w.prompt.Callers++
		}
		if m == nil {
			w.callers[sender.ID] = sender
		} else {
			m.Places = max(m.Places, sender.Places)
			m.Similar = max(m.Similar, sender.Similar)
			m.FirstSimilar = pickEarlier(m.FirstSimilar, sender.FirstSimilar)
			m.LastSimilar = timex.Later(m.LastSimilar, sender.LastSimilar)
			m.isUndated = m.isUndated || sender.isUndated
		}
	}
}
