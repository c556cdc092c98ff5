package console

import (
	"cmp"
	"maps"
	"math"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/internal/lib/words"
)

const (
	minShownSlots   = 20 // keeps the bars narrow when there is little data
	maxNotesPerSlot = 3
)

// chartSlot is what a reader sees on pointing at a time slot. A slot without an ID has nothing to show.
type chartSlot struct {
	ID, Period string
	Values     string // one for each entry of the legend, separated by "|"
	Notes      string // the titles of its markers, one per line
	Label      string // all of these in words
	Link       string // to its requests; "" if the chart is not about requests
	IsTabStop  bool   // Arrow keys reach the other slots.
}

// linkToRequests makes each slot a link to the requests of its period that match a filter of the Requests page.
func (c *timeChart) linkToRequests(filter url.Values) {
	c.requestFilter = url.Values{}
	for name := range filter {
		if value := filter.Get(name); value != "" {
			c.requestFilter.Set(name, value)
		}
	}
}

func (c *timeChart) hasData(slot int) bool {
	return slices.ContainsFunc(c.series, func(s chartSeries) bool { return slot < len(s.Values) && s.Values[slot] > 0 })
}

// findFirstValue returns the first slot with a value, or 0 if there is none.
func (c *timeChart) findFirstValue() int {
	for slot := range c.slots {
		if c.hasData(slot) {
			return slot
		}
	}
	return 0
}

// skipEmptyStart moves the start of the time axis to the first value or marker.
func (c *timeChart) skipEmptyStart() {
	first := c.firstData
	if len(c.Markers) > 0 {
		first = min(first, c.findSlot(c.Markers[0].At))
	}
	c.skipped = max(0, min(first, c.slots-minShownSlots))
	if c.hasLines { // The plot does not clip, so a line must begin where the axis does.
		c.Paths = c.traceLines(c.skipped)
	}
}

func (c *timeChart) findSlot(at time.Time) int {
	return min(c.slots-1, int(at.Sub(c.since)/max(time.Second, c.slot)))
}

func (c *timeChart) startOf(slot int) time.Time { return c.since.Add(time.Duration(slot) * c.slot) }

// Slots returns the slots on the time axis, from the left.
func (c *timeChart) Slots() []chartSlot {
	notes := map[int][]string{}
	for _, m := range c.Markers {
		slot := c.findSlot(m.At)
		notes[slot] = append(notes[slot], words.Shorten(m.Title, 80))
	}
	slots := make([]chartSlot, c.slots-c.skipped)
	newest := -1
	for i := range slots {
		slot := c.skipped + i
		if c.hasData(slot) || notes[slot] != nil {
			slots[i] = c.describeSlot(slot, words.FewItems(notes[slot], maxNotesPerSlot))
			newest = i
		}
	}
	if newest >= 0 {
		slots[newest].IsTabStop = true
	}
	return slots
}

func (c *timeChart) describeSlot(slot int, notes []string) chartSlot {
	start := c.startOf(slot)
	end := start.Add(c.slot)
	var values, named []string
	for _, series := range c.series {
		value := "–"
		if slot < len(series.Values) && !math.IsNaN(series.Values[slot]) {
			value = c.formatExact(series.Values[slot])
		}
		values = append(values, value)
		named = append(named, cmp.Or(series.Label, c.Title)+" "+value)
	}
	described := chartSlot{
		ID:     "slot-" + strconv.FormatInt(start.Unix(), 10),
		Period: describePeriod(start, end, c.end().Add(-time.Nanosecond)),
		Values: strings.Join(values, "|"),
		Notes:  strings.Join(notes, "\n"),
	}
	described.Label = described.Period + ": " + strings.Join(slices.Concat(named, notes), ", ")
	if c.requestFilter != nil {
		query := maps.Clone(c.requestFilter)
		query.Set("since", start.UTC().Format(time.RFC3339))
		query.Set("until", end.UTC().Format(time.RFC3339))
		described.Link = "/requests?" + query.Encode()
	}
	return described
}

// describePeriod returns "14:02 to 14:03 UTC", with seconds and the date where they are needed.
func describePeriod(start, end, now time.Time) string {
	if start.Second() != 0 || end.Second() != 0 {
		return second(start, now) + " to " + second(end, start) + " UTC"
	}
	return clock(start, now) + " to " + clock(end, start) + " UTC"
}
