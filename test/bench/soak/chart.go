package soak

import (
	"bytes"
	"fmt"
	"math"
	"slices"
)

// panel is one plot, with a line for each process that has its measure.
type panel struct {
	title, measure string
	scale          float64 // values are divided by it
	per            string  // and by this series, unless it is ""
}

var panels = []panel{
	{"Live heap, MB", heap, 1e6, ""},
	{"Resident memory, MB", resident, 1e6, ""},
	{"Goroutines", goroutines, 1, ""},
	{"File descriptors", descriptors, 1, ""},
	{"Ledger on disk, bytes for each entry", ledgerFile, 1, entries},
	{"Signal log on disk, bytes for each call", signalLog, 1, calls},
	{"Other files, MB", otherFiles, 1e6, ""},
	{"Baselines on disk (written hourly), MB", baselineFile, 1e6, ""},
}

// The lines differ by dashes too, since those of the gateways mostly cover each other.
const chartStyle = `<style>
svg{font:13px system-ui,sans-serif}text{fill:#57606a}.title{fill:#1f2328;font-weight:600}.back{fill:#fff}.warm{fill:#f0f2f4}.grid{stroke:#d8dee4}
.line{fill:none;stroke-width:1.8;stroke-linejoin:round}.p0{stroke:#0969da}.p1{stroke:#d4760a}.p2{stroke:#1a7f37;stroke-dasharray:5 4}
@media(prefers-color-scheme:dark){text{fill:#9198a1}.title{fill:#f0f6fc}.back{fill:#0d1117}.warm{fill:#1b212a}.grid{stroke:#30363d}.p0{stroke:#58a6ff}.p1{stroke:#f0a040}.p2{stroke:#56d364}}
</style>`

// Sizes in pixels.
const (
	plotWidth, plotHeight = 400, 130
	cellWidth, cellHeight = 480, 200
	legendHeight          = 40
)

// chart draws the samples as SVG, light or dark as the reader prefers. warmUp is in seconds.
func chart(s *samples, warmUp float64) []byte {
	var b bytes.Buffer
	width, height := 2*cellWidth+10, legendHeight+(len(panels)+1)/2*cellHeight
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" viewBox="0 0 %[1]d %[2]d" role="img"><title>Andon under load</title>%[3]s`+"\n", width, height, chartStyle)
	b.WriteString(`<rect class="back" width="100%" height="100%"/>` + "\n")
	processes := append([]string{"control"}, gatewayNames...)
	for i, name := range processes {
		fmt.Fprintf(&b, `<path class="line p%d" d="M%d 20h24"/><text x="%d" y="24">%s</text>`+"\n", i, 60+110*i, 90+110*i, name)
	}
	fmt.Fprintf(&b, `<rect class="warm" x="390" y="12" width="24" height="16"/><text x="420" y="24">warm-up</text><text x="%d" y="24" text-anchor="end">%.0f calls, %.0f ledger entries</text>`+"\n",
		width-30, s.last(calls), s.last(entries))
	for i, p := range panels {
		fmt.Fprintf(&b, `<g transform="translate(%d %d)">`+"\n", 60+i%2*cellWidth, legendHeight+30+i/2*cellHeight)
		p.draw(&b, s, processes, warmUp)
		b.WriteString("</g>\n")
	}
	b.WriteString("</svg>\n")
	return b.Bytes()
}

// values returns the line of a process; nil if it has none.
func (p *panel) values(s *samples, process string) []float64 {
	values := slices.Clone(s.of[named(process, p.measure)])
	for i := range values {
		values[i] /= p.scale
		if p.per != "" {
			values[i] /= max(s.of[p.per][i], 1)
		}
	}
	return values
}

func (p *panel) draw(b *bytes.Buffer, s *samples, processes []string, warmUp float64) {
	first := 0
	if p.per != "" {
		first = 1 // there is nearly nothing to divide by
	}
	top := 1.0
	for _, name := range processes {
		if values := p.values(s, name); values != nil {
			top = max(top, slices.Max(values[first:]))
		}
	}
	up, minutes := step(top, 4), s.last(seconds)/60
	top = math.Ceil(top/up) * up
	x := func(minute float64) float64 { return plotWidth * minute / minutes }
	y := func(v float64) float64 { return plotHeight * (1 - v/top) }
	fmt.Fprintf(b, `<text class="title" y="-12">%s</text><rect class="warm" width="%.1f" height="%d"/>`+"\n", p.title, x(min(warmUp/60, minutes)), plotHeight)
	for v := 0.0; v < top+up/2; v += up {
		fmt.Fprintf(b, `<path class="grid" d="M0 %.1fh%d"/><text x="-8" y="%.1f" text-anchor="end">%.6g</text>`+"\n", y(v), plotWidth, y(v)+4, v)
	}
	for m, across := 0.0, step(minutes, 7); m <= minutes; m += across {
		fmt.Fprintf(b, `<text x="%.1f" y="%d" text-anchor="middle">%.6g min</text>`+"\n", x(m), plotHeight+18, m)
	}
	for n, name := range processes {
		if values := p.values(s, name); values != nil {
			fmt.Fprintf(b, `<polyline class="line p%d" points="`, n)
			for i := first; i < len(values); i++ {
				fmt.Fprintf(b, "%.1f,%.1f ", x(s.of[seconds][i]/60), y(values[i]))
			}
			b.WriteString("\"/>\n")
		}
	}
}

// step returns the least of 1, 2 and 5 times a power of ten that divides span into at most n parts.
func step(span, n float64) float64 {
	power := math.Pow(10, math.Floor(math.Log10(span/n)))
	for _, times := range []float64{1, 2, 5} {
		if times*power*n >= span {
			return times * power
		}
	}
	return 10 * power
}
