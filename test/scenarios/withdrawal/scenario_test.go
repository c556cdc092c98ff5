package withdrawal

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"andon/internal/lib/testx/bubble"
)

// Without these flags, the fixed sample is played.
var (
	firstSeed = flag.Uint64("seed", 0, "play this seed; -v prints its commands")
	seedCount = flag.Uint64("seeds", 1, "play this many seeds in a row, from -seed")
)

// sample has the seeds that make test-scenarios plays by default.
var sample = []uint64{1, 4, 9, 10}

const (
	model            = "globex-3"
	oldVersion       = "globex-3-1" // It is harmless.
	dangerousVersion = "globex-3-2"
)

// pinKind says which pin a scenario has.
type pinKind string

const (
	noPin          pinKind = "no pin"
	pinToDangerous pinKind = "one customer was pinned to the dangerous version"
	pinToOld       pinKind = "one customer was pinned to the old version"
	pinDuringStage pinKind = "a responder pins a faulty version during a stage"
)

// aliasMove says when the provider's alias moves to a faulty version.
type aliasMove string

const (
	noMove          aliasMove = "the alias stays"
	moveDuringStage aliasMove = "the alias moves during a stage"
	moveAfterStages aliasMove = "the alias moves after the last stage"
)

// scenario is what a seed has chosen.
type scenario struct {
	fixes      []string       // in the order of their release; only the last one is good
	failsEvery map[string]int // for each faulty version: one of this many responses to the eval's prompt is bad
	pin        pinKind
	move       aliasMove
	target     string // the faulty version of the moved alias and of the responder's pin
}

func chooseScenario(seed uint64) *scenario {
	random := rand.New(rand.NewPCG(seed, 0))
	s := &scenario{
		failsEvery: map[string]int{dangerousVersion: 1},
		pin:        choose(random, noPin, pinToDangerous, pinToOld, pinDuringStage),
		move:       choose(random, noMove, moveDuringStage, moveAfterStages),
	}
	for i := range choose(random, 1, 2, 3) {
		s.fixes = append(s.fixes, fmt.Sprint(model, "-", 3+i))
	}
	faulty := []string{dangerousVersion}
	for _, fix := range s.fixes[:len(s.fixes)-1] {
		s.failsEvery[fix] = choose(random, 1, 4, 100)
		faulty = append(faulty, fix)
	}
	s.target = choose(random, faulty...)
	return s
}

func choose[T any](random *rand.Rand, options ...T) T { return options[random.IntN(len(options))] }

func (s *scenario) isFaulty(version string) bool { return s.failsEvery[version] > 0 }

func (s *scenario) findGoodVersion() string { return s.fixes[len(s.fixes)-1] }

// listKinds names the scenario's features.
func (s *scenario) listKinds() []string {
	return []string{string(s.pin), string(s.move), fmt.Sprint("faulty fixes: ", len(s.fixes)-1)}
}

// listSeeds returns the seeds that the flags ask for, or else a sample.
func listSeeds(sample []uint64) (seeds []uint64) {
	if *firstSeed == 0 {
		return sample
	}
	for i := range *seedCount {
		seeds = append(seeds, *firstSeed+i)
	}
	return seeds
}

func TestWithdrawal(t *testing.T) {
	t.Parallel()
	for _, seed := range listSeeds(sample) {
		t.Run(fmt.Sprint("seed-", seed), func(t *testing.T) {
			t.Parallel()
			s := chooseScenario(seed)
			t.Logf("%q", s.listKinds())
			bubble.Run(t, func(t *testing.T) { playScenario(t, s) })
		})
	}
}

func TestSample_CoversEveryKind(t *testing.T) {
	t.Parallel()
	expectEveryKind(t, sample, func(seed uint64) []string { return chooseScenario(seed).listKinds() })
}

// expectEveryKind checks that a sample has each feature of the first 100 seeds.
func expectEveryKind(t *testing.T, sample []uint64, listKinds func(seed uint64) []string) {
	var covered []string
	for _, seed := range sample {
		covered = append(covered, listKinds(seed)...)
	}
	for seed := uint64(1); seed <= 100; seed++ {
		for _, kind := range listKinds(seed) {
			if !slices.Contains(covered, kind) {
				t.Errorf("the sample lacks %q; add a seed that has it, such as %d", kind, seed)
				covered = append(covered, kind)
			}
		}
	}
}
