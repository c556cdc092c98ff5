package signallog

import (
	"bytes"
	"errors"
	"fmt"
	"iter"
	"slices"
	"time"

	"andon/order"
)

// Erase removes the pseudonyms of erased users, with their sessions and requests, from the signals that were
// observed before the erasure. The signals still count. users are all erasures, oldest first.
//
// Each file is looked at once for each new erasure. A signal that arrives after its user's erasure keeps the
// pseudonym until its file is closed.
func (s *Store) Erase(users []order.ErasedUser) error {
	if len(users) == 0 {
		return nil
	}
	newest := users[len(users)-1].At
	err := s.closeFor(newest)
	s.rewrite.Lock()
	defer s.rewrite.Unlock()
	if failed := s.reloadUnsure(); failed != nil {
		return failed
	}
	closed := s.closed()
	for _, g := range closed {
		if g.Erased.Equal(newest) {
			continue
		}
		err = errors.Join(err, s.eraseIn(g, users, newest))
	}
	if err != nil {
		return fmt.Errorf("cannot erase users from the signal log: %w", err)
	}
	return nil
}

// closeFor closes the open file and forgets the records in memory, once for each erasure.
func (s *Store) closeFor(erasure time.Time) error {
	s.write.Lock()
	defer s.write.Unlock()
	if g := s.newest(); g != nil && g.Size > 0 && !s.erased.Equal(erasure) {
		if _, err := s.begin(); err != nil {
			return err
		}
		s.mu.Lock()
		s.tail, s.inTail = nil, 0
		s.mu.Unlock()
	}
	s.erased = erasure
	return nil
}

// eraseIn erases users from a closed file, and notes that in its summary. rewrite is held.
func (s *Store) eraseIn(g *segment, users []order.ErasedUser, newest time.Time) error {
	data, err := s.readFile(g.name()+logSuffix, g.Size)
	if err == nil && mentions(data, users) {
		erased := order.IndexErasedUsers(users)
		err = s.replace(g, func(stored iter.Seq[Record]) []Record {
			records := slices.Collect(stored)
			for i := range records {
				r := &records[i]
				had := len(r.Subject.Users)
				r.Subject.Users = slices.DeleteFunc(r.Subject.Users, func(user string) bool { return erased.CoversInAny(r.Subject.Orgs, user, r.ObservedAt) })
				if len(r.Subject.Users) < had {
					r.Subject.Sessions, r.Request = nil, ""
				}
			}
			return records
		}, g.Folded)
		s.subjects.forget()
	}
	if err != nil {
		return err
	}
	s.mu.Lock()
	g.Erased = newest
	s.mu.Unlock()
	err = g.save(s.folder)
	g.saved = err == nil
	return err
}

// mentions reports whether the lines of a file have one of these pseudonyms as a text.
func mentions(data []byte, users []order.ErasedUser) bool {
	isErased := map[string]bool{}
	for _, e := range users {
		isErased[e.User] = true
	}
	for {
		i := bytes.Index(data, []byte(`"~`))
		if i < 0 {
			return false
		}
		var user []byte
		user, data, _ = bytes.Cut(data[i+1:], []byte(`"`))
		if isErased[string(user)] {
			return true
		}
	}
}
