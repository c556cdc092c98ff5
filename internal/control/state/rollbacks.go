package state

import "slices"

func (s *State) indexRollback(r *Record) {
	if r.RollsBack == "" {
		return
	}
	if s.Rollbacks == nil {
		s.Rollbacks = map[string][]string{}
	}
	s.Rollbacks[r.RollsBack] = append(s.Rollbacks[r.RollsBack], r.ID)
}

// ListRollbacks returns the IDs of the corrections that roll a change back, oldest first, including those that have ended.
func (s *State) ListRollbacks(change string) []string { return slices.Clone(s.Rollbacks[change]) }
