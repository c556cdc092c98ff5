//go:build slow

package outside

import (
	"slices"
	"testing"
)

// A failure is a history that broke a property.
type failure struct {
	setup   setup
	history history
	result  result
	origin  string // the flags that play it again
	kind    string
}

// A part is a step of a history, or one of the step's requests.
type part struct{ step, request int }

const wholeStep = -1

func listParts(h history) (parts []part) {
	for i, s := range h.steps {
		parts = append(parts, part{i, wholeStep})
		for j := range s.requests {
			parts = append(parts, part{i, j})
		}
	}
	return parts
}

func omitParts(h history, parts []part) history {
	steps := h.steps
	h.steps = nil
	for i, s := range steps {
		requests := s.requests
		s.requests = nil
		for j, r := range requests {
			if !slices.Contains(parts, part{i, j}) {
				s.requests = append(s.requests, r)
			}
		}
		if !slices.Contains(parts, part{i, wholeStep}) {
			h.steps = append(h.steps, s)
		}
	}
	return h
}

// shorten leaves out the fleet events, steps and requests without which a history still fails in the same way. It
// plays all candidates at once, as the histories of one round.
func shorten(t *testing.T, f failure) failure {
	play := func(s setup, candidates []history) []result {
		results, err := playRound(t, s, candidates, new(counter))
		if err != nil {
			t.Logf("cannot shorten a history further: %v", err)
		}
		return results
	}
	for i := range f.setup.events {
		s := f.setup
		s.events[i] = nothingHappens
		if results := play(s, []history{f.history}); results != nil && results[0].has(f.kind) {
			f.setup = s
			f.result = results[0]
		}
	}
	for range 2 {
		parts := listParts(f.history)
		var candidates []history
		for _, p := range parts {
			candidates = append(candidates, omitParts(f.history, []part{p}))
		}
		var needless []part
		for i, r := range play(f.setup, candidates) {
			if r.has(f.kind) {
				needless = append(needless, parts[i])
			}
		}
		if needless == nil {
			break
		}
		// Parts that are needless alone may be needed together. So try to leave out ever more of them, from the end.
		candidates = nil
		for i := range needless {
			candidates = append(candidates, omitParts(f.history, needless[i:]))
		}
		results := play(f.setup, candidates)
		shortest := slices.IndexFunc(results, func(r result) bool { return r.has(f.kind) })
		if shortest < 0 {
			break
		}
		f.history = candidates[shortest]
		f.result = results[shortest]
		if shortest == 0 {
			break
		}
	}
	return f
}
