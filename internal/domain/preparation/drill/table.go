package drill

import (
	"fmt"
	"slices"
	"strings"

	"andon/api"
)

// Line is a line in the table of a halt drill: one wire of a gateway, or all of them together.
type Line struct {
	Wire               string   // "" for all
	Cells              []Cell   // by kind
	HaltMS, PreviousMS *float64 // the slowest
}

// Cell sums up the rows of one kind in a line.
type Cell struct {
	HaltMS, PreviousMS *float64 // the slowest
	Failed, Skipped    bool     // any of them
	Slower             bool     // HaltMS against PreviousMS
}

// String returns the time, or what stands in its place.
func (c Cell) String() string {
	switch {
	case c.Failed:
		return "FAILED"
	case c.HaltMS != nil:
		return Span(*c.HaltMS)
	case c.Skipped:
		return "skipped"
	}
	return "-"
}

func slowest(a, b *float64) *float64 {
	if a == nil || b != nil && *b > *a {
		return b
	}
	return a
}

// KindsOf returns the kinds that a drill has measured.
func KindsOf(gateways []api.DrillGateway) []string {
	for _, g := range gateways {
		if slices.ContainsFunc(g.Rows, func(r api.DrillRow) bool { return r.Kind == Emergency }) {
			return append(slices.Clip(Kinds), Emergency)
		}
	}
	return Kinds
}

// Lines returns the lines of a gateway: one for each wire if byWire is set, else one.
func Lines(g *api.DrillGateway, kinds []string, byWire bool) (out []Line) {
	for _, r := range g.Rows { // they are sorted by wire
		if n := len(out); n == 0 || byWire && out[n-1].Wire != r.Wire {
			out = append(out, Line{Wire: r.Wire, Cells: make([]Cell, len(kinds))})
		}
		l := &out[len(out)-1]
		l.HaltMS, l.PreviousMS = slowest(l.HaltMS, r.HaltMS), slowest(l.PreviousMS, r.PreviousMS)
		if i := slices.Index(kinds, r.Kind); i >= 0 {
			c := &l.Cells[i]
			*c = Cell{slowest(c.HaltMS, r.HaltMS), slowest(c.PreviousMS, r.PreviousMS), c.Failed || r.Problem != "" && !r.Skipped, c.Skipped || r.Skipped, false}
			c.Slower = Slower(c.HaltMS, c.PreviousMS)
		}
	}
	if out == nil {
		out = []Line{{Cells: make([]Cell, len(kinds))}}
	}
	if !byWire || g.Rows == nil {
		out[0].Wire, out[0].HaltMS, out[0].PreviousMS = "", g.HaltMS, g.PreviousMS
	}
	return out
}

// Notes returns what is wrong at a gateway or slower than before: each problem once, and each kind once,
// with its slowest times on the wires that are slower.
func Notes(g *api.DrillGateway) (out []string) {
	said := map[string]bool{"": true, g.Problem: true}
	if g.Problem != "" {
		out = append(out, g.Name+": "+g.Problem)
	}
	for _, r := range g.Rows {
		if !said[r.Problem] {
			said[r.Problem], out = true, append(out, fmt.Sprintf("%s %s %s: %s", g.Name, r.Wire, r.Kind, r.Problem))
		}
	}
	for _, kind := range append(slices.Clip(Kinds), Emergency) {
		var wires []string
		var ms, before *float64
		for _, r := range g.Rows {
			if r.Slower && r.Kind == kind {
				wires, ms, before = append(wires, r.Wire), slowest(ms, r.HaltMS), slowest(before, r.PreviousMS)
			}
		}
		if wires != nil {
			out = append(out, fmt.Sprintf("%s enforced the %s more slowly than before on %s (%s, up from %s)", g.Name, kind, strings.Join(wires, ", "), Span(*ms), Span(*before)))
		}
	}
	return out
}

// Clock returns the time since an exercise's start as minutes and seconds: 4:05.
func Clock(ms float64) string { return fmt.Sprintf("%d:%02d", int(ms)/60_000, int(ms)/1000%60) }
