package fleet

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"andon/internal/lib/testx/bubble"
)

var (
	firstSeed = flag.Uint64("seed", 0, "play this seed; -v prints its story")
	seedCount = flag.Uint64("seeds", 1, "play this many seeds in a row, from -seed")
)

// sample has the seeds that make test-scenarios plays by default.
var sample = []uint64{1, 2}

const (
	stoppedModel = "sim-large"
	otherModel   = "sim-small"
)

var customers = []string{"acme", "acme-labs", "globex", "globex-labs", "initech", "initech-labs"}

// episode is one part of the traffic.
type episode struct {
	title string
	play  func(*world)
}

// scenario is what a seed has chosen, with the results that follow from it.
type scenario struct {
	seed     uint64
	episodes []episode

	recipients []string // They have used the stopped model.
	canceled   []string // They have a batch of the stopped model.
	cases      int
	hasLoop    bool
}

func choose[T any](random *rand.Rand, options ...T) T { return options[random.IntN(len(options))] }

func (s *scenario) addEpisode(play func(*world), format string, args ...any) {
	s.episodes = append(s.episodes, episode{fmt.Sprintf(format, args...), play})
}

// chooseScenario returns the scenario of a seed. Odd seeds have an outage and a loop, and even seeds have most of
// their traffic on the stopped model, so any two seeds in a row test every rule.
func chooseScenario(seed uint64) *scenario {
	random := rand.New(rand.NewPCG(seed, 0))
	isOdd := seed%2 == 1
	s := &scenario{seed: seed, hasLoop: isOdd}
	s.addCustomer(random, customers[0], stoppedModel, true)
	s.addCustomer(random, customers[1], otherModel, true)
	for _, org := range customers[2:] {
		s.addCustomer(random, org, choose(random, stoppedModel, otherModel), choose(random, true, false))
	}
	for i, callers := range []int{choose(random, 10, 12, 25), choose(random, 5, 9)} {
		org := customers[2*i+random.IntN(2)]
		s.addEpisode(func(w *world) { w.sharePrompt(org, callers) }, "%d new users of %s send one prompt", callers, org)
	}
	s.cases = 1
	if isOdd {
		s.cases++
		s.addEpisode((*world).sufferOutage, "%s fails", otherModel)
	} else {
		s.addEpisode(func(w *world) { w.sendChats(customers[0], stoppedModel, 150) }, "%s is busy", customers[0])
	}
	calls := choose(random, 12, 25, 40)
	period := 1
	if !s.hasLoop {
		period = choose(random, 2, 5, 10)
	}
	s.addEpisode(func(w *world) { w.runAgent(calls, period) }, "an agent makes %d calls, and one in %d is the same", calls, period)
	random.Shuffle(len(s.episodes), func(i, j int) { s.episodes[i], s.episodes[j] = s.episodes[j], s.episodes[i] })
	return s
}

func (s *scenario) addCustomer(random *rand.Rand, org, model string, hasBatch bool) {
	count := choose(random, 1, 1, 2, 12)
	s.addEpisode(func(w *world) { w.sendChats(org, model, count) }, "%s sends %d requests to %s", org, count, model)
	if hasBatch {
		s.addEpisode(func(w *world) { w.startBatch(org, model) }, "%s starts a batch of %s", org, model)
	}
	if model == stoppedModel {
		s.recipients = append(s.recipients, org)
		if hasBatch {
			s.canceled = append(s.canceled, org)
		}
	}
}

// outcome is what an installation has decided. Its lists are sorted.
type outcome struct {
	recipients, canceled, cases []string

	needsConfirmation, hasLoop, reportsSpread bool
}

// judgeOutcomes applies the rules of the package comment.
func (s *scenario) judgeOutcomes(t *testing.T, one, ten outcome) {
	for name, got := range map[string]outcome{"one gateway": one, "ten gateways": ten} {
		t.Logf("%s: %+v", name, got)
		if !slices.Equal(got.recipients, s.recipients) {
			t.Errorf("rule 1: with %s, the notice goes to %v, want %v", name, got.recipients, s.recipients)
		}
		if !slices.Equal(got.canceled, s.canceled) {
			t.Errorf("rule 2: with %s, the batches of %v are canceled, want %v", name, got.canceled, s.canceled)
		}
	}
	if !slices.Equal(one.cases, ten.cases) || len(one.cases) != s.cases {
		t.Errorf("rule 3: the cases are %q and %q, want the same %d", one.cases, ten.cases, s.cases)
	}
	if one.needsConfirmation && !ten.needsConfirmation || s.seed%2 == 0 && !one.needsConfirmation {
		t.Error("rule 4: the approval rule was waived")
	}
	isExplained := s.hasLoop && ten.reportsSpread
	if one.hasLoop != s.hasLoop || one.reportsSpread || ten.hasLoop != s.hasLoop && !isExplained {
		t.Errorf("rule 5: the session was misjudged; it has a loop: %t", s.hasLoop)
	}
}

func TestFleet_DecidesAsOneGatewayDoes(t *testing.T) {
	t.Parallel()
	seeds := sample
	if *firstSeed != 0 {
		seeds = nil
		for i := range *seedCount {
			seeds = append(seeds, *firstSeed+i)
		}
	}
	for _, seed := range seeds {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			s := chooseScenario(seed)
			var one, ten outcome
			t.Run("one gateway", func(t *testing.T) {
				bubble.Run(t, func(t *testing.T) { one = s.playOn(t, 1) })
			})
			t.Run("ten gateways", func(t *testing.T) {
				bubble.Run(t, func(t *testing.T) { ten = s.playOn(t, 10) })
			})
			s.judgeOutcomes(t, one, ten)
		})
	}
}
