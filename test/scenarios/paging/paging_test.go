package paging

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"andon/internal/lib/slicesx"
	"andon/internal/lib/testx/bubble"
)

// Without these flags, the fixed sample is played.
var (
	firstSeed = flag.Uint64("seed", 0, "play this seed; -v prints its story")
	seedCount = flag.Uint64("seeds", 1, "play this many seeds in a row, from -seed")
)

// sample has the seeds that make test-scenarios plays by default.
var sample = []uint64{1, 2, 3, 4, 5, 6, 10, 13}

// randomSteps is how many steps a scenario has before it ends all harm. They take less than the hour after which a
// quiet agent's page ends.
const randomSteps = 24

// step is a move that a seed has chosen.
type step struct {
	trouble string
	name    string
	do      deed
	mishap  mishap
	wakes   waking
	after   map[string]truth // by trouble
}

// chooseSteps returns the scenario of a seed. It has two of the troubles, so that each gets a long history.
func chooseSteps(seed uint64) (steps []step) {
	random := rand.New(rand.NewPCG(seed, 0))
	troubles := map[string]trouble{"outage": &outage{}, "agents": &agents{}, "alert": &firing{}, "report": &report{}}
	names := slices.Sorted(maps.Keys(troubles))
	random.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
	names = []string{names[0], names[0], names[1], names[1], "routine"}
	troubles["routine"] = &routine{}

	addStep := func(name string, mustEnd bool) {
		m := choose(random, slicesx.Filter(troubles[name].listMoves(), func(m move) bool { return m.isPossible && (m.ends || !mustEnd) }))
		s := step{trouble: name, name: name + ": " + m.name, mishap: noMishap, after: map[string]truth{}}
		s.wakes, s.do = m.choose()
		if random.IntN(5) == 0 {
			s.mishap = choose(random, mishaps)
		}
		for _, name := range names {
			s.after[name] = troubles[name].readTruth()
		}
		steps = append(steps, s)
	}
	for range randomSteps {
		addStep(choose(random, names), false)
	}
	for _, name := range names {
		for troubles[name].readTruth().isHarmful {
			addStep(name, true)
		}
	}
	addStep("routine", false)
	return steps
}

func choose[T any](random *rand.Rand, options []T) T { return options[random.IntN(len(options))] }

func TestPaging(t *testing.T) {
	t.Parallel()
	seeds := sample
	if *firstSeed != 0 {
		seeds = nil
		for i := range *seedCount {
			seeds = append(seeds, *firstSeed+i)
		}
	}
	for _, seed := range seeds {
		t.Run(fmt.Sprint("seed-", seed), func(t *testing.T) {
			t.Parallel()
			bubble.Run(t, func(t *testing.T) { playSteps(t, chooseSteps(seed)) })
		})
	}
}

func TestSample_CoversEveryStep(t *testing.T) {
	t.Parallel()
	isCovered := map[string]bool{}
	cover := func(seed uint64) (added []string) {
		for _, s := range chooseSteps(seed) {
			for _, kind := range []string{fmt.Sprint(s.name, " ", s.wakes), s.mishap.name} {
				if !isCovered[kind] {
					isCovered[kind] = true
					added = append(added, kind)
				}
			}
		}
		return added
	}
	for _, seed := range sample {
		cover(seed)
	}
	for seed := uint64(1); seed <= 100; seed++ {
		if added := cover(seed); len(added) > 0 {
			t.Errorf("the sample lacks %q; add a seed such as %d", added, seed)
		}
	}
}
