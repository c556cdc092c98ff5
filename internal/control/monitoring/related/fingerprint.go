package related

import (
	"context"
	"slices"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/likeness"
	"andon/internal/lib/blob"
	"andon/internal/lib/store"
	"andon/order"
)

// unusedFor is how long a fingerprint is kept without a filter, so that a lift can still be reverted.
const unusedFor = time.Hour

// removeTemplates sets the marks to compare, learning the templates from the traffic of all gateways.
func (w *search) removeTemplates() (err error) {
	w.distinct, _ = likeness.RemoveTemplates(w.whole, func(q *order.SampleAsk) (sample []order.Prompt) {
		if err == nil && !w.common {
			var pool *likeness.Pool
			pool, err = w.samplePrompts(q, w.since)
			sample = pool.Sample()
		}
		w.sampled += len(sample)
		return sample
	})
	w.prompts = likeness.Merge(w.distinct)
	return err
}

// makeFingerprint returns the fingerprint of one of the subjects' prompts without its secret and without common text.
// Call removeTemplates first.
func (w *search) makeFingerprint(prompt order.Prompt) likeness.Fingerprint {
	at := slices.IndexFunc(w.whole, func(p order.Prompt) bool { return slices.Equal(p.Marks.Marks, prompt.Marks.Marks) })
	f := likeness.Fingerprint{Whole: prompt.Marks.Marks, Distinct: w.distinct[at].Marks}
	if !f.CanMatchVariants() {
		f.Distinct = nil
	}
	return f
}

// readFingerprint returns a stored fingerprint, or nil. If the store lacks it, as after restoring an older
// backup, it gets a copy from the gateways.
func (c *Service) readFingerprint(ctx context.Context, digest string) (data []byte) {
	files := store.Sub(c.Cfg.Store, likeness.Folder)
	if stored, _ := files.Read(digest); blob.Digest(stored) == digest {
		return stored
	}
	w := &search{Service: c, ctx: ctx, within: answerTime / 4}
	err := ask(w, order.SubjectTraits, &order.TraitsAsk{Fingerprint: digest}, func(a *order.Traits) string {
		if blob.Digest(a.Fingerprint) == digest {
			data = a.Fingerprint
		}
		return ""
	})
	if data != nil {
		err = files.Write(digest, data)
	}
	if (data == nil || err != nil) && c.Complaints.First("fingerprint "+digest) {
		c.Log.Error("cannot recover the fingerprint of a filter, so gateways without a copy refuse all requests in its scope; replace the filter", "fingerprint", digest, "error", err)
	}
	return data
}

// keepFingerprints recovers the fingerprints that filters need, and deletes the others with their keys.
func (c *Service) keepFingerprints(ctx context.Context) {
	if c.Cfg.Store == nil {
		return
	}
	core.Every(ctx, time.Minute, func(ctx context.Context) {
		since := c.EarliestNow().Add(-unusedFor)
		used := core.Read(c.Core, func(s *state.State) map[string]bool {
			return s.FingerprintsUsed(since)
		})
		for digest := range used {
			c.readFingerprint(ctx, digest)
		}
		files := store.Sub(c.Cfg.Store, likeness.Folder)
		stored, _ := files.List("") // The next round repeats what fails.
		for _, f := range stored {
			if !used[f.Name] && f.Modified.Before(since) {
				_ = files.Remove(f.Name)
			}
		}
	})
}
