package namedlist

import (
	"context"
	"slices"

	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/lib/slicesx"
)

// KnownUsers are the entries of a list that Andon can name. A list stores only hashes, so they may not be all.
type KnownUsers struct {
	IsListOfUsers bool
	Pseudonyms    []string // sorted
	AreComplete   bool
}

// FindKnownUsers returns the pseudonyms on a list. After a restart, these are only the recent callers that a
// correction of the list has refused. It never returns a name. The caller must not hold mu.
func (c *Service) FindKnownUsers(ctx context.Context, name, correctionID string) KnownUsers {
	l := core.Read(c.Core, func(s *state.State) *state.ListRecord { return s.Lists[name] })
	if l == nil || l.Dimension != "users" {
		return KnownUsers{}
	}
	known := KnownUsers{IsListOfUsers: true}
	if !l.Pseudonyms {
		return known
	}
	candidates := c.Store.listRemembered(l)
	if len(candidates) == 0 {
		candidates = c.traffic.ListAffectedUsers(ctx, correctionID)
	}
	c.Store.reading.Lock() // only one list in memory at a time, since it can be large
	defer c.Store.reading.Unlock()
	set, err := c.Store.set(l.Digest)
	if err != nil {
		c.Log.Warn("cannot read a list, so a restoration cannot return its users by name", "list", name, "error", err)
		return known
	}
	known.Pseudonyms = slicesx.SortUnique(slicesx.Filter(candidates, set.Has))
	known.AreComplete = int64(len(known.Pseudonyms)) == l.Names()
	return known
}

// listRemembered returns the pseudonyms of a list, if the control plane has made its content since it started.
func (s *contents) listRemembered(l *state.ListRecord) []string {
	s.mu.RLock()
	defer s.mu.RUnlock()
	v := s.volumes[l.Digest]
	if v == nil || !v.pseudonyms.known {
		return nil
	}
	return slices.Clone(v.pseudonyms.all)
}
