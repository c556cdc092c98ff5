package state

import "andon/correction"

// Title states the effect of a correction, and counts the callers on its list: "3 users of initech blocked".
func (s *State) Title(c *correction.Correction) string {
	return c.DescribeEffect(s.MeasureList(c)).Title
}

// MeasureList returns the size of the only list in a correction's scope, or else the zero value. For a correction that
// has ended, it is the size at that time.
func (s *State) MeasureList(c *correction.Correction) correction.ListSize {
	if len(c.Scope.Lists) != 1 {
		return correction.ListSize{}
	}
	if r := s.Correction(c.ID); r != nil && r.listAtEnd != nil {
		return *r.listAtEnd
	}
	if l := s.Lists[c.Scope.Lists[0]]; l != nil {
		return correction.ListSize{Dimension: l.Dimension, Entries: l.Names()}
	}
	return correction.ListSize{}
}

// keepListSize remembers the size of the list when a correction ends, because the list may change or be deleted later.
func (s *State) keepListSize(r *Record) {
	if !r.EndRecorded() {
		r.listAtEnd = nil
	} else if len(r.Scope.Lists) == 1 {
		r.listAtEnd = new(s.MeasureList(&r.Correction))
	}
}
