// Command sweep times every reading operation, console page and common command, on a small installation and on one
// that is a hundred times larger. It prints the slowest as a Markdown table.
package main

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"slices"
	"strings"
	"time"
)

// result is what one subject takes in both installations.
type result struct {
	name         string
	small, large time.Duration
}

func (r result) ratio() float64 { return float64(r.large) / float64(r.small) }

func main() {
	program := flag.String("program", "bin/andon", "`path` of the program andon")
	factor := flag.Int("factor", 100, "how many times larger the second installation is")
	rows := flag.Int("rows", 10, "how many of the slowest to print")
	keep := flag.Bool("keep", false, "leave the large installation running until Ctrl-C, for profiles")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if err := run(ctx, *program, *factor, *rows, *keep); err != nil {
		log.Print(err)
		os.Exit(1)
	}
}

func run(ctx context.Context, program string, factor, rows int, keep bool) error {
	small, err := startInstallation(ctx, program, 1)
	if err != nil {
		return err
	}
	defer small.stop()
	large, err := startInstallation(ctx, program, factor)
	if err != nil {
		return err
	}
	defer large.stop()

	var results []result
	var untimed []string
	for _, s := range listSubjects() {
		r, err := compare(ctx, s, small, large)
		if err != nil {
			untimed = append(untimed, fmt.Sprintf("%s (%v)", s.name, err))
			continue
		}
		results = append(results, r)
	}
	printResults(results, rows)
	fmt.Printf("\nNot timed: %s.\n", strings.Join(untimed, ", "))
	if keep {
		fmt.Printf("\nThe large installation runs in %s.\n", large.dir)
		<-ctx.Done()
	}
	return nil
}

// compare returns the medians of a subject. The installations take turns, so that noise affects both.
func compare(ctx context.Context, s subject, small, large *installation) (result, error) {
	const rounds = 5
	var times [2][]time.Duration
	for range rounds {
		for i, in := range []*installation{small, large} {
			took, err := s.measure(ctx, in)
			if err != nil {
				return result{}, err
			}
			times[i] = append(times[i], took)
		}
	}
	slices.Sort(times[0])
	slices.Sort(times[1])
	return result{name: s.name, small: times[0][rounds/2], large: times[1][rounds/2]}, nil
}

func printResults(results []result, rows int) {
	slices.SortFunc(results, func(a, b result) int { return cmp.Compare(b.large, a.large) })
	fmt.Println("| What | Small | Large | Ratio |\n|---|---|---|---|")
	for _, r := range results[:min(rows, len(results))] {
		fmt.Printf("| `%s` | %.1f ms | %.0f ms | %.0f |\n", r.name, r.small.Seconds()*1000, r.large.Seconds()*1000, r.ratio())
	}
	grown := slices.DeleteFunc(slices.Clone(results), func(r result) bool { return r.ratio() <= 10 })
	fmt.Printf("\n%d of %d take more than ten times as long in the large installation.\n", len(grown), len(results))
}
