package control

import (
	"reflect"
	"testing"

	"andon/correction"
	"andon/internal/control/execution/correct"
	"andon/internal/control/state"
	"andon/internal/control/state/past"
	"andon/order"
)

// present returns what a state will have to remember of itself.
func present(s *state.State) *pastState {
	p := &pastState{keys: map[string]bool{}}
	p.State = &past.State{Size: s.Size, Revision: s.Revision, Corrections: map[string]correction.Correction{}, Lists: map[string]order.Hash{}}
	for id := range correct.InForce(s, s.Last) {
		p.Corrections[id] = s.Correction(id).Correction
	}
	for id, k := range s.Keys {
		if k.RevokedAt.IsZero() {
			p.keys[id] = true
		}
	}
	for name, l := range s.Lists {
		p.Lists[name] = l.Digest
	}
	return p
}

// pastState is what a state has to remember of an earlier size.
type pastState struct {
	*past.State
	keys map[string]bool // the unrevoked ones
}

// remembers checks that a state knows what it was after each of its entries.
func remembers(t *testing.T, s *state.State, was []*pastState) {
	t.Helper()
	for i, want := range was {
		if got := s.Past.At(want.Size); !reflect.DeepEqual(got, want.State) {
			t.Fatalf("at size %d:\nremembered %+v\nit was     %+v", want.Size, got, want.State)
		}
		for id := range s.Keys {
			if got := s.Past.HadKey(id, want.Size); got != want.keys[id] {
				t.Fatalf("at size %d, HadKey(%s) = %v", want.Size, id, got)
			}
		}
		if size, ok := s.Past.SizeOf(want.Revision); i > 0 && want.Revision != was[i-1].Revision && (!ok || size != want.Size) {
			t.Fatalf("revision %d was made at size %d, not %d", want.Revision, want.Size, size)
		}
	}
}
