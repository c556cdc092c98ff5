// Mutants measures how well the short tests guard the safety code. It makes small changes to conditions,
// one at a time, and prints the changes that no test notices. Run it with make test-mutants.
//
// A run has three steps:
//
//  1. It rewrites the files in the table subjects into an overlay for the go command, so that all mutants are
//     compiled once and an environment variable switches one on. The repository does not change.
//  2. It runs each test alone without a mutant, and records which mutants the test triggers: those that
//     would have changed the value of an expression. A mutant that no test triggers is certain to survive.
//  3. For each mutant of a random sample, it runs the tests that trigger it until one fails.
//
// The score is a lower bound. No mutant is excused, although some change no result, and a mutant also
// survives if its tests exceed the budget. A dropped guard or operand is still evaluated, so its side effects remain.
//
// The usual tools do not fit, because much safety code is tested only from internal/control and
// internal/gateway, whose tests take about a minute to compile and run. Gremlins, go-mutesting and ooze change
// a file and run the tests anew for each mutant, which would take hours for a sample of 200. Gremlins also runs
// either the mutant's own package or all packages, and only swaps operators, so it cannot drop a guard.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

var (
	count    = flag.Int("count", 200, "the size of the sample")
	seed     = flag.Uint64("seed", 0, "the seed of the sample; 0 chooses one")
	only     = flag.String("only", "", "subjects, folders, files, FILE:LINE or names of mutants, separated by commas")
	packages = flag.String("packages", "", "the packages whose tests run, separated by commas; by default those of the subjects")
	pattern  = flag.String("run", ".", "a regular expression for the names of the tests that run")
	budget   = flag.Duration("budget", 10*time.Second, "the processor time for the tests of one mutant; 0 is unlimited")
	outDir   = flag.String("out", "", "a folder for the lists of all mutants that no test triggers")
)

func main() {
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx); err != nil {
		fmt.Fprintln(os.Stderr, "mutants:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context) error {
	dir, err := os.MkdirTemp("", "mutants")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	w := &workspace{dir: dir}
	if err := w.writeOverlay(subjects); err != nil {
		return err
	}
	selected, err := selectMutants(w.mutants, *only)
	if err != nil {
		return err
	}
	if err := prepareTests(ctx, w, selected); err != nil {
		return err
	}
	if *outDir != "" {
		if err := writeUntriggered(*outDir, selected); err != nil {
			return err
		}
	}
	verdicts, err := judgeSample(ctx, w, selected)
	printTotals(os.Stdout, selected, verdicts)
	return err
}

// selectMutants returns the mutants that the option -only names.
func selectMutants(all []*mutant, only string) ([]*mutant, error) {
	if only == "" {
		return all, nil
	}
	selectors := strings.Split(only, ",")
	for _, selector := range selectors {
		if !slices.ContainsFunc(all, func(m *mutant) bool { return m.matches(selector) }) {
			return nil, fmt.Errorf("no mutant matches %q; test/mutants/subjects.go lists the subjects and their files", selector)
		}
	}
	return slices.DeleteFunc(slices.Clone(all), func(m *mutant) bool {
		return !slices.ContainsFunc(selectors, m.matches)
	}), nil
}

func (m *mutant) matches(selector string) bool {
	selector = filepath.Clean(selector)
	if selector == m.subject.name || selector == m.name {
		return true
	}
	return strings.HasPrefix(m.name, selector+"/") || strings.HasPrefix(m.name, selector+":")
}

// listPackages returns the folders of the packages whose tests may catch the mutants.
func listPackages(selected []*mutant) []string {
	var dirs []string
	if *packages != "" {
		for dir := range strings.SplitSeq(*packages, ",") {
			dirs = append(dirs, filepath.Clean(dir))
		}
	} else {
		for _, m := range selected {
			dirs = append(dirs, filepath.Dir(m.file))
			dirs = append(dirs, m.subject.dependents...)
		}
	}
	slices.Sort(dirs)
	return slices.Compact(dirs)
}

// prepareTests builds the tests, and records which of them trigger each mutant.
func prepareTests(ctx context.Context, w *workspace, selected []*mutant) error {
	start := time.Now()
	fmt.Printf("compiling %d mutants, of which %d are selected\n", len(w.mutants), len(selected))
	tests, err := w.buildTests(ctx, listPackages(selected), *pattern)
	if err != nil {
		return err
	}
	fmt.Printf("compiled in %s; running %d tests without a mutant\n", formatSince(start), len(tests))
	start = time.Now()
	if err := w.recordTriggers(ctx, tests); err != nil {
		return err
	}
	var cpu time.Duration
	for _, t := range tests {
		cpu += t.baseline.cpu
		if !t.baseline.passed {
			fmt.Printf("left out, because it fails without a mutant: %s\n", t)
		}
	}
	if !slices.ContainsFunc(tests, func(t *test) bool { return t.baseline.passed }) {
		return errors.New("no test passes without a mutant; check the selected packages and tests")
	}
	fmt.Printf("recorded in %s, with %s of processor time\n", formatSince(start), cpu.Round(time.Second))
	return nil
}

// judgeSample draws a sample and prints its survivors. If the sample has all selected mutants, it also
// prints which test caught each of the others. After an interrupt, it returns the verdicts so far.
func judgeSample(ctx context.Context, w *workspace, selected []*mutant) ([]verdict, error) {
	start := time.Now()
	chosenSeed := cmp.Or(*seed, 1+rand.Uint64N(1e6))
	sample := drawSample(selected, *count, chosenSeed)
	fmt.Printf("testing %d mutants with SEED=%d\n\n", len(sample), chosenSeed)
	verdicts := make([]verdict, len(sample))
	errs := make([]error, len(sample))
	runParallel(ctx, testWorkers, len(sample), func(i int) {
		v, err := w.judgeMutant(ctx, sample[i], *budget)
		if err != nil {
			errs[i] = err
			return
		}
		verdicts[i] = v
		if v.caughtBy == nil || len(sample) == len(selected) {
			printVerdict(v)
		}
	})
	fmt.Printf("\ntested in %s\n", formatSince(start))
	verdicts = slices.DeleteFunc(verdicts, func(v verdict) bool { return v.mutant == nil })
	return verdicts, cmp.Or(ctx.Err(), cmp.Or(errs...))
}

// drawSample chooses mutants with equal probability. The same seed draws the same sample from the same sources.
func drawSample(mutants []*mutant, count int, seed uint64) []*mutant {
	shuffled := slices.Clone(mutants)
	rand.New(rand.NewPCG(seed, 0)).Shuffle(len(shuffled), func(i, j int) {
		shuffled[i], shuffled[j] = shuffled[j], shuffled[i]
	})
	return shuffled[:min(max(count, 0), len(shuffled))]
}

func formatSince(start time.Time) string {
	return time.Since(start).Round(time.Second).String()
}
