//go:build slow

package outside

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"andon/internal/lib/postgres/pgtest"
)

// setup is what the histories of a round have in common.
type setup struct {
	deployment   *deployment
	postgres     bool // Two control planes share a PostgreSQL database. Otherwise, one uses SQLite.
	pods         bool // Gateways join with the join secret, and not with one-time tokens.
	gatewayCount int
	events       [phaseCount - 2]*fleetEvent

	backgroundProbes bool // They cost more than all other work, so most rounds have only the histories' own probes.
}

func (s setup) String() string {
	store, kind := "SQLite", "gateways"
	if s.postgres {
		store = "PostgreSQL"
	}
	if s.pods {
		kind = "pods"
	}
	return fmt.Sprintf("%s, %d %s, %s", store, s.gatewayCount, kind, s.deployment.name)
}

// generateSetup takes the deployments and the first events in turn, so that a short run has all of them.
func generateSetup(seed uint64, round int) setup {
	r := rand.New(rand.NewPCG(seed, uint64(round)))
	first := fleetEvents[round%len(fleetEvents)]
	supported := listDeployments()
	s := setup{deployment: supported[round%len(supported)], gatewayCount: pick(r, []int{2, 2, 2, 2, 3})}
	s.backgroundProbes = r.IntN(6) == 0
	s.postgres = first.store == "postgres" || first.store == "" && r.IntN(8) == 0
	second := pick(r, slices.DeleteFunc(slices.Clone(fleetEvents), func(e *fleetEvent) bool {
		return e.store != "" && (e.store == "postgres") != s.postgres
	}))
	s.events = [...]*fleetEvent{first, second}
	s.pods = first.pods || second.pods || r.IntN(2) == 0
	return s
}

func generateHistories(seed uint64, round, count int, s setup) (histories []history) {
	for i := range count {
		stream := uint64(i+1)<<32 | uint64(round)
		histories = append(histories, generateHistory(rand.New(rand.NewPCG(seed, stream)), s))
	}
	canClaimUsers := slices.ContainsFunc(s.deployment.endpoints, func(e *endpoint) bool { return e.hook == nil })
	if canClaimUsers && !*plainPrices { // Older programs do not restore users by name either.
		histories = append(histories, generateSharedKeyHistory())
	}
	if s.deployment == proxyDeployment {
		histories = append(histories, generatePlainHistories()...)
	}
	return histories
}

// result is the judgment of one history.
type result struct {
	violations []violation
	transcript string // empty without violations
}

func (r result) has(kind string) bool {
	return slices.ContainsFunc(r.violations, func(v violation) bool { return v.kind == kind })
}

// playRound starts an installation, plays histories on it, and judges them.
func playRound(t *testing.T, s setup, histories []history, counts *counter) ([]result, error) {
	in := &installation{setup: s}
	dir, err := os.MkdirTemp("", "andon-outside-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	in.dir = dir
	if s.postgres {
		in.database = pgtest.URL(t)
	}
	var players []*player
	for i, h := range histories {
		p := newPlayer(h, in, i+1, counts)
		players = append(players, p)
		in.models = append(in.models, p.describeModels()...)
	}
	if err := writePricesFile(dir, players); err != nil {
		return nil, err
	}
	defer in.close()
	if err := in.start(); err != nil {
		return nil, err
	}
	err = playPhases(in, players, counts)
	forEach(players, (*player).finish)
	if err != nil {
		return nil, err
	}
	cases, err := in.countOutageCases()
	if err != nil {
		return nil, err
	}
	var results []result
	for _, p := range players {
		var r result
		if p.err != nil {
			r.violations = []violation{{"a command failed: " + describeFailure(p.err), p.err.Error()}}
		} else {
			r.violations = append(checkHistory(p), checkOutageCases(p, cases)...)
		}
		if r.violations != nil {
			r.transcript = p.formatTranscript()
		}
		results = append(results, r)
	}
	return results, nil
}

func forEach(players []*player, do func(p *player)) {
	var all sync.WaitGroup
	for _, p := range players {
		all.Go(func() { do(p) })
	}
	all.Wait()
}

func playPhases(in *installation, players []*player, counts *counter) error {
	announce := func(text string) {
		for _, p := range players {
			p.note("# %s", text)
		}
	}
	previous := nothingHappens
	for phase := range phaseCount {
		if phase >= 2 {
			e := in.events[phase-2]
			if err := changeFleet(in, previous, e, announce); err != nil {
				return fmt.Errorf("%s: %w", e.name, err)
			}
			counts.add("events of the fleet/"+e.name, 1)
			previous = e
		}
		forEach(players, func(p *player) { p.playPhase(phase) })
		if err := in.findCrash(); err != nil {
			return err
		}
		time.Sleep(sharingDelay)
	}
	return nil
}

// changeFleet ends the previous event and begins the next.
func changeFleet(in *installation, previous, next *fleetEvent, announce func(string)) error {
	if previous.end != nil {
		announce("It is no longer true that " + previous.name + ".")
		if err := previous.end(in); err != nil {
			return err
		}
		if err := in.awaitSynced(); err != nil {
			return err
		}
		time.Sleep(sharingDelay)
	}
	if next != nothingHappens {
		announce("Now " + next.name + ".")
	}
	if err := next.begin(in); err != nil {
		return err
	}
	return in.awaitSynced()
}
