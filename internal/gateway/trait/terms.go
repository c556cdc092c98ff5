package trait

import (
	"bytes"
	"context"
	"encoding/json/v2"
	"slices"
	"time"

	"andon/internal/lib/mark"
	"andon/internal/lib/timex"
	"andon/order"
)

// terms holds the control plane's rules for keeping traits. It is immutable.
type terms struct {
	Began   time.Time          `json:"began"` // Began is when the store was created.
	Version string             `json:"version"`
	Keep    int64              `json:"keep_seconds"`
	Secrets [][]byte           `json:"secrets"` // Secrets has the keys for marks. The last is the current one.
	Erased  []order.ErasedUser `json:"erased"`  // Erased lists the erasures that are complete.

	keys []*mark.Key // These keys are derived from Secrets.
}

// withSecrets returns a copy of the terms with other keys.
func (t terms) withSecrets(secrets [][]byte) *terms {
	t.Secrets = secrets
	t.keys = nil
	for _, secret := range secrets {
		t.keys = append(t.keys, mark.NewKey(secret))
	}
	return &t
}

// currentKey returns the key for new marks, or nil if there is none yet.
func (t *terms) currentKey() *mark.Key {
	if len(t.keys) == 0 {
		return nil
	}
	return t.keys[len(t.keys)-1]
}

// findSecret returns the secret of the key with an ID, or nil if the terms lack it.
func (t *terms) findSecret(id string) []byte {
	if i := slices.IndexFunc(t.keys, func(k *mark.Key) bool { return k.ID() == id }); i >= 0 {
		return t.Secrets[i]
	}
	return nil
}

// computeCutoffs returns the times before which traits and prompts are not kept, in Unix milliseconds.
func (s *Store) computeCutoffs() (traits, prompts int64) {
	now := s.cfg.Now().UnixMilli()
	if keep := s.terms.Load().Keep; keep > 0 {
		traits = now - keep*1000
	}
	return traits, max(traits, now-s.cfg.KeepPrompts.Milliseconds())
}

const (
	termsInterval      = 5 * time.Second        // The gateway asks the control plane for new terms at least this often.
	reportInterval     = 500 * time.Millisecond // It asks this often while it has senders to report.
	finalReportTimeout = time.Second
)

// Follow polls the control plane for the terms, and reports the senders of prompts in the same messages. While it gets
// no response, the last terms stay active. When ctx ends, it reports the remaining senders and returns.
func (s *Store) Follow(ctx context.Context, gateway string, ask func(ctx context.Context, data []byte) ([]byte, error)) {
	if s == nil {
		return
	}
	s.loadOnce.Do(s.loadFiles)
	for wait := 25 * time.Millisecond; ctx.Err() == nil; wait = min(2*wait, termsInterval) {
		if s.fetchTerms(ctx, gateway, ask) {
			wait = reportInterval
			s.awaitNextPoll(ctx)
		} else {
			_ = timex.Sleep(ctx, wait) // Its only error is that ctx has ended.
		}
	}
	s.drainQueue()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), finalReportTimeout)
	defer cancel()
	for range 2 * maxSenders / order.MaxSenders {
		if !s.hasUndeliveredSenders() || !s.fetchTerms(ctx, gateway, ask) {
			return
		}
	}
}

// awaitNextPoll returns when the terms are due, there are senders to report, or ctx ends.
func (s *Store) awaitNextPoll(ctx context.Context) {
	for range int(termsInterval / reportInterval) {
		if timex.Sleep(ctx, reportInterval) != nil || s.hasUndeliveredSenders() {
			return
		}
	}
}

// fetchTerms sends one report of senders, and applies the terms in the response.
func (s *Store) fetchTerms(ctx context.Context, gateway string, ask func(context.Context, []byte) ([]byte, error)) (answered bool) {
	ctx, cancel := context.WithTimeout(ctx, termsInterval)
	defer cancel()
	report, upTo := s.draftSenderReport()
	data, err := json.Marshal(order.TraitTermsAsk{Gateway: gateway, Have: s.terms.Load().Version, Senders: report})
	if err == nil {
		data, err = ask(ctx, data)
	}
	var got order.TraitTerms
	if err != nil || json.Unmarshal(data, &got) != nil || got.Version == "" {
		return false
	}
	s.acceptReceipt(got.Receipt, upTo)
	s.Apply(&got)
	return true
}

// Apply activates new terms, unless their version is already active. Before it returns, it deletes from memory and
// disk whatever the terms erase or no longer keep.
func (s *Store) Apply(got *order.TraitTerms) {
	if s == nil {
		return
	}
	s.loadOnce.Do(s.loadFiles)
	s.disk.mu.Lock()
	defer s.disk.mu.Unlock()
	next := *s.terms.Load()
	if next.Version == got.Version {
		return
	}
	// Each erasure is carried out only once, whatever the clocks say, because the user may send new requests
	// afterwards. The list only grows, because a restored control plane may lack an erasure and then repeat it.
	next.Erased = slices.Clip(next.Erased)
	done := map[order.ErasedUser]bool{}
	users := order.ErasedUsers{}
	for _, e := range next.Erased {
		done[order.ErasedUser{User: e.User, Org: e.Org, At: e.At.UTC()}] = true
	}
	for _, e := range got.Erased {
		if e.User != "" && !done[order.ErasedUser{User: e.User, Org: e.Org, At: e.At.UTC()}] {
			users[order.OrgUser{Org: e.Org, User: s.resolveUser(e.User)}] = e.At
			next.Erased = append(next.Erased, e)
		}
	}
	if len(users) > 0 {
		s.eraseUsers(users)
		if s.cfg.Erase != nil {
			s.cfg.Erase(users)
		}
	}
	secrets := next.Secrets
	if len(got.MarkKey) > 0 {
		secrets = slices.DeleteFunc(slices.Clone(secrets), func(k []byte) bool { return bytes.Equal(k, got.MarkKey) })
		secrets = append(secrets, got.MarkKey)
	}
	next.Version = got.Version
	if err := s.cfg.Holds.Replace(got.Held); err != nil {
		s.cfg.Log.Error("cannot store the legal holds; will retry", "error", err)
		next.Version = ""
	}
	next.Keep = got.Keep
	s.terms.Store(next.withSecrets(secrets))
	s.disk.termsDirty = true
	s.disk.swept = time.Time{}
	s.disk.failed = time.Time{}
	s.writeFilesLocked()
}

func (s *Store) eraseUsers(erased order.ErasedUsers) {
	users := order.ErasedUsers{}  // with the organizations as this store has them
	isErased := map[uint64]bool{} // in any organization
	for whom, at := range erased {
		users[order.OrgUser{Org: truncateName(whom.Org), User: whom.User}] = at
		isErased[whom.User] = true
	}
	s.drainQueue()
	s.eraseSenders(users)
	isNamesake := map[uint64]bool{}
	s.eachShard(func(sh *shard) {
		for _, c := range sh.callers {
			switch {
			case users.Has(c.org, c.user):
				sh.removeCaller(c)
			case isErased[c.user]:
				isNamesake[c.id] = true
			}
		}
	})
	// A prompt does not name its organization, so it stays only if its caller is known to be somebody else.
	s.prompts.deletePrompts(func(p *prompt) bool { return isErased[p.user] && !isNamesake[p.caller] })
}

// deleteExpired deletes the data that is too old, and the keys that no prompt needs any more. s.disk.mu must be held.
func (s *Store) deleteExpired() {
	traits, prompts := s.computeCutoffs()
	traits = s.cfg.Holds.LimitCutoff(time.UnixMilli(traits)).UnixMilli() // The names say whom the held records are about.
	s.eachShard(func(sh *shard) { sh.deleteBefore(traits) })
	s.drainMu.Lock() // The lock ensures that no prompt is being fingerprinted with a key that is deleted.
	defer s.drainMu.Unlock()
	s.prompts.deleteBefore(prompts)
	t := s.terms.Load()
	segments, _ := s.prompts.snapshotSegments()
	var kept [][]byte
	for i, k := range t.keys {
		if k == t.currentKey() || slices.ContainsFunc(segments, func(seg segment) bool { return seg.key == k.ID() }) {
			kept = append(kept, t.Secrets[i])
		}
	}
	if len(kept) < len(t.Secrets) {
		s.terms.Store(t.withSecrets(kept))
		s.disk.termsDirty = true
	}
}
