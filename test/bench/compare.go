package main

import (
	"errors"
	"fmt"
	"math"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"andon/internal/lib/slicesx"
)

// A comparison runs every row with both builds in each pass. It makes fewestPasses, which is the
// least at which a difference can be significant, and more while they fit into comparisonTime.
// A noisy row needs many: single runs of "stop" differ by a factor of two.
const (
	fewestPasses   = 7
	mostPasses     = 60
	comparisonTime = 8 * time.Minute
)

// A figure differs if two equal builds would differ as much in at most one of rarely comparisons,
// and the medians are more than negligible apart.
const (
	rarely     = 800
	negligible = 0.03
)

// comparison is one row, measured with two builds. It has equally many runs of each.
type comparison struct {
	row      row
	old, new []*result
	problem  string // why it is not measured again
	failed   error  // the error of this build; the old one may fail
}

// compare measures rows with an older build and this one in turns, and reports their figures side
// by side. If it returns an error together with a report, the error lists the rows that this build
// failed to measure.
func (b *bench) compare(chosen []row) (string, error) {
	this := b.with
	b.silent = true // it shows whole rows instead
	old, err := b.buildOld(b.against)
	if err != nil {
		return "", err
	}
	var cs []*comparison
	for _, r := range chosen {
		cs = append(cs, &comparison{row: r})
	}
	began := time.Now()
	for pass, passes := 0, fewestPasses; pass < passes; pass++ {
		left := "first pass"
		if pass > 0 {
			left = (time.Since(began) / time.Duration(pass) * time.Duration(passes-pass)).Round(time.Second).String() + " left"
		}
		fmt.Fprintf(os.Stderr, "[%2d/%d, %10s]", pass+1, passes, left)
		for _, c := range cs {
			fmt.Fprint(os.Stderr, " ", c.row.name)
			b.takeTurns(c, old, this)
		}
		fmt.Fprintln(os.Stderr)
		if b.ctx.Err() != nil {
			return "", b.ctx.Err()
		}
		if !b.quick {
			passes = min(max(int(comparisonTime*time.Duration(pass+1)/time.Since(began)), fewestPasses), mostPasses)
		}
	}
	failed := slicesx.Map(cs, func(c *comparison) error { return c.failed })
	return b.comparisonReport(cs, old.name, time.Since(began)), errors.Join(failed...)
}

// takeTurns adds one run of each build to a comparison, or none if one fails. The builds alternate
// in going first. Each run has processes of its own, so that runs are independent of each other.
func (b *bench) takeTurns(c *comparison, old, this *build) {
	order := []*build{old, this}
	if len(c.old)%2 == 1 {
		slices.Reverse(order)
	}
	if c.problem != "" {
		return
	}
	got, err := b.runBuilds(c.row, order)
	if b.ctx.Err() != nil {
		return
	}
	if err != nil {
		c.problem = b.with.name + ": " + b.oneLine(err)
		fmt.Fprintf(os.Stderr, " (%s)", c.problem)
		if b.with == this && !absent(err) {
			c.failed = fmt.Errorf("%s: %w", c.row.name, err)
		}
		return
	}
	c.old = append(c.old, got[old])
	c.new = append(c.new, got[this])
}

// runBuilds measures a row once with each build. After an error, b.with is the build that has failed.
func (b *bench) runBuilds(r row, builds []*build) (map[*build]*result, error) {
	got := map[*build]*result{}
	var err error
	if r.runBoth != nil {
		r.run = func(b *bench) (*result, error) {
			got, err = r.runBoth(b, builds)
			return nil, err
		}
		_, err = b.runRow(r)
		return got, err
	}
	for _, b.with = range builds {
		got[b.with], err = b.runRow(r)
		if err != nil {
			return nil, err
		}
	}
	return got, nil
}

// values returns Andon's number of the figure with index i in each run.
func values(runs []*result, i int) []float64 {
	return slicesx.Map(runs, func(r *result) float64 { return r.figures[i].of[andon] })
}

// listRatios returns the ratio to the peer of the figure with index i in each run, or nil if a run has none.
func listRatios(runs []*result, i int) []float64 {
	var ratios []float64
	for _, r := range runs {
		ratio, ok := r.figures[i].ratio(andon)
		if !ok {
			return nil
		}
		ratios = append(ratios, ratio)
	}
	return ratios
}

// formatDifference returns the cells that compare the values of two builds.
func formatDifference(row, what string, format unit, was, is []float64, verdict string) []string {
	before := median(was)
	spread := func(vs []float64) string {
		return relative(slices.Min(vs), before) + "–" + relative(slices.Max(vs), before)
	}
	return []string{row, what, fmt.Sprint(len(was)), format(before), format(median(is)), formatMedianRatio(was, is), spread(was), spread(is), verdict}
}

// formatMedianRatio formats the median of the ratios within each pass, which a slow change of the machine does not affect.
func formatMedianRatio(was, is []float64) string {
	var ratios []float64
	for i, before := range was {
		if before <= 0 {
			return "?"
		}
		ratios = append(ratios, is[i]/before)
	}
	return fmt.Sprintf("%.2f", median(ratios))
}

// comparisonReport formats the results of compare.
func (b *bench) comparisonReport(cs []*comparison, old string, took time.Duration) string {
	lines := [][]string{{"row", "figure", "runs", old, "this build", "new/old", "old spread", "new spread", "verdict"}}
	var again, notes []string
	for _, c := range cs {
		if len(c.old) < fewestPasses {
			lines = append(lines, []string{c.row.name, "", fmt.Sprint(len(c.old)), "", "", "", "", "", "not compared: " + c.problem})
			continue
		}
		if c.problem != "" {
			notes = append(notes, fmt.Sprintf("`%s` was not repeated any further: %s.", c.row.name, c.problem))
		}
		for i, f := range c.new[0].figures {
			was, is := values(c.old, i), values(c.new, i)
			verdict, suspect := judgeDifference(was, is, f.more)
			if suspect && !slices.Contains(again, c.row.name) {
				again = append(again, c.row.name)
			}
			for _, r := range c.new {
				if unmet := r.figures[i].unmet; len(unmet) > 0 {
					notes = append(notes, fmt.Sprintf("In a run of `%s` with this build: %s.", c.row.name, strings.Join(unmet, "; ")))
					break
				}
			}
			lines = append(lines, formatDifference(c.row.name, f.what, f.unit, was, is, verdict))
			oldRatios := listRatios(c.old, i)
			newRatios := listRatios(c.new, i)
			if oldRatios != nil && newRatios != nil {
				verdict, _ = judgeDifference(oldRatios, newRatios, f.more)
				lines = append(lines, formatDifference(c.row.name, "ratio to "+f.peer, digits, oldRatios, newRatios, verdict))
			}
		}
	}
	if len(again) > 0 {
		notes = append(notes, fmt.Sprintf("Fewer rows get more runs. To look closer at what is or may be worse: `make bench AGAINST=%s ONLY=%s`", old, strings.Join(again, ",")))
	}
	var s strings.Builder
	fmt.Fprintf(&s, "# This build compared with %s\n\n%s\n"+spreadNote+"\n", old, table(lines), negligible*100, rarely)
	for _, n := range notes {
		fmt.Fprintf(&s, "\n%s\n", n)
	}
	fmt.Fprintf(&s, "\n%s", b.machine(took))
	return s.String()
}

// relative formats v as a multiple of base.
func relative(v, base float64) string {
	if base <= 0 {
		return "?"
	}
	return fmt.Sprintf("%.2f", v/base)
}

const spreadNote = `Each figure is the median of a build's runs, and new/old is the median of the ratios within each pass.
A spread is a build's lowest and highest run, divided by the old median. Runs are shorter and smaller than those of
docs/reference/benchmarks.md. A figure is better or worse if the medians differ by more than %g %% and the runs of one build beat those of the other so often that
equal builds do so at most once in %d comparisons (exact Mann-Whitney test, two-sided).`

const (
	within    = "within the spread"
	better    = "better"
	worseThan = "**worse**"
)

// judgeDifference compares the values of equally many runs of two builds. It reports as suspect what
// is worse, or would be called so at the usual level of one in 20.
func judgeDifference(was, is []float64, more bool) (verdict string, suspect bool) {
	before, now := median(was), median(is)
	if math.Abs(now-before) <= negligible*math.Abs(before) {
		return within, false
	}
	chance, worse := chanceOfRanks(was, is), (now < before) == more
	switch {
	case chance > 1.0/rarely:
		return within, worse && chance <= 0.05
	case worse:
		return worseThan, true
	}
	return better, false
}

// chanceOfRanks returns the probability that two samples of one distribution are at least as far
// apart in rank as these, in either direction: the exact Mann-Whitney test. A tie counts half.
func chanceOfRanks(as, bs []float64) float64 {
	wins := 0.0
	for _, a := range as {
		for _, b := range bs {
			switch {
			case a > b:
				wins++
			case a == b:
				wins += 0.5
			}
		}
	}
	pairs := float64(len(as) * len(bs))
	fewerWins := int(math.Ceil(min(wins, pairs-wins)))
	orders := countOrders(len(as), len(bs))
	return min(1, 2*orders[fewerWins]/orders[len(orders)-1])
}

// countedOrders has the results of countOrders, by its arguments.
var countedOrders sync.Map

// countOrders returns, at index u, in how many orders of n and m values the first sample wins at most u pairs.
func countOrders(n, m int) []float64 {
	if known, ok := countedOrders.Load([2]int{n, m}); ok {
		return known.([]float64)
	}
	// The counts for exactly u pairs are the coefficients of the Gaussian binomial, which is the product of
	// (1-q^(m+i))/(1-q^i) for i up to n.
	orders := make([]float64, n*m+1)
	orders[0] = 1
	for i := 1; i <= n; i++ {
		for u := n * m; u >= m+i; u-- {
			orders[u] -= orders[u-m-i]
		}
		for u := i; u <= n*m; u++ {
			orders[u] += orders[u-i]
		}
	}
	for u := 1; u <= n*m; u++ {
		orders[u] += orders[u-1]
	}
	countedOrders.Store([2]int{n, m}, orders)
	return orders
}
