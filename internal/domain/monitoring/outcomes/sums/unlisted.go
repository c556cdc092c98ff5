package sums

import (
	"cmp"
	"slices"
	"time"

	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
)

const (
	unlistedFor      = time.Hour // after the last request for the name
	maxUnlistedNames = 50
	maxUnlistedOrgs  = 3
)

// Unlisted is a model that callers with a valid key ask for, but that is not in the configuration.
type Unlisted struct {
	Name     string // as a caller has written it
	Requests int64
	Orgs     []string // the first few that have asked
	LastAt   time.Time
}

// addUnlistedLocked counts refused requests. If there are too many names, it forgets the least requested one.
func (s *Sums) addUnlistedLocked(r *Row) {
	if s.unlisted == nil {
		s.unlisted = map[string]*Unlisted{}
	}
	u := s.unlisted[r.Entry]
	if u == nil {
		if len(s.unlisted) == maxUnlistedNames {
			delete(s.unlisted, s.listUnlistedLocked()[maxUnlistedNames-1].Name)
		}
		u = &Unlisted{Name: r.Entry}
		s.unlisted[r.Entry] = u
	}
	u.Requests += r.Count
	u.LastAt = timex.Later(u.LastAt, r.At)
	if r.Caller.Org != "" && len(u.Orgs) < maxUnlistedOrgs {
		u.Orgs = slicesx.AppendUnique(slices.Clip(u.Orgs), r.Caller.Org)
	}
}

// ListUnlisted returns the names that were refused in the last hour, the most requested first.
func (s *Sums) ListUnlisted() []Unlisted {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.listUnlistedLocked()
}

func (s *Sums) listUnlistedLocked() (all []Unlisted) {
	for _, u := range s.unlisted {
		all = append(all, *u)
	}
	slices.SortFunc(all, func(a, b Unlisted) int {
		return cmp.Or(cmp.Compare(b.Requests, a.Requests), cmp.Compare(a.Name, b.Name))
	})
	return all
}
