package correct

import (
	"cmp"
	"errors"
	"fmt"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/domain/monitoring/likeness"
	"andon/internal/lib/store"
	"andon/internal/lib/timex"
	"andon/order"
)

// PromptQuery asks for the fingerprint of a filter of similar prompts.
type PromptQuery struct {
	api.PromptOptions
	Correction *correction.Correction
	IsPreview  bool // also count the recent requests that match
}

// HasFineScope reports whether the correction chooses requests by more than their organization and API key.
func (q PromptQuery) HasFineScope() bool {
	cor := q.Correction
	return !cor.Scope.HasOnly(correction.DimOrgs|correction.DimKeys) || cor.Except != nil || cor.Share > 0
}

// FoundPrompt answers a PromptQuery.
type FoundPrompt struct {
	Fingerprint likeness.Fingerprint
	Like        string // for Filter.Like: the request, if the record that the operator gave leads to only one
	Preview     api.PromptPreview
	Warnings    []api.Warning
}

// completeLike gives a filter for similar prompts its defaults and the hash of its fingerprint. Unless this is a
// preview, it stores the fingerprint, so that gateways can fetch it before they enforce the filter. It returns no
// preview and no warnings for any other correction.
func (c *Service) completeLike(cl *core.Call, q PromptQuery) (*api.PromptPreview, []api.Warning, error) {
	if err := checkPromptQuery(q); err != nil {
		return nil, nil, err
	}
	cor := q.Correction
	f := cor.Params.Filter
	if q.Text != "" {
		f.Like = correction.LikeText
	}
	if !f.UsesFingerprint() {
		return nil, nil, nil
	}
	found, err := c.FindPrompt(cl, q)
	if err != nil {
		return nil, nil, err
	}
	data, digest := found.Fingerprint.Encode()
	f.Like = found.Like
	f.Fingerprint = digest
	f.Exact = found.Fingerprint.Distinct == nil
	f.Detector = cmp.Or(f.Detector, correction.DetectorFingerprint)
	f.Direction = cmp.Or(f.Direction, "input")
	found.Preview.Exact = f.Exact
	if cor.ExpiresAt.IsZero() {
		cor.ExpiresAt = timex.Later(cor.StartsAt, c.preview.SpanStart()).Add(correction.DefaultLikeFor)
	}
	if !q.IsPreview {
		if err := store.Sub(c.Cfg.Store, likeness.Folder).Write(digest, data); err != nil {
			return nil, nil, fmt.Errorf("cannot store the fingerprint of the prompt: %w", err)
		}
	}
	return &found.Preview, found.Warnings, nil
}

// checkPromptQuery refuses options that contradict each other or the correction.
func checkPromptQuery(q PromptQuery) error {
	f := q.Correction.Params.Filter
	switch {
	case !f.UsesFingerprint() && q.PromptOptions == api.PromptOptions{}:
		return nil
	case f == nil, f.Like == "" && q.Text == "":
		return api.BadField("prompt", "These options apply only to a filter for similar prompts. Name a request in params.filter.like, or give the prompt in prompt.text.")
	case q.Text != "" && f.Like != "" && f.Like != correction.LikeText:
		return api.BadField("prompt.text", "A filter can start from a record or from a text, but not from both. Remove one of them.")
	case len(q.Text) > order.MaxLikeText:
		return api.BadField("prompt.text", fmt.Sprintf("The text has %d bytes, but the limit is %d. Send only the relevant part of the prompt.", len(q.Text), order.MaxLikeText))
	case q.Common && f.Exact:
		return api.BadField("prompt.common", "A filter cannot match variants of common text and also only identical prompts. Choose one of the two.")
	}
	return api.CheckLine("params.filter.like", f.Like, correction.MaxValueBytes)
}

// checkFingerprint refuses a filter whose fingerprint is not stored, because it would block its whole scope.
func (c *Service) checkFingerprint(f *correction.Filter) error {
	if !f.UsesFingerprint() {
		return nil
	}
	_, err := store.Sub(c.Cfg.Store, likeness.Folder).Read(f.Fingerprint)
	if errors.Is(err, store.ErrNotFound) {
		return api.BadField("params.filter.like", "The fingerprint of a filter for similar prompts is no longer stored. Create a new filter from a recent request with that prompt.")
	}
	return err
}
