package withdrawal

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"andon/internal/lib/testx/bubble"
)

// aliasSample has the seeds of the hosted model's scenario that make test-scenarios plays by default.
var aliasSample = []uint64{1, 2, 4, 5, 6}

// The names of the hosted model's scenario. Its other snapshots are goodSnapshot and badSnapshot.
const (
	hostedModel = "gpt-x"
	otherName   = "legacy-chat"
)

// hostedFixes are the provider's fixes, oldest first.
var hostedFixes = []string{"gpt-x-2026-12-03", "gpt-x-2026-12-05"}

// routing says how the provider's aliases come to serve the dangerous snapshot.
type routing string

const (
	aliasMoves     routing = "the alias moves"
	aliasSplits    routing = "the alias splits between two snapshots"
	otherNameLeads routing = "another listed name also leads to the snapshot"
)

// wayIn is the operator's first command.
type wayIn string

const (
	stopFirst     wayIn = "the stop comes first"
	incidentFirst wayIn = "the incident comes first"
)

// aliasScenario is what a seed has chosen.
type aliasScenario struct {
	routing       routing
	wayIn         wayIn
	stopsVersion  bool // Otherwise the operator stops the whole model.
	hasFallback   bool
	exempts       bool // The stop has an exception for exemptOrg.
	isBusy        bool // So many requests come before the stop that it can cover a name.
	fixes         []string
	rollOutAtStep int // Every gateway is replaced after this many suggested commands.
}

func chooseAliasScenario(seed uint64) *aliasScenario {
	random := rand.New(rand.NewPCG(seed, 1))
	return &aliasScenario{
		routing:       choose(random, aliasMoves, aliasSplits, otherNameLeads),
		wayIn:         choose(random, stopFirst, incidentFirst),
		stopsVersion:  choose(random, true, false),
		hasFallback:   choose(random, true, false),
		exempts:       choose(random, true, false, false),
		isBusy:        choose(random, true, true, false),
		fixes:         hostedFixes[choose(random, 0, 1):],
		rollOutAtStep: random.IntN(8),
	}
}

func (s *aliasScenario) findGoodFix() string { return s.fixes[len(s.fixes)-1] }

// listFaulty returns the dangerous snapshot, and the fixes that fail.
func (s *aliasScenario) listFaulty() []string {
	return slices.Concat([]string{badSnapshot}, s.fixes[:len(s.fixes)-1])
}

// listKinds names the scenario's features.
func (s *aliasScenario) listKinds() []string {
	return []string{
		string(s.routing),
		string(s.wayIn),
		fmt.Sprint("stops a version: ", s.stopsVersion),
		fmt.Sprint("has a fallback: ", s.hasFallback),
		fmt.Sprint("has an exception: ", s.exempts),
		fmt.Sprint("is busy: ", s.isBusy),
		fmt.Sprint("fixes: ", len(s.fixes)),
	}
}

func TestHostedWithdrawal(t *testing.T) {
	t.Parallel()
	for _, seed := range listSeeds(aliasSample) {
		t.Run(fmt.Sprint("seed-", seed), func(t *testing.T) {
			t.Parallel()
			s := chooseAliasScenario(seed)
			t.Logf("%q", s.listKinds())
			bubble.Run(t, func(t *testing.T) { playAliasScenario(t, s) })
		})
	}
}

func TestAliasSample_CoversEveryKind(t *testing.T) {
	t.Parallel()
	expectEveryKind(t, aliasSample, func(seed uint64) []string { return chooseAliasScenario(seed).listKinds() })
}
