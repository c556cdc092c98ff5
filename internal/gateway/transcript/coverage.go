package transcript

import (
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"time"

	"andon/internal/lib/durable"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
	"andon/order"
)

const (
	identityFile        = "store"
	maxFormerConditions = 20
)

// identity tells a store from every other. A store cannot know that it has replaced a lost one, so the control plane
// remembers the ID. The file is not encrypted, because it must outlive a change of the key.
type identity struct {
	ID    string
	Began time.Time // zero if the folder is older than this file

	KeepSeconds int64 // Config.Keep, which still applies when recording is turned off
}

// readIdentity reads the store's identity, or creates one. Call it before anything else creates the folder.
func (s *Store) readIdentity() {
	err := durable.ReadJSON(filepath.Join(s.cfg.Dir, identityFile), &s.identity)
	keep := int64(s.cfg.Keep.Seconds())
	if err == nil && s.identity.ID != "" {
		s.isIdentitySaved.Store(s.identity.KeepSeconds == keep)
		s.identity.KeepSeconds = keep
		s.saveIdentity()
		return
	}
	s.identity = identity{ID: rand.Text(), KeepSeconds: keep}
	_, err = os.Stat(s.cfg.Dir)
	if errors.Is(err, os.ErrNotExist) {
		s.identity.Began = s.opened.UTC()
	}
	s.saveIdentity()
}

// saveIdentity writes the identity unless that has been done. If it never succeeds, the next process has another ID,
// and this process's time is reported as lost.
func (s *Store) saveIdentity() {
	if s.isIdentitySaved.Load() {
		return
	}
	err := os.MkdirAll(s.cfg.Dir, 0o700)
	if err == nil {
		err = durable.WriteJSON(filepath.Join(s.cfg.Dir, identityFile), s.identity)
	}
	s.isIdentitySaved.Store(err == nil)
}

// ID identifies the store for as long as its folder exists.
func (s *Store) ID() string { return s.identity.ID }

// formerCondition is a value of Config.When that applied until a restart.
type formerCondition struct {
	When  string
	Until time.Time
}

// noteCondition remembers the previous process's condition if it was another one, and reports whether it was.
func (l *losses) noteCondition(when string, now time.Time) (isChanged bool) {
	if l.When == when {
		return false
	}
	if l.When != "" {
		l.FormerConditions = slices.DeleteFunc(l.FormerConditions, func(c formerCondition) bool { return c.When == l.When })
		l.FormerConditions = append(l.FormerConditions, formerCondition{When: l.When, Until: now})
		l.FormerConditions = l.FormerConditions[max(0, len(l.FormerConditions)-maxFormerConditions):]
	}
	l.When = when
	return true
}

// Coverage says what the store has of the time since a search's start, apart from its Gaps. A zero start means the
// time for which sessions are kept.
func (s *Store) Coverage(since time.Time) *order.SearchCoverage {
	s.load()
	s.mu.Lock()
	defer s.mu.Unlock()
	coverage := &order.SearchCoverage{
		Store:     s.identity.ID,
		Began:     s.identity.Began,
		KeptSince: timex.Later(s.cfg.Now().Add(-s.cfg.Keep), s.loss.ExpiredUntil).UTC(),
	}
	if since.IsZero() {
		since = coverage.KeptSince
	}
	if s.loss.DeletedUntil.After(timex.Later(since, coverage.KeptSince)) {
		coverage.EvictedUntil = s.loss.DeletedUntil
	}
	coverage.HasErasures = s.loss.ErasedUntil.After(since)
	for _, former := range s.loss.FormerConditions {
		if former.Until.After(since) {
			coverage.Conditions = append(coverage.Conditions, former.When)
		}
	}
	if s.loss.When != "" {
		coverage.Conditions = slicesx.AppendUnique(coverage.Conditions, s.loss.When)
	}
	return coverage
}

// DescribeTrouble returns a problem for the gateway's status, or "". It takes no lock, so a slow disk cannot delay a
// heartbeat.
func (s *Store) DescribeTrouble() string {
	if s == nil {
		return ""
	}
	count := s.undecryptable.Load()
	if count == 0 {
		return ""
	}
	return words.Clause(describeWrongKey(count))
}

func describeWrongKey(count int64) string {
	return "No configured key decrypts " + words.Plural(count, "transcript file") +
		". Add the earlier key to gateway.record.transcripts.former_keys, and restart the gateway."
}

// countUndecryptableLocked updates the number for DescribeTrouble. s.mu must be held.
func (s *Store) countUndecryptableLocked() {
	count := slicesx.Count(s.index.segments, func(g *segment) bool { return errors.Is(g.fault, ErrWrongKey) })
	s.undecryptable.Store(int64(count))
}
