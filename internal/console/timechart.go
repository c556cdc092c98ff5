package console

import (
	"fmt"
	"math"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
)

const (
	maxBars    = 100
	slotWidth  = 10  // in the units of a path; a bar leaves a gap of 2
	plotUnits  = 200 // height of the plot in the units of a path, which keeps all coordinates whole
	plotTop    = 28  // pixels above the plot, for markers
	axisHeight = 20  // pixels below the plot, for times
)

// timeChart is a chart over time, which the part "chart" draws as SVG.
type timeChart struct {
	Title   string
	Height  int // in pixels
	Paths   []chartPath
	Markers []chartMarker
	Groups  []markerGroup
	Missing []api.MissingRecord // the time that they cover is shaded

	since   time.Time
	slot    time.Duration
	slots   int
	top     float64              // value of the highest grid line
	format  func(float64) string // writes a value
	summary []string             // the values in words

	series        []chartSeries
	hasLines      bool                 // The series are lines, and not bars.
	formatExact   func(float64) string // writes a value for a tooltip
	skipped       int                  // slots before the time axis starts
	firstData     int                  // the first slot with a value or, in a chart of errors, with any request
	requestFilter url.Values           // see linkToRequests
}

// chartSeries has one value for each time slot. In a line, NaN leaves a gap.
type chartSeries struct {
	Label  string
	Values []float64
}

// chartPath is a drawn series. Without a label it is not in the legend.
type chartPath struct{ Label, Swatch, Class, D string }

// chartTick is a label on an axis.
type chartTick struct {
	Position float64
	Label    string
}

// newTrafficChart draws the requests for all models of t as bars, stacked by outcome.
// Its title is, for example, "Requests per minute".
func newTrafficChart(t *api.Traffic, corrections []api.Correction) *timeChart {
	return newOutcomeChart("Requests", t, outcomeGroups, corrections)
}

func newOutcomeChart(subject string, t *api.Traffic, groups []outcomeGroup, corrections []api.Correction) *timeChart {
	merged := slotsPerBar(t)
	c := &timeChart{Height: 180, Missing: t.Missing, since: t.Since, slot: time.Duration(merged*t.Slot) * time.Second, slots: (t.Slots() + merged - 1) / merged, format: abbreviateCount}
	c.Title = subject + " per " + nameSlot(c.slot)
	c.formatExact = func(n float64) string { return words.Number(int64(n)) }
	c.firstData = max(0, slices.IndexFunc(everyOutcome.countBySlot(t), func(n float64) bool { return n > 0 })) / merged
	counts, totals := make([][]float64, len(groups)), make([]float64, c.slots)
	for g, group := range groups {
		counts[g] = make([]float64, c.slots)
		for i, n := range group.countBySlot(t) {
			counts[g][i/merged] += n
			totals[i/merged] += n
		}
		c.series = append(c.series, chartSeries{group.label, counts[g]})
		c.summary = append(c.summary, words.Number(group.count(t))+" "+strings.ToLower(group.label))
	}
	c.top = roundUpAxis(max(2, highestValue(totals)))
	c.Paths = make([]chartPath, len(groups))
	stacked := make([]int, c.slots)
	for g, group := range slices.Backward(groups) {
		var d strings.Builder
		for i, n := range counts[g] {
			if n > 0 {
				height := max(2, c.scale(n)) // a single failure stays visible
				fmt.Fprintf(&d, "M%d %dh8v-%dh-8z", i*slotWidth+1, plotUnits-stacked[i], height)
				stacked[i] += height
			}
		}
		c.Paths[g] = chartPath{group.label, group.class, group.class, d.String()}
	}
	c.markCorrections(corrections)
	return c
}

// newLineChart draws a solid line, and any further series as dashed lines. The first values are for
// the slot that begins at since. format writes a value in a few characters, as abbreviateCount does.
func newLineChart(title string, since time.Time, slot time.Duration, format func(float64) string, corrections []api.Correction, lines ...chartSeries) *timeChart {
	c := &timeChart{Title: title, Height: 180, since: since, slot: slot, format: format, formatExact: format, series: lines}
	for _, line := range lines {
		highest := highestValue(line.Values)
		c.slots, c.top = max(c.slots, len(line.Values)), max(c.top, highest)
		if slices.ContainsFunc(line.Values, func(n float64) bool { return !math.IsNaN(n) }) {
			c.summary = append(c.summary, strings.TrimSpace(line.Label+" up to "+format(highest)))
		}
	}
	c.top = roundUpAxis(c.top)
	c.firstData = c.findFirstValue()
	c.hasLines = true
	c.markCorrections(corrections)
	return c
}

// traceLines returns the paths of all series from a slot on.
func (c *timeChart) traceLines(first int) (paths []chartPath) {
	for i, line := range c.series {
		stroke, area := c.traceLine(line.Values, first)
		if i == 0 {
			paths = append(paths, chartPath{Class: "area", D: area}, chartPath{line.Label, "solid", "line", stroke})
		} else {
			paths = append(paths, chartPath{line.Label, "dashed", "line secondary", stroke})
		}
	}
	return paths
}

// traceLine returns the paths of a line and of the area below it. A value between two gaps is a dash.
func (c *timeChart) traceLine(values []float64, first int) (stroke, area string) {
	for i := first; i < len(values); i++ {
		start, points := i, ""
		for ; i < len(values) && !math.IsNaN(values[i]); i++ {
			points += fmt.Sprintf(" %d %d", i*slotWidth+slotWidth/2, plotUnits-c.scale(values[i]))
		}
		if i == start+1 {
			stroke += "M" + points[1:] + "m-4 0h8"
		} else if i > start {
			stroke += "M" + points[1:]
			area += fmt.Sprintf("M%d %d%sV%[2]dz", start*slotWidth+slotWidth/2, plotUnits, points)
		}
	}
	return stroke, area
}

func (c *timeChart) scale(value float64) int { return int(math.Round(value / c.top * plotUnits)) }

// start returns where the time axis begins.
func (c *timeChart) start() time.Time { return c.startOf(c.skipped) }

func (c *timeChart) end() time.Time { return c.startOf(c.slots) }

func (c *timeChart) length() time.Duration { return max(time.Second, c.end().Sub(c.start())) }

// position returns where a moment is, in percent of the width.
func (c *timeChart) position(at time.Time) float64 {
	return 100 * float64(at.Sub(c.start())) / float64(c.length())
}

// ViewBox returns the part of the paths' coordinate system that the time axis covers.
func (c *timeChart) ViewBox() string {
	return fmt.Sprintf("%d 0 %d %d", c.skipped*slotWidth, max(1, c.slots-c.skipped)*slotWidth, plotUnits)
}

// WholeViewBox includes the empty start, so that the sparklines of a table can be compared.
func (c *timeChart) WholeViewBox() string {
	return fmt.Sprintf("0 0 %d %d", max(1, c.slots)*slotWidth, plotUnits)
}

// WholeLines returns the lines for WholeViewBox.
func (c *timeChart) WholeLines() []chartPath { return c.traceLines(0) }

// PlotHeight returns the height of the plot in pixels.
func (c *timeChart) PlotHeight() int { return c.Height - plotTop - axisHeight }

// Grid returns the horizontal lines, with their distance from the top in pixels.
func (c *timeChart) Grid() (lines []chartTick) {
	for i := range 3 {
		lines = append(lines, chartTick{float64(plotTop+c.PlotHeight()*(2-i)/2) + .5, c.format(c.top * float64(i) / 2)})
	}
	return lines
}

// Times returns at most seven round times, with their positions in percent.
func (c *timeChart) Times() (ticks []chartTick) {
	interval := roundUpInterval(max(time.Minute, c.length()*2/13))
	layout := "15:04"
	if interval >= 24*time.Hour {
		layout = "2 Jan"
	} else if c.length() <= 2*time.Minute {
		interval = roundUpInterval(c.length() / 4)
		layout = "15:04:05"
	}
	for at := c.start().Truncate(interval); c.position(at) < 99; at = at.Add(interval) {
		if !at.Before(c.start()) {
			ticks = append(ticks, chartTick{c.position(at), at.UTC().Format(layout)})
		}
	}
	return ticks
}

// Incomplete returns the percentage of the width, from the left, for which requests are missing.
func (c *timeChart) Incomplete() float64 {
	until := c.start()
	for _, m := range c.Missing {
		if m.Since.After(c.start()) { // A few lost seconds must not shade the months before them.
			continue
		}
		if m.Until.IsZero() {
			return 100
		}
		until = timex.Later(until, m.Until)
	}
	return min(100, c.position(until))
}

// Description returns the chart in words, for screen readers.
func (c *timeChart) Description() string {
	end := c.end()
	values := "no data"
	if len(c.summary) > 0 {
		values = strings.Join(c.summary, ", ")
	}
	var text strings.Builder
	fmt.Fprintf(&text, "%s, %s to %s UTC: %s.", c.Title, clock(c.start(), end), clock(end, end), values)
	if c.Incomplete() > 0 {
		text.WriteString(" The data is incomplete.")
	}
	for _, g := range c.Groups {
		title := words.Shorten(g.Title, 60)
		if g.Count > 1 {
			title += fmt.Sprintf(", and %d more", g.Count-1)
		}
		fmt.Fprintf(&text, " Marker %s at %s: %s.", g.Label(), clock(g.At, end), title)
	}
	return text.String()
}

// highestValue ignores NaN, and returns at least 0.
func highestValue(values []float64) (highest float64) {
	for _, n := range values {
		if n > highest {
			highest = n
		}
	}
	return highest
}

// roundUpAxis returns a round number of at least n whose half is round too.
func roundUpAxis(n float64) float64 {
	if n <= 0 {
		return 2
	}
	magnitude := math.Pow(10, math.Floor(math.Log10(n)))
	factors := []float64{1, 1.2, 1.6, 2, 3, 4, 5, 6, 8}
	if magnitude <= 1 {
		factors = []float64{2, 4, 6, 8}
	}
	for _, factor := range factors {
		if factor*magnitude >= n {
			return factor * magnitude
		}
	}
	return 10 * magnitude
}

// roundUpInterval returns a round length of time of at least d.
func roundUpInterval(d time.Duration) time.Duration {
	const minute, hour, day = time.Minute, time.Hour, 24 * time.Hour
	for _, round := range []time.Duration{10 * time.Second, 30 * time.Second, minute, 2 * minute, 5 * minute, 10 * minute, 15 * minute, 30 * minute, hour, 2 * hour, 4 * hour, 6 * hour, 12 * hour} {
		if round >= d {
			return round
		}
	}
	return (d + day - 1).Truncate(day)
}

// slotsPerBar returns how many slots of t make one bar.
func slotsPerBar(t *api.Traffic) int {
	if t.Slots() <= maxBars {
		return 1
	}
	seconds := int(roundUpInterval(t.Until.Sub(t.Since) / maxBars).Seconds())
	return (seconds + t.Slot - 1) / t.Slot
}

// nameSlot returns what follows "per": "minute" or "5 minutes".
func nameSlot(slot time.Duration) string {
	unit, name := time.Second, "second"
	if slot%time.Hour == 0 {
		unit, name = time.Hour, "hour"
	} else if slot%time.Minute == 0 {
		unit, name = time.Minute, "minute"
	}
	return strings.TrimPrefix(words.Plural(int64(slot/unit), name), "1 ")
}

// abbreviateCount writes 1234567 as 1.23M.
func abbreviateCount(n float64) string {
	suffixes := []string{"", "k", "M", "B", "T"}
	for n >= 999.5 && len(suffixes) > 1 {
		n, suffixes = n/1000, suffixes[1:]
	}
	return strconv.FormatFloat(n, 'g', 3, 64) + suffixes[0]
}
