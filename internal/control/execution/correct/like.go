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
)

// completeLike gives a filter for similar prompts its defaults and the hash of its fingerprint. Unless this is a
// preview, it stores the fingerprint, so that gateways can fetch it before they enforce the filter.
func (c *Service) completeLike(cl *core.Call, cor *correction.Correction, isPreview bool) (warnings []api.Warning, err error) {
	f := cor.Params.Filter
	if !f.UsesFingerprint() {
		return nil, nil
	}
	if err := api.CheckLine("params.filter.like", f.Like, correction.MaxValueBytes); err != nil {
		return nil, err
	}
	found, warning, err := c.FindFingerprint(cl.R.Context(), f.Like)
	if err != nil {
		return nil, err
	}
	if f.Exact {
		found.Distinct = nil
	} else if warning != "" {
		warnings = []api.Warning{{Code: "fingerprint", Field: "params.filter.like", Detail: warning}}
	}
	data, digest := found.Encode()
	f.Fingerprint, f.Exact = digest, found.Distinct == nil
	f.Detector, f.Direction = cmp.Or(f.Detector, correction.DetectorFingerprint), cmp.Or(f.Direction, "input")
	if cor.ExpiresAt.IsZero() {
		cor.ExpiresAt = timex.Later(cor.StartsAt, c.preview.SpanStart()).Add(correction.DefaultLikeFor)
	}
	if !isPreview {
		if err := store.Sub(c.Cfg.Store, likeness.Folder).Write(digest, data); err != nil {
			return nil, fmt.Errorf("cannot store the fingerprint of the prompt: %w", err)
		}
	}
	return warnings, nil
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
