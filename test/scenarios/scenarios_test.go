package scenarios

import (
	"cmp"
	"flag"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"testing"
	"time"

	"andon/internal/lib/slicesx"
	"andon/internal/lib/testx/bubble"
)

// make test-scenarios sets these flags. Without them, the fixed sample is played.
var (
	timeLimit = flag.Duration("for", 0, "play new seeds for this long")
	firstSeed = flag.Uint64("seed", 0, "play this seed, and print its story")
	seedCount = flag.Uint64("seeds", 0, "play this many seeds in a row")
)

// showsLog helps to debug a failure.
var showsLog = flag.Bool("log", false, "add Andon's warnings to the output of a failure")

// sample has the seeds that make test-scenarios plays by default. They cover every kind of trouble, traffic and world.
var sample = []uint64{1, 2, 3, 7, 8, 9, 14, 16, 17, 18, 20, 22, 25, 26, 29, 32, 33, 36, 42, 50, 72, 158, 204, 282}

func TestScenarios(t *testing.T) {
	t.Parallel()
	if *timeLimit != 0 || *firstSeed != 0 || *seedCount != 0 {
		playSeries(t)
		return
	}
	for _, seed := range sample {
		t.Run(fmt.Sprint("seed-", seed), func(t *testing.T) {
			t.Parallel()
			playSeed(t, seed, t.Output())
		})
	}
}

func TestSample_CoversEveryKind(t *testing.T) {
	t.Parallel()
	var covered []string
	for _, seed := range sample {
		covered = append(covered, listKinds(chooseScenario(seed))...)
	}
	for seed := uint64(1); seed <= 500; seed++ {
		for _, kind := range listKinds(chooseScenario(seed)) {
			if !slices.Contains(covered, kind) {
				t.Errorf("the sample lacks %q; add a seed that has it, such as %d", kind, seed)
				covered = append(covered, kind)
			}
		}
	}
}

// listKinds names a scenario's trouble and its other features.
func listKinds(s *scenario) []string { return append([]string{"trouble: " + s.trouble}, s.features...) }

// isSingleSeed reports whether the flags ask for exactly one scenario.
func isSingleSeed() bool { return *firstSeed != 0 && *seedCount <= 1 }

// isSeriesOver reports whether the series that the flags ask for has been played.
func isSeriesOver(played uint64, elapsed time.Duration) bool {
	if *firstSeed != 0 || *seedCount != 0 {
		return played >= max(1, *seedCount)
	}
	return played > 0 && elapsed >= *timeLimit
}

// playSeries plays consecutive seeds, and prints how often each kind of thing came up.
func playSeries(t *testing.T) {
	began := time.Now()
	first := cmp.Or(*firstSeed, 1+rand.Uint64N(1e9))
	counts := map[string]int{}
	var failed []uint64
	var delays []time.Duration
	var played uint64
	for ; !isSeriesOver(played, time.Since(began)); played++ {
		seed := first + played
		fmt.Printf("seed %d: %s\n", seed, chooseScenario(seed).trouble) // A crash or a deadlock then has its seed too.
		hasPassed := t.Run(fmt.Sprint("seed-", seed), func(t *testing.T) {
			// The test's own output is buffered, so an interrupted series would lose its stories.
			kinds, delay := playSeed(t, seed, os.Stdout)
			for _, kind := range kinds {
				counts[kind]++
			}
			if delay > 0 {
				fmt.Printf("seed %d: a person was told after %s\n", seed, delay.Round(time.Second))
				delays = append(delays, delay)
			}
		})
		if !hasPassed {
			failed = append(failed, seed)
		}
	}
	fmt.Printf("\nScenarios played: %d. Failed: %d %v.\n", played, len(failed), failed)
	if len(delays) > 0 {
		slices.Sort(delays)
		fmt.Printf("In %d of them, most callers of a model were worse off. A person was told "+
			"a median of %s after the trouble began, and %s at most.\n",
			len(delays), delays[len(delays)/2].Round(time.Second), delays[len(delays)-1].Round(time.Second))
	}
	for _, kind := range slices.Sorted(maps.Keys(counts)) {
		fmt.Printf("%6d  %s\n", counts[kind], kind)
	}
}

// playSeed plays and judges one scenario. It returns the kinds of trouble, advice and faults that came up, and
// the result of measureDelay.
func playSeed(t *testing.T, seed uint64, stories io.Writer) (kinds []string, delay time.Duration) {
	s := chooseScenario(seed)
	var r *record
	bubble.Run(t, func(t *testing.T) { r = playScenario(t, s) })
	findings := judgeRecord(r)
	kinds = listKinds(s)
	for _, c := range r.commands {
		kinds = append(kinds, "advice: "+c.action.Verb.With().Command())
	}
	for _, f := range findings {
		kinds = append(kinds, "fault: "+f.fault)
		t.Errorf("Seed %d at %s: %s", seed, formatTime(f.at), f.text)
	}
	if t.Failed() {
		fmt.Fprintf(stories, "This scenario failed. To play it again, run: make test-scenarios SEED=%d\n%s", seed, tellStory(s, r, findings))
	} else if isSingleSeed() {
		fmt.Fprint(stories, tellStory(s, r, nil))
	}
	return slicesx.SortUnique(kinds), measureDelay(s, r)
}

// measureDelay returns the time from the start of the trouble to the first message that a person got. It returns 0
// unless most requests for some model have failed in that time.
func measureDelay(s *scenario, r *record) time.Duration {
	toldAt := scenarioLength
	for _, sent := range r.messages {
		if sent.at > s.troubleAt {
			toldAt = min(toldAt, sent.at)
		}
	}
	for _, m := range r.world {
		meanwhile := r.listEvidence(func(q *request) bool { return q.model == m.name && q.sentAt > s.troubleAt && q.sentAt < toldAt })
		if haveMostFailed(meanwhile, 5) {
			return toldAt - s.troubleAt
		}
	}
	return 0
}
