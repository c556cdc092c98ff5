package console

import (
	"slices"
	"time"
	"unicode/utf8"

	"andon/api"
)

const (
	maxNamedMarkers = 9   // that a footer lists
	markerWidth     = 6.2 // percent of the width that a marker takes on a phone
	mergedWidth     = 15  // the same for a marker with a longer label
)

// chartMarker is a moment in a chart. Each has its own Number, in the order of time.
type chartMarker struct {
	Number    int
	ID, Title string
	At        time.Time
}

// markerGroup is one drawn marker, which stands for Count moments. It is where the first of them is.
type markerGroup struct {
	chartMarker
	X     float64 // in percent of the width
	Count int
}

// Letter returns what the chart calls the marker. A number would look like the ID of a correction.
func (m chartMarker) Letter() string { return formatLetters(m.Number) }

// formatLetters counts like the columns of a spreadsheet: A to Z, then AA.
func formatLetters(n int) string {
	if n == 0 {
		return ""
	}
	return formatLetters((n-1)/26) + string(rune('A'+(n-1)%26))
}

// Label returns the letters of the group's markers, such as "A" or "B–D".
func (g markerGroup) Label() string {
	if g.Count == 1 {
		return g.Letter()
	}
	return g.Letter() + "–" + formatLetters(g.Number+g.Count-1)
}

// Width returns the width of the label's outline in pixels.
func (g markerGroup) Width() int { return 10 + 7*utf8.RuneCountInString(g.Label()) }

func (g markerGroup) overlaps(x float64) bool {
	if len(g.Label()) > 1 {
		return x < g.X+mergedWidth
	}
	return x < g.X+markerWidth
}

func (c *timeChart) markCorrections(corrections []api.Correction) {
	markers := make([]chartMarker, len(corrections))
	for i := range corrections {
		markers[i] = chartMarker{ID: corrections[i].ID, Title: corrections[i].Title(), At: corrections[i].AppliedAt}
	}
	c.setMarkers(markers)
}

// setMarkers numbers the markers that lie within the chart, and merges those that would overlap.
func (c *timeChart) setMarkers(markers []chartMarker) {
	c.Markers = slices.DeleteFunc(markers, func(m chartMarker) bool { return m.At.Before(c.since) || m.At.After(c.end()) })
	slices.SortStableFunc(c.Markers, func(a, b chartMarker) int { return a.At.Compare(b.At) })
	c.skipEmptyStart()
	c.Groups = nil
	for i := range c.Markers {
		marker := &c.Markers[i]
		marker.Number = i + 1
		x := c.position(marker.At)
		last := len(c.Groups) - 1
		if last >= 0 && c.Groups[last].overlaps(x) {
			c.Groups[last].Count++
			continue
		}
		c.Groups = append(c.Groups, markerGroup{chartMarker: *marker, X: x, Count: 1})
	}
}

// NewestMarkers returns the markers that a footer names.
func (c *timeChart) NewestMarkers() []chartMarker {
	return c.Markers[max(0, len(c.Markers)-maxNamedMarkers):]
}

// MarkerLetter returns the letter of a correction's marker, or "" if it has none or c is nil.
func (c *timeChart) MarkerLetter(id string) string {
	if c == nil {
		return ""
	}
	i := slices.IndexFunc(c.Markers, func(m chartMarker) bool { return m.ID == id })
	if i < 0 {
		return ""
	}
	return c.Markers[i].Letter()
}
