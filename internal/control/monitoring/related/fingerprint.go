package related

import (
	"context"
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/likeness"
	"andon/internal/lib/blob"
	"andon/internal/lib/mark"
	"andon/internal/lib/store"
	"andon/order"
)

// unusedFor is how long a fingerprint is kept without a filter, so that a lift can still be reverted.
const unusedFor = time.Hour

// addPrompts collects the subjects' prompts from one gateway. An older gateway sends only merged marks, which
// come from flagged requests if it has seen any.
func (w *search) addPrompts(a *order.Traits) {
	w.whole = append(w.whole, a.Whole...)
	flagged := slices.ContainsFunc(a.Callers, func(k order.KnownCaller) bool {
		return slices.ContainsFunc(k.Traits, func(t order.Trait) bool { return t.Kind == order.TraitFilter })
	})
	for _, m := range a.Prompts {
		if len(a.Callers) > 0 {
			k := &a.Callers[0]
			w.whole = append(w.whole, order.Prompt{Marks: m, App: order.CallerRef{Org: k.Org, Key: k.Key}, At: k.Last.UnixMilli(), Flagged: flagged})
		}
	}
}

// removeTemplates sets the marks to compare, learning the templates from the traffic of all gateways.
func (w *search) removeTemplates() (err error) {
	marks, _ := likeness.RemoveTemplates(w.whole, func(q *order.SampleAsk) []order.Prompt {
		pool := likeness.Pool{Since: w.since.UnixMilli()}
		if err == nil && !w.common {
			err = ask(w, order.SubjectTraits, &order.TraitsAsk{Since: w.since, Sample: q}, func(a *order.Traits) (string, string) {
				pool.Add(a.Sample...)
				return a.Gateway, ""
			})
		}
		sample := pool.Sample()
		w.sampled += len(sample)
		return sample
	})
	w.prompts = likeness.Merge(marks)
	return err
}

// FindFingerprint returns the fingerprint of a request's prompt for a filter, and a warning or "".
func (c *Service) FindFingerprint(ctx context.Context, request string) (f likeness.Fingerprint, warning string, err error) {
	w, gateway := &search{Service: c, ctx: ctx, question: question{within: answerTime}}, ""
	err = ask(w, order.SubjectTraits, &order.TraitsAsk{Requests: []string{request}, Prompts: true, Whole: true, Secrets: true}, func(a *order.Traits) (string, string) {
		if w.addPrompts(a); len(a.Callers) > 0 {
			gateway = a.Gateway
		}
		return a.Gateway, ""
	})
	switch {
	case err != nil:
		return f, "", err
	case gateway == "":
		return f, "", api.NewProblem("not_found", "No gateway that responded has a record of request "+api.Short(request)+". Gateways keep only recent requests that have ended. To list them: andon requests")
	case len(w.whole) != 1:
		return f, "", refuseRequest(request, "it has no stored fingerprint. The prompt had fewer than 20 letters, was skipped under load or is too old, or fingerprints are turned off")
	}
	p := w.whole[0]
	if f.Secret, f.Whole = p.Secret, p.Marks.Marks; p.Secret == nil {
		if f.Secret, _ = c.key.current(c.Cfg.Store, c.Cfg.Now()); mark.NewKey(f.Secret).ID() != p.Key {
			return f, "", refuseRequest(request, "the key of its fingerprint has been replaced")
		}
		return f, "The filter matches only identical prompts, because gateway " + gateway + " is too old to tell the prompt from its application's template.", nil
	}
	if err := w.removeTemplates(); err != nil {
		return f, "", err
	} else if slices.Contains(w.silent, gateway) {
		return f, "", refuseRequest(request, "gateway "+gateway+" has stopped responding")
	}
	if f.Distinct = w.prompts[0].Marks; !f.CanMatchVariants() {
		f.Distinct, warning = nil, "The filter matches only identical prompts, because this prompt is short, or most of its text is common in requests with its API key."
	} else if w.sampled < likeness.MinSamples {
		warning = "This request's API key has sent too few other prompts for Andon to recognize a template. If its application uses one, the filter matches all its users."
	}
	return f, warning, nil
}

func refuseRequest(id, why string) error {
	return api.BadField("params.filter.like", "Cannot filter prompts like request "+id+", because "+why+". Use another request, or filter by a pattern.")
}

// readFingerprint returns a stored fingerprint, or nil. If the store lacks it, as after restoring an older
// backup, it gets a copy from the gateways.
func (c *Service) readFingerprint(ctx context.Context, digest string) (data []byte) {
	files := store.Sub(c.Cfg.Store, likeness.Folder)
	if stored, _ := files.Read(digest); blob.Digest(stored) == digest {
		return stored
	}
	w := &search{Service: c, ctx: ctx, question: question{within: answerTime / 4}}
	err := ask(w, order.SubjectTraits, &order.TraitsAsk{Fingerprint: digest}, func(a *order.Traits) (string, string) {
		if blob.Digest(a.Fingerprint) == digest {
			data = a.Fingerprint
		}
		return a.Gateway, ""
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
