package trait

import (
	"bytes"
	"context"
	"slices"
	"time"

	"github.com/go-json-experiment/json"

	"andon/internal/lib/mark"
	"andon/order"
)

// terms is what the control plane has said about keeping traits. It is immutable.
type terms struct {
	Began   time.Time          `json:"began"` // when the store was created
	Version string             `json:"version"`
	Keep    int64              `json:"keep_seconds"`
	Secrets [][]byte           `json:"secrets"` // of the keys for marks; the last is the current one
	Erased  []order.ErasedUser `json:"erased"`  // these are done

	keys []*mark.Key // of Secrets
}

// withSecrets returns a copy with other keys.
func (t terms) withSecrets(secrets [][]byte) *terms {
	t.Secrets, t.keys = secrets, nil
	for _, secret := range secrets {
		t.keys = append(t.keys, mark.NewKey(secret))
	}
	return &t
}

// current returns the key for new marks; nil if there is none yet.
func (t *terms) current() *mark.Key {
	if len(t.keys) == 0 {
		return nil
	}
	return t.keys[len(t.keys)-1]
}

// secret returns the secret of a key; nil if it is not held.
func (t *terms) secret(id string) []byte {
	if i := slices.IndexFunc(t.keys, func(k *mark.Key) bool { return k.ID() == id }); i >= 0 {
		return t.Secrets[i]
	}
	return nil
}

// oldest returns the times before which traits and prompts are not kept, in Unix ms.
func (s *Store) oldest() (traits, prompts int64) {
	now := s.cfg.Now().UnixMilli()
	if keep := s.terms.Load().Keep; keep > 0 {
		traits = now - keep*1000
	}
	return traits, max(traits, now-s.cfg.KeepPrompts.Milliseconds())
}

// termsEvery is how often the control plane is asked for changes.
const termsEvery = 5 * time.Second

// Follow asks the control plane how traits are to be kept, until ctx ends. Without an answer the
// last terms stay.
func (s *Store) Follow(ctx context.Context, gateway string, ask func(ctx context.Context, data []byte) ([]byte, error)) {
	if s == nil {
		return
	}
	s.open.Do(s.load)
	for wait := 25 * time.Millisecond; ; wait = min(2*wait, termsEvery) {
		if s.askTerms(ctx, gateway, ask) {
			wait = termsEvery
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(wait):
		}
	}
}

func (s *Store) askTerms(ctx context.Context, gateway string, ask func(context.Context, []byte) ([]byte, error)) (answered bool) {
	ctx, cancel := context.WithTimeout(ctx, termsEvery)
	defer cancel()
	data, err := json.Marshal(order.TraitTermsAsk{Gateway: gateway, Have: s.terms.Load().Version})
	if err == nil {
		data, err = ask(ctx, data)
	}
	var got order.TraitTerms
	if err != nil || json.Unmarshal(data, &got) != nil || got.Version == "" {
		return false
	}
	s.Apply(&got)
	return true
}

// Apply puts terms in force, unless their version is. What they erase or no longer keep is deleted
// from memory and disk before it returns.
func (s *Store) Apply(got *order.TraitTerms) {
	if s == nil {
		return
	}
	s.open.Do(s.load)
	s.disk.mu.Lock()
	defer s.disk.mu.Unlock()
	next := *s.terms.Load()
	if next.Version == got.Version {
		return
	}
	// An erasure is done once, whatever the clocks say: the user may call again afterwards.
	done, users := map[order.ErasedUser]bool{}, map[uint64]bool{}
	for _, e := range next.Erased {
		done[order.ErasedUser{User: e.User, At: e.At.UTC()}] = true
	}
	for _, e := range got.Erased {
		if e.User != "" && !done[order.ErasedUser{User: e.User, At: e.At.UTC()}] {
			users[s.userOf(e.User)] = true
		}
	}
	if len(users) > 0 {
		s.erase(users)
		if s.cfg.Erase != nil {
			s.cfg.Erase(users)
		}
	}
	secrets := next.Secrets
	if len(got.MarkKey) > 0 {
		secrets = append(slices.DeleteFunc(slices.Clone(secrets), func(k []byte) bool { return bytes.Equal(k, got.MarkKey) }), got.MarkKey)
	}
	next.Version, next.Keep, next.Erased = got.Version, got.Keep, got.Erased
	s.terms.Store(next.withSecrets(secrets))
	s.disk.termsDirty, s.disk.swept, s.disk.failed = true, time.Time{}, time.Time{}
	s.writeLocked()
}

func (s *Store) erase(users map[uint64]bool) {
	s.drain()
	s.prompts.erase(users)
	s.eachShard(func(h *shard) {
		for _, c := range h.callers {
			if users[c.user] {
				h.remove(c)
			}
		}
	})
}

// sweep deletes what is too old, and the keys that no prompt needs any more. The caller holds
// s.disk.mu.
func (s *Store) sweep() {
	traits, prompts := s.oldest()
	s.eachShard(func(h *shard) { h.expire(traits) })
	s.work.Lock() // no prompt is being marked under a key that goes
	defer s.work.Unlock()
	s.prompts.expire(prompts)
	t := s.terms.Load()
	segments, _ := s.prompts.view()
	var kept [][]byte
	for i, k := range t.keys {
		if k == t.current() || slices.ContainsFunc(segments, func(g segment) bool { return g.key == k.ID() }) {
			kept = append(kept, t.Secrets[i])
		}
	}
	if len(kept) < len(t.Secrets) {
		s.terms.Store(t.withSecrets(kept))
		s.disk.termsDirty = true
	}
}
