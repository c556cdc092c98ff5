//go:build slow

package outside

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"andon/internal/lib/postgres/pgtest"
)

var (
	program      = flag.String("program", "", "the absolute path of the program to test (default: build it from this source)")
	historyCount = flag.Int("histories", 0, "the number of histories (default: 600 with -short, otherwise 3000)")
	seedFlag     = flag.Uint64("seed", 0, "the seed of the histories (default: 1 with -short, otherwise random)")
	onlyRound    = flag.Int("round", 0, "play only this round, as a failure suggests")
	onlyActions  = flag.String("actions", "", "apply only the actions whose name contains this text")
	roundsAtOnce = flag.Int("installations", 5, "the number of rounds that run at the same time")
	plainPrices  = flag.Bool("plain-prices", false, "use no prices file, billed options, restorations by name, hooks, scripts, prefixes or session filters, which older programs lack")
	shortenCount = flag.Int("shorten", 3, "the number of kinds of failures whose histories are shortened")
)

// largestRound is the most histories that share an installation. More cost more each, because Andon compares every
// correction with every model.
const largestRound = 50

func TestOutside_VerifiedIsTrue(t *testing.T) {
	count, seed := cmp.Or(*historyCount, 3000), cmp.Or(*seedFlag, rand.Uint64N(1e9)+1)
	if testing.Short() {
		count, seed = cmp.Or(*historyCount, 600), cmp.Or(*seedFlag, 1)
	}
	if len(listActions()) == 0 {
		t.Fatalf("No action has %q in its name.", *onlyActions)
	}
	buildProgram(t)
	pgtest.URL(t) // Without PostgreSQL, this skips the test before any round has started.

	began := time.Now()
	t.Logf("The seed is %d.", seed)
	var beside sync.WaitGroup
	if *onlyRound == 0 && *onlyActions == "" && !*plainPrices { // Older programs have no usage sources.
		beside.Go(func() { checkBypass(t) })
	}
	failures := playRounds(t, seed, count)
	beside.Wait()
	t.Logf("Played %d histories with seed %d in %s.\n%s", totals.get(playedHistories), seed, time.Since(began).Round(time.Second), totals)
	if *onlyRound == 0 && *onlyActions == "" {
		checkCoverage(t)
	}
	reportFailures(t, failures)
}

// buildProgram builds the program for one test, unless the flag names one.
func buildProgram(t *testing.T) {
	if *program != "" {
		return
	}
	*program = filepath.Join(t.TempDir(), "andon")
	t.Cleanup(func() { *program = "" })
	out, err := exec.Command("go", "build", "-o", *program, "andon/cmd/andon").CombinedOutput()
	if err != nil {
		t.Fatalf("cannot build the program: %v\n%s", err, out)
	}
}

// playRounds returns the failures by kind.
func playRounds(t *testing.T, seed uint64, count int) map[string][]failure {
	rounds := max(len(fleetEvents), (count+largestRound-1)/largestRound)
	size := (count + rounds - 1) / rounds
	failures := map[string][]failure{}
	var mu sync.Mutex
	var all sync.WaitGroup
	running := make(chan struct{}, *roundsAtOnce)
	for round := range rounds {
		if *onlyRound != 0 && *onlyRound != round+1 {
			continue
		}
		running <- struct{}{}
		all.Go(func() {
			defer func() { <-running }()
			s := generateSetup(seed, round)
			origin := fmt.Sprintf("-seed %d -histories %d -round %d", seed, count, round+1)
			histories := generateHistories(seed, round, size, s)
			results, err := playRound(t, s, histories, totals)
			if err != nil {
				t.Errorf("The round with %s (%s) could not be played: %v", origin, s, err)
			}
			totals.add(playedHistories, len(results))
			mu.Lock()
			defer mu.Unlock()
			defer func() { t.Logf("Round %d (%s) has ended. Kinds of failures so far: %d.", round+1, s, len(failures)) }()
			for i, r := range results {
				for j, v := range r.violations {
					if !(result{violations: r.violations[:j]}).has(v.kind) {
						t.Logf("A history failed with %s: %s\n%s", origin, v.kind, v.detail)
						failures[v.kind] = append(failures[v.kind], failure{setup: s, history: histories[i], result: r, origin: origin, kind: v.kind})
					}
				}
			}
		})
	}
	all.Wait()
	return failures
}

// reportFailures prints one history for each kind of failure.
func reportFailures(t *testing.T, failures map[string][]failure) {
	kinds := slices.Sorted(maps.Keys(failures))
	examples := make([]failure, len(kinds))
	var all sync.WaitGroup
	for i, kind := range kinds {
		examples[i] = slices.MinFunc(failures[kind], func(a, b failure) int { return len(a.result.transcript) - len(b.result.transcript) })
		if i < *shortenCount {
			all.Go(func() { examples[i] = shorten(t, examples[i]) })
		}
	}
	all.Wait()
	for _, f := range examples {
		first := slices.IndexFunc(f.result.violations, func(v violation) bool { return v.kind == f.kind })
		t.Errorf("FAILED in %d histories: %s\n%s\nPlay it again with %s.\n# %s\n%s",
			len(failures[f.kind]), f.kind, f.result.violations[first].detail, f.origin, f.setup, f.result.transcript)
	}
}

// describeFailure returns the part of an error that is the same in every history.
func describeFailure(err error) string {
	if p, ok := errors.AsType[*problem](err); ok {
		return p.Code
	}
	return "no usable answer"
}

// checkCoverage fails the test if it could have passed without putting Andon to the test.
func checkCoverage(t *testing.T) {
	wanted := []string{midwayChecks, claimChecks, previewChecks, refusedChecks, heldChecks, allowedCalls, stageChecks, closedStages}
	wanted = append(wanted, failoverChecks, oneCallerChecks)
	if !*plainPrices {
		wanted = append(wanted, namedReturnChecks, namedRefusalChecks, pausedChecks, lookAlikes, scriptChecks+"proxy", scriptChecks+"agent_hooks")
	}
	wanted = append(wanted, listConversationCoverage()...)
	for _, outcome := range []string{"served", "restricted", "fallback", "refused"} {
		wanted = append(wanted, explainChecks+outcome)
	}
	for _, a := range actions {
		if !a.fingerprints && !(a.isRecent && *plainPrices) {
			wanted = append(wanted, verifiedChecks+a.name)
		}
	}
	for _, o := range billedOptions {
		if !*plainPrices {
			wanted = append(wanted, testedOptions+o.name)
		}
	}
	for _, s := range scopeShapes {
		wanted = append(wanted, "scopes that were tested/"+s.name)
	}
	for _, e := range endpoints {
		if e.hook != nil && !*plainPrices {
			wanted = append(wanted, testedEndpoints+e.name)
		}
	}
	for _, e := range requestEndpoints {
		wanted = append(wanted, testedEndpoints+e.name, passedErrorChecks+e.name)
		for _, a := range apis {
			if e.speaks(a) {
				wanted = append(wanted, "ordinary requests that were served/"+e.name+", "+a.name)
			}
		}
	}
	for _, d := range listDeployments() {
		wanted = append(wanted, appliedCorrections+d.name)
	}
	for _, e := range historyEvents {
		wanted = append(wanted, "events of a history/"+e.name)
	}
	for _, e := range fleetEvents {
		wanted = append(wanted, "events of the fleet/"+e.name)
	}
	for _, name := range wanted {
		if totals.get(name) == 0 {
			t.Errorf("The histories never exercised %q.", name)
		}
	}
	// Other endpoints have gaps, and some events keep every correction from being verified.
	applied := totals.get(appliedCorrections + proxyDeployment.name)
	verified := totals.get(verifiedCorrections + proxyDeployment.name)
	if verified*2 < applied {
		t.Errorf("Only %d of %d corrections at a proxy were ever shown as verified, so property 1 was hardly tested.", verified, applied)
	}
	if n := totals.get(strayRequests); n > 0 {
		t.Errorf("The provider got %d requests that no client sent.", n)
	}
}

// counter counts what the histories have exercised, under names of the form group/row.
type counter struct {
	mu     sync.Mutex
	counts map[string]int
}

var totals = new(counter)

const (
	playedHistories = "histories/played"
	strayRequests   = "provider/requests that no client sent"
)

func (c *counter) add(name string, n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.counts == nil {
		c.counts = map[string]int{}
	}
	c.counts[name] += n
}

func (c *counter) get(name string) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.counts[name]
}

func (c *counter) String() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	var text strings.Builder
	previous := ""
	for _, name := range slices.Sorted(maps.Keys(c.counts)) {
		group, row, _ := strings.Cut(name, "/")
		if group != previous {
			fmt.Fprintln(&text, group)
		}
		previous = group
		fmt.Fprintf(&text, "%9d  %s\n", c.counts[name], row)
	}
	return text.String()
}
