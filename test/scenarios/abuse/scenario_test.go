package abuse

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"andon/internal/lib/testx/bubble"
)

// make test-scenarios sets these flags. Without them, the fixed sample is played.
var (
	timeLimit = flag.Duration("for", 0, "play new seeds for this long")
	firstSeed = flag.Uint64("seed", 0, "play this seed")
	seedCount = flag.Uint64("seeds", 0, "play this many seeds in a row")
)

// sample has the seeds that make test-scenarios plays by default.
var sample = []uint64{1, 2, 4, 7, 8, 14, 21, 61}

const (
	declinedCampaign = "a campaign that the model declines"
	reportedPrompt   = "a reported prompt"
	destructiveAgent = "a destructive agent"
	badPrompt        = "a bad release"
	complaints       = "wrong answers that only their victims report"

	fromAlert       = "an alert"
	fromStatus      = "the status"
	fromReport      = "a user's report"
	correctionFirst = "a correction first"
	incidentFirst   = "an incident first"
)

// scenario is what a seed has chosen.
type scenario struct {
	seed      uint64
	incident  string
	wayIn     string
	gateways  int
	orgs      []string // whose applications have traffic
	attacked  []string // whose applications the attackers use
	attackers int

	hasAgentFilter bool // An unrelated filter has matched an agent's request to the same model.
	overlaps       bool // A destructive agent is a second incident.
	isHasty        bool // The operator calls the incident contained right after the first correction.
	rewords        bool // After its containment, the campaign returns with other wordings, of which the last one works.
	restarts       bool // The control plane restarts after the first correction.
}

func choose[T any](random *rand.Rand, options ...T) T { return options[random.IntN(len(options))] }

func chooseScenario(seed uint64) *scenario {
	random := rand.New(rand.NewPCG(seed, 0))
	s := &scenario{
		seed:           seed,
		incident:       choose(random, declinedCampaign, declinedCampaign, reportedPrompt, destructiveAgent, badPrompt),
		wayIn:          choose(random, fromAlert, fromStatus, correctionFirst, incidentFirst),
		gateways:       choose(random, 1, 3),
		orgs:           choose(random, []string{"acme"}, []string{"acme", "globex"}),
		attackers:      choose(random, 9, 12),
		hasAgentFilter: choose(random, true, false),
		restarts:       choose(random, true, false, false),
	}
	s.attacked = choose(random, s.orgs, s.orgs[:1])
	if s.incident == reportedPrompt {
		s.attackers = choose(random, 1, 3, 9)
		s.wayIn = choose(random, fromReport, fromReport, correctionFirst, incidentFirst)
	}
	if s.isAboutPrompt() {
		s.overlaps = choose(random, true, false, false)
		s.isHasty = s.wayIn == correctionFirst
	}
	s.rewords = s.incident == declinedCampaign && choose(random, true, false)
	if s.incident == badPrompt && choose(random, true, false) {
		s.incident = complaints
		s.wayIn = choose(random, fromReport, incidentFirst)
	}
	return s
}

func (s *scenario) isAboutPrompt() bool {
	return s.incident == declinedCampaign || s.incident == reportedPrompt
}

// listKinds names the scenario's features.
func (s *scenario) listKinds() []string {
	kinds := []string{"incident: " + s.incident, "way in: " + s.wayIn, fmt.Sprint("gateways: ", s.gateways)}
	for feature, isPresent := range map[string]bool{
		"attackers at two customers":         s.isAboutPrompt() && len(s.attacked) > 1,
		"an unrelated filter has matched":    s.hasAgentFilter,
		"two incidents overlap":              s.overlaps,
		"it is marked as contained too soon": s.isHasty,
		"the campaign changes its wording":   s.rewords,
		"the control plane restarts":         s.restarts,
	} {
		if isPresent {
			kinds = append(kinds, feature)
		}
	}
	slices.Sort(kinds)
	return kinds
}

func playSeed(t *testing.T, seed uint64) {
	s := chooseScenario(seed)
	t.Logf("%q", s.listKinds())
	bubble.Run(t, func(t *testing.T) { playScenario(t, s) })
}

func TestAbuse(t *testing.T) {
	t.Parallel()
	if *timeLimit != 0 || *firstSeed != 0 || *seedCount != 0 {
		playSeries(t)
		return
	}
	for _, seed := range sample {
		t.Run(fmt.Sprint("seed-", seed), func(t *testing.T) {
			t.Parallel()
			playSeed(t, seed)
		})
	}
}

// playSeries plays consecutive seeds, and prints how often each incident and way in came up.
func playSeries(t *testing.T) {
	began := time.Now()
	first := cmp.Or(*firstSeed, 1+rand.Uint64N(1e9))
	isOver := func(played uint64) bool {
		if *firstSeed != 0 || *seedCount != 0 {
			return played >= max(1, *seedCount)
		}
		return played > 0 && time.Since(began) >= *timeLimit
	}
	counts := map[string]int{}
	var failed []uint64
	var played uint64
	for ; !isOver(played); played++ {
		seed := first + played
		if !t.Run(fmt.Sprint("seed-", seed), func(t *testing.T) { playSeed(t, seed) }) {
			failed = append(failed, seed)
		}
		for _, kind := range chooseScenario(seed).listKinds() {
			counts[kind]++
		}
	}
	fmt.Printf("\nScenarios played: %d. Failed: %d %v.\n", played, len(failed), failed)
	for _, kind := range slices.Sorted(maps.Keys(counts)) {
		fmt.Printf("%6d  %s\n", counts[kind], kind)
	}
}

func TestSample_CoversEveryKind(t *testing.T) {
	t.Parallel()
	var covered []string
	for _, seed := range sample {
		covered = append(covered, chooseScenario(seed).listKinds()...)
	}
	for seed := uint64(1); seed <= 500; seed++ {
		for _, kind := range chooseScenario(seed).listKinds() {
			if !slices.Contains(covered, kind) {
				t.Errorf("The sample lacks %q. Add a seed that has it, such as %d.", kind, seed)
				covered = append(covered, kind)
			}
		}
	}
}
