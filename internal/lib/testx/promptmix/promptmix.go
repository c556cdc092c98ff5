// Package promptmix generates the system prompts of one API key, for tests of the detection of edits.
package promptmix

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

// Request is one generated request.
type Request struct {
	Prompt  string
	Earlier string // what Prompt would be without the edit
}

// slots are the kinds of varying lines.
var slots = []string{"{date}", "{ticket}", "{customer}", "{session}", "{optional}", "{documents}"}

// generator has the state of one key's traffic.
type generator struct {
	*rand.Rand
	customers []string
	user      string
}

// Generate returns a key's requests, and describes them. The key has two to four prompts with varying lines, some of
// which begin alike. Their mix keeps shifting, and later a new use and a new customer appear. With an edit, a quarter,
// half or all of the first prompt's requests get it, and the traffic ends with the 60th that has it.
func Generate(seed uint64, hasEdit bool) (requests []Request, description string) {
	g := &generator{Rand: rand.New(rand.NewPCG(seed, 0))}
	g.customers = g.writeLines(2 + g.IntN(20))
	preamble := g.writeLines(1 + g.IntN(8))
	var templates [][]string
	for range 2 + g.IntN(3) {
		templates = append(templates, g.writeTemplate(preamble[:g.IntN(2)*len(preamble)]))
	}
	edited := g.editTemplate(templates[0], preamble)
	share := []float64{0.25, 0.5, 1}[g.IntN(3)]
	release := 240 + g.IntN(200)
	weights := []int{3, 1, 1, 1, 1}
	for withEdit := 0; withEdit < 60 && (hasEdit || len(requests) < 1500); {
		second := len(requests)
		if second%150 == 149 {
			weights = []int{2 + g.IntN(6), g.IntN(4), g.IntN(4), g.IntN(4), g.IntN(4)}
		}
		if second == 300 {
			templates = append(templates, g.writeTemplate(nil))
			g.customers = append(g.customers, g.writeLines(1)...)
		}
		chosen := g.drawIndex(weights[:len(templates)])
		values := g.drawValues(second)
		r := Request{Earlier: fillTemplate(templates[chosen], values)}
		r.Prompt = r.Earlier
		if hasEdit && chosen == 0 && second >= release && g.Float64() < share {
			r.Prompt = fillTemplate(edited, values)
			withEdit++
		}
		requests = append(requests, r)
	}
	return requests, fmt.Sprintf("seed %d, share %v from %d: %.10q to %.10q", seed, share, release, templates[0], edited)
}

// writeLines returns sentences of made-up words.
func (g *generator) writeLines(n int) (lines []string) {
	for range n {
		line := []byte("xxxx the xxxxx of xxxx xxxxxx.")
		for i := range line {
			if line[i] == 'x' {
				line[i] = byte('a' + g.IntN(26))
			}
		}
		lines = append(lines, string(line))
	}
	return lines
}

// writeTemplate returns a prompt with up to three slots.
func (g *generator) writeTemplate(preamble []string) []string {
	lines := slices.Concat(preamble, g.writeLines(3+g.IntN(10)))
	for _, slot := range g.Perm(len(slots))[:g.IntN(4)] {
		lines = slices.Insert(lines, g.IntN(len(lines)+1), slots[slot])
	}
	return lines
}

// editTemplate replaces or removes one of a template's own lines, or adds lines in front of it.
func (g *generator) editTemplate(template, preamble []string) []string {
	at := g.IntN(len(template))
	for slices.Contains(slots, template[at]) || slices.Contains(preamble, template[at]) {
		at = g.IntN(len(template))
	}
	if g.IntN(4) == 0 {
		return slices.Concat(template[:at], g.writeLines(1+g.IntN(2)), template[at:])
	}
	return slices.Concat(template[:at], g.writeLines(g.IntN(3)), template[at+1:])
}

// drawIndex returns an index with a probability in proportion to its weight.
func (g *generator) drawIndex(weights []int) int {
	var lots []int
	for i, weight := range weights {
		lots = append(lots, slices.Repeat([]int{i}, weight)...)
	}
	return lots[g.IntN(len(lots))]
}

// drawValues returns the lines of each slot for one request.
func (g *generator) drawValues(second int) map[string][]string {
	if g.user == "" || g.IntN(12) == 0 {
		g.user = g.writeLines(1)[0]
	}
	customer := min(g.IntN(len(g.customers)), g.IntN(len(g.customers))) // The first ones are the busiest.
	return map[string][]string{
		"{date}":      {fmt.Sprintf("The time is 9:%02d:%02d.", second/60, second%60)},
		"{ticket}":    g.writeLines(1),
		"{customer}":  {g.customers[customer]},
		"{session}":   {g.user},
		"{optional}":  []string{"The user has a paid plan."}[:g.IntN(8)/7],
		"{documents}": g.writeLines(1 + g.IntN(6)),
	}
}

// fillTemplate returns the text of a prompt.
func fillTemplate(template []string, values map[string][]string) string {
	var lines []string
	for _, line := range template {
		if filled, isSlot := values[line]; isSlot {
			lines = append(lines, filled...)
		} else {
			lines = append(lines, line)
		}
	}
	return strings.Join(lines, "\n")
}
