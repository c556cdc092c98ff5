package sysprompt

import (
	"cmp"
	"math"
	"slices"
	"time"

	"andon/order"
)

const (
	forgottenAtOnce = maxVariants / 4 // Choosing reads all lines, so it is not done for every new prompt.
	keptOfKind      = 3               // so many variants make a line constant, and so many of each kind stay
	regularRepeats  = 7               // so many make a variant regular
	keptRegular     = maxVariants / 4
	staleAfter      = 10 * time.Minute // The control plane has usually asked for a replaced prompt by then.
)

// spare is a variant that may be forgotten.
type spare struct {
	*variant
	used int64 // a copy of last, which requests change
}

// thinLocked forgets some prompts of a source. The gateway does not know yet which prompt a rollback will need, so it
// keeps a few of each kind. It forgets a pinned prompt only if there is no other.
func (d *Detector) thinLocked(vs *variants) {
	spares := vs.listSpares()
	if len(spares) == 0 {
		d.forgetLocked(vs, vs.list[0])
		return
	}
	for range min(forgottenAtOnce, (len(spares)+3)/4) {
		i := findRedundant(spares)
		if i < 0 {
			i = findCrowded(spares)
		}
		d.forgetLocked(vs, spares[i].variant)
		spares = slices.Delete(spares, i, i+1)
	}
}

// listSpares returns the variants that are neither pinned nor among the latest regular ones, the least recently used
// first.
func (vs *variants) listSpares() (spares []spare) {
	counts := map[order.PromptHash]int{}
	for _, v := range vs.list {
		for _, line := range v.sorted {
			counts[line]++
		}
	}
	for _, v := range vs.list {
		if slices.ContainsFunc(vs.pins, func(p pin) bool { return p.variant == v }) {
			continue
		}
		v.updateKind(counts)
		spares = append(spares, spare{variant: v, used: v.last.Load()})
	}
	slices.SortStableFunc(spares, func(a, b spare) int { return cmp.Compare(a.used, b.used) })
	regular := 0
	for i := len(spares) - 1; i >= 0 && regular < keptRegular && len(spares) > 1; i-- {
		if spares[i].repeats >= regularRepeats {
			spares = slices.Delete(spares, i, i+1)
			regular++
		}
	}
	return spares
}

// updateKind takes how many variants have each line. A kind never loses lines, or the last variants with a removed line
// would pass for the changed prompt.
func (v *variant) updateKind(counts map[order.PromptHash]int) {
	var kind order.PromptHash
	constant := 0
	for _, line := range v.sorted {
		if counts[line] >= keptOfKind {
			kind += line
			constant++
		}
	}
	if constant > v.constant {
		v.kind = kind
		v.constant = constant
	}
}

// findRedundant returns the oldest variant of the largest kind, or -1 if no kind has enough. It prefers one that was
// sent only once, so that a flood of prompts displaces itself.
func findRedundant(spares []spare) int {
	sizes := map[order.PromptHash]int{}
	var largest order.PromptHash
	for _, s := range spares {
		sizes[s.kind]++
		if sizes[s.kind] > sizes[largest] {
			largest = s.kind
		}
	}
	if sizes[largest] <= keptOfKind {
		return -1
	}
	once := slices.IndexFunc(spares[:len(spares)-1], func(s spare) bool { return s.kind == largest && s.used == s.first.UnixNano() })
	if once >= 0 {
		return once
	}
	return slices.IndexFunc(spares, func(s spare) bool { return s.kind == largest })
}

// findCrowded returns a stale variant, or else the one whose neighbors in time are closest. What remains is spread over
// the last minutes, so it includes prompts from before a recent edit.
func findCrowded(spares []spare) (index int) {
	last := len(spares) - 1
	if last < 2 || spares[last].used-spares[last/2].used > int64(staleAfter) {
		return 0
	}
	smallest := int64(math.MaxInt64)
	for i := 1; i < last; i++ {
		gap := spares[i+1].used - spares[i-1].used
		if gap < smallest {
			smallest = gap
			index = i
		}
	}
	return index
}
