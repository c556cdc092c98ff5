package related

import (
	"context"
	"encoding/json/v2"
	"errors"

	"andon/api"
	"andon/correction"
	"andon/internal/control/execution/correct"
	"andon/internal/domain/monitoring/likeness"
	"andon/internal/lib/mark"
	"andon/order"
)

// These errors say why some requests lead to no prompt that could be a subject. Each is a clause.
var (
	ErrCommonText    = errors.New("its prompt is common text of the application")
	ErrNoFingerprint = errors.New("no gateway has a fingerprint of its prompt")
)

// FindSubjectPrompt returns the fingerprint that a filter for the prompt of some requests would have now.
func (c *Service) FindSubjectPrompt(ctx context.Context, requests []string) (*order.MatchedPrompt, error) {
	p := &promptFilter{search: c.newSearch(ctx, question{within: answerTime}, subject{}), mayCount: true}
	p.query = correct.PromptQuery{Correction: &correction.Correction{Params: correction.Params{Filter: &correction.Filter{}}}}
	if err := p.fetchPrompts(order.TraitsAsk{Requests: requests}); err != nil {
		return nil, err
	}
	if !p.keepNewestPrompts() {
		return nil, ErrNoFingerprint
	}
	err := p.chooseFingerprint()
	if _, isRefusal := errors.AsType[*api.Problem](err); isRefusal {
		return nil, ErrNoFingerprint
	}
	if err != nil {
		return nil, err
	}
	found := &p.found.Fingerprint
	isCommon := p.widespreadText != nil && !p.widespreadText.IsRare() && (p.found.Preview.Common == nil || !p.found.Preview.Common.Minority)
	if isCommon && (found.Distinct == nil || p.widespreadText.IsCoveredBy(found) && p.widespreadText.IsTemplate()) {
		return nil, ErrCommonText
	}
	return describePrompt(found), nil
}

// ReadFilterPrompt returns the fingerprint of a filter, or nil if it is lost.
func (c *Service) ReadFilterPrompt(ctx context.Context, digest string) *order.MatchedPrompt {
	var stored likeness.Fingerprint
	if json.Unmarshal(c.readFingerprint(ctx, digest), &stored) != nil {
		return nil
	}
	return describePrompt(&stored)
}

func describePrompt(f *likeness.Fingerprint) *order.MatchedPrompt {
	return &order.MatchedPrompt{Key: mark.NewKey(f.Secret).ID(), Whole: f.Whole, Distinct: f.Distinct}
}

// ListSenders returns who has sent a prompt.
func (c *Service) ListSenders(ctx context.Context, prompt *order.MatchedPrompt) (senders []order.CallerRef, err error) {
	w := c.newSearch(ctx, question{within: answerTime}, subject{})
	w.whole = []order.Prompt{{Marks: order.Marks{Key: prompt.Key, Marks: prompt.Whole}}}
	w.prompts = []order.Marks{{Key: prompt.Key, Marks: padMarks(prompt.Distinct)}}
	if err := w.compare(); err != nil {
		return nil, err
	}
	for _, m := range w.callers {
		if m.Places >= likeness.MinAgreeing {
			senders = append(senders, m.CallerRef)
		}
	}
	return senders, nil
}
