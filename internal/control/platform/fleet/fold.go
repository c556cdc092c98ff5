package fleet

import (
	"slices"
	"strings"

	"andon/correction"
	"andon/internal/control/state"
	"andon/order"
)

// Full returns everything in force, as gateways get it when they resync.
func Full(s *state.State) order.State {
	st := order.State{Revision: s.Revision, Head: s.Head, IssuedAt: s.Issued, Lists: s.ListRefs()}
	for _, r := range s.Unended {
		st.Corrections = append(st.Corrections, new(r.Correction.Ordered()))
	}
	if c := s.Drills.InForce; c != nil {
		st.Corrections = append(st.Corrections, c)
	}
	for _, k := range s.KeyList {
		if k.RevokedAt.IsZero() {
			st.Keys = append(st.Keys, s.KeyForOrder(k.Key))
		}
	}
	for id := range s.Adopted {
		st.Adopted = append(st.Adopted, id)
	}
	slices.SortFunc(st.Corrections, func(a, b *correction.Correction) int { return strings.Compare(a.ID, b.ID) })
	slices.SortFunc(st.Keys, func(a, b order.Key) int { return strings.Compare(a.ID, b.ID) })
	slices.Sort(st.Adopted)
	return st
}
