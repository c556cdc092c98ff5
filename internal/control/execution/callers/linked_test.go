package callers_test

import (
	"fmt"
	"testing"

	"andon/correction"
	"andon/internal/control/execution/callers"
	"andon/internal/control/execution/preview"
	"andon/internal/control/state"
	"andon/ledger"
	"andon/order"
)

// BenchmarkLearnLinks measures the creation of a key of a linked account, with one block
// that links accounts and 10,000 keys, and that of any other key.
func BenchmarkLearnLinks(b *testing.B) {
	s := state.New()
	for i := range 10_000 {
		k := order.Key{ID: fmt.Sprintf("k-%d", i), Org: fmt.Sprintf("org-%d", i/10), User: fmt.Sprintf("u-%d", i), Attributes: []string{fmt.Sprintf("device=d-%d", i), "plan=free"}}
		s.InsertKey(k, ledger.Entry{})
	}
	r := &state.Record{ID: "c-1", Kind: correction.Access, Params: correction.Params{Mode: "block", Linked: []string{"device"}},
		Scope: correction.Scope{Users: []string{"u-7"}}, Reason: "r"}
	s.Insert(r)
	b.Run("another", func(b *testing.B) {
		for b.Loop() {
			if got, _ := callers.Keyed(s, order.Key{ID: "k-x", User: "x", Attributes: []string{"device=d-y"}}); got != nil {
				b.Fatal(got)
			}
		}
	})
	b.Run("linked", func(b *testing.B) { benchmarkLinked(b, s, r) })
}

func benchmarkLinked(b *testing.B, s *state.State, r *state.Record) {
	for b.Loop() {
		if got := preview.LearnLinks(s, r, order.Key{ID: "k-x", User: "x", Attributes: []string{"device=d-7"}}); got == nil || len(got.Links) != 1 {
			b.Fatal(got)
		}
	}
}
