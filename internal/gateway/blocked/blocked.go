// Package blocked holds the fingerprints that a gateway's filters match. A policy names them only by their
// hash, so the gateway fetches them from the control plane, checks them, and keeps them on disk until their
// filters end. Requests read them without a lock.
package blocked

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"path/filepath"
	"sync/atomic"
	"time"

	"andon/internal/domain/monitoring/likeness"
	"andon/internal/lib/durable"
	"andon/internal/lib/store"
)

// fetchTime is the longest that missing fingerprints delay a policy, and the time between retries.
const fetchTime = time.Second

// Prompt holds nil while its fingerprint is missing. Its filter then refuses all requests in its scope.
type Prompt = atomic.Pointer[likeness.Matcher]

// Store holds the fingerprints of one gateway.
type Store struct {
	Files store.Dir
	Fetch func(ctx context.Context, digest string) ([]byte, error)
	Log   *slog.Logger

	prompts atomic.Pointer[map[string]*Prompt] // by hash; a map is never changed
}

func (s *Store) all() map[string]*Prompt { return *cmp.Or(s.prompts.Load(), new(map[string]*Prompt)) }

// Get returns the prompt with this hash, which is empty unless Keep has named it.
func (s *Store) Get(digest string) *Prompt { return cmp.Or(s.all()[digest], new(Prompt)) }

// Keep loads the fingerprints of a new policy, and deletes all others. Calls must not overlap.
func (s *Store) Keep(digests []string) {
	ctx, cancel := context.WithTimeout(context.Background(), fetchTime)
	defer cancel()
	old, next := s.all(), map[string]*Prompt{}
	for _, digest := range digests {
		if next[digest] = cmp.Or(next[digest], old[digest]); next[digest] != nil {
			continue
		}
		next[digest] = new(Prompt)
		if err := s.load(ctx, digest, next[digest]); err != nil {
			s.Log.Error("cannot load the fingerprint of a filter, so all requests in its scope are refused until it arrives", "fingerprint", digest, "error", err)
		}
	}
	if s.prompts.Swap(&next) != nil && maps.Equal(old, next) {
		return
	}
	_ = durable.Bound(string(s.Files), func() error { // What stays behind is deleted with the next change or restart.
		files, err := s.Files.List("")
		for _, f := range files {
			if s.all()[f.Name] == nil {
				_ = s.Files.Remove(f.Name)
			}
		}
		return err
	})
}

func (s *Store) load(ctx context.Context, digest string, p *Prompt) error {
	path := filepath.Join(string(s.Files), digest)
	data, _ := durable.BoundResult(path, func() ([]byte, error) { return s.Files.Read(digest) }) // A missing or damaged file is fetched again.
	m := likeness.NewMatcher(data, digest)
	if m == nil {
		data, err := s.Fetch(ctx, digest)
		if m = likeness.NewMatcher(data, digest); m == nil {
			return cmp.Or(err, errors.New("the control plane does not have it"))
		}
		if err := durable.Bound(path, func() error { return s.Files.Write(digest, data) }); err != nil {
			s.Log.Error("cannot store the fingerprint of a filter, so the gateway has to fetch it again after a restart", "error", err)
		}
	}
	p.Store(m)
	return nil
}

// Retry fetches missing fingerprints until ctx ends.
func (s *Store) Retry(ctx context.Context) {
	for {
		for digest, p := range s.all() {
			if p.Load() == nil {
				attempt, cancel := context.WithTimeout(ctx, 5*fetchTime)
				_ = s.load(attempt, digest, p) // Keep has logged that it is missing.
				cancel()
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(fetchTime):
		}
	}
}
