package fleet

import (
	"slices"
	"strings"

	"andon/correction"
	"andon/internal/control/state"
	"andon/order"
)

// Full returns everything in force, as gateways get it when they resync.
func Full(s *state.State) order.State { return captureFull(s)() }

// captureFull does the part of Full that needs the state's lock, and returns a function that does the rest.
func captureFull(s *state.State) func() order.State {
	st := order.State{Revision: s.Revision, Head: s.Head, IssuedAt: s.Issued, Lists: s.ListRefs()}
	for _, r := range s.Unended {
		st.Corrections = append(st.Corrections, new(r.Correction.Ordered()))
	}
	if c := s.Drills.InForce; c != nil {
		st.Corrections = append(st.Corrections, c)
	}
	listKeys := s.CaptureKeys()
	for id := range s.Adopted {
		st.Adopted = append(st.Adopted, id)
	}
	return func() order.State {
		slices.SortFunc(st.Corrections, func(a, b *correction.Correction) int { return strings.Compare(a.ID, b.ID) })
		st.Keys = listKeys()
		slices.Sort(st.Adopted)
		return st
	}
}
