package ruleset

import (
	"fmt"
	"log/slog"
	"slices"
	"testing"

	"andon/correction"
	"andon/internal/gateway/blocked"
	"andon/internal/gateway/follow"
	"andon/internal/lib/store"
	"andon/order"
)

func newCompiler(t testing.TB) *Compiler {
	log := slog.New(slog.DiscardHandler)
	return &Compiler{Log: log, Blocked: &blocked.Store{Files: store.Dir(t.TempDir()), Log: log}}
}

// listBlocks returns corrections that each block one organization.
func listBlocks(count int) (blocks []*correction.Correction) {
	for i := range count {
		blocks = append(blocks, &correction.Correction{
			ID:     fmt.Sprintf("c-%06d", i),
			Kind:   correction.Access,
			Params: correction.Params{Mode: "block"},
			Scope:  correction.Scope{Orgs: []string{fmt.Sprint("org-", i)}},
		})
	}
	return blocks
}

// compileWithNewKey compiles corrections together with an API key that no earlier ruleset has.
func compileWithNewKey(t testing.TB, c *Compiler, all []*correction.Correction, before *Ruleset) *Ruleset {
	keys := order.NewAPIKeys([]order.Key{{ID: "k-1", Hash: order.Hash{1}.String()}})
	r, err := c.Compile(&follow.Ordered{State: &order.State{Corrections: all}, Keys: keys}, nil, before)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestCompile_ReusesUnchangedCorrections(t *testing.T) {
	for _, observes := range []bool{false, true} {
		c := newCompiler(t)
		c.Observes = observes
		blocks := listBlocks(3)
		first := compileWithNewKey(t, c, blocks[:2], nil)
		second := compileWithNewKey(t, c, blocks[:2], first)
		if second.Policy != first.Policy {
			t.Errorf("observes=%t: a change of keys has compiled the corrections again", observes)
		}
		before := slices.Collect(second.Policy.Each)
		after := slices.Collect(compileWithNewKey(t, c, blocks[1:], second).Policy.Each)
		if after[0].Correction != before[1].Correction || after[1].Correction.ID != blocks[2].ID {
			t.Errorf("observes=%t: the remaining block was copied, or the new one is missing", observes)
		}
	}
}

func BenchmarkCompile(b *testing.B) {
	for _, count := range []int{100, 10_000} {
		c := newCompiler(b)
		blocks := listBlocks(count + 1)
		before := compileWithNewKey(b, c, blocks[:count], nil)
		for added, change := range []string{"key", "block"} {
			b.Run(fmt.Sprintf("%s/%d blocks", change, count), func(b *testing.B) {
				for b.Loop() {
					compileWithNewKey(b, c, blocks[:count+added], before)
				}
			})
		}
	}
}
