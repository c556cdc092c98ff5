package promptwatch

import (
	"math"
	"slices"
)

const (
	minRepeats = 30   // samples with the same difference that make a change
	maxStrays  = 3    // samples that may deviate from a prompt, such as a developer's trials
	maxChance  = 1e-6 // that a difference which was always there first shows up so late

	// A prompt with fewer samples may be one user's session, so a difference from it has to repeat more often.
	minEstablished = 24
	youngRepeats   = 55

	// A difference that has repeated this many times as often as the earlier prompt is part of the mix.
	maxImbalance = 8

	// Bounds on the work for one sample.
	maxGroups      = 256
	maxCohorts     = 8
	maxComparisons = 6
)

// split divides samples at the moment at which a difference first appeared.
type split struct {
	start   int       // the position of that moment
	earlier sampleSet // before the start, without the difference
	changed sampleSet // from the start on, with the difference
	others  sampleSet // from the start on, without the difference
}

// findEdit returns the edit that the newest sample completes, or nil. A cohort is the set of samples that share a line
// with that sample. Looking within cohorts makes the result independent of how often the key's other prompts are sent.
func (h *history) findEdit() *comparison {
	newest := len(h.samples) - 1
	if !h.current.has(newest) {
		return nil
	}
	groups := h.listGroups()
	cohorts := []sampleSet{h.current}
	for _, group := range groups {
		if group.has(newest) && group.count() >= minRegular+minRepeats && len(cohorts) < maxCohorts {
			cohorts = append(cohorts, group)
		}
	}
	var tried []split
	for _, cohort := range cohorts {
		size := cohort.count()
		for i := range groups {
			group := &groups[i]
			repeats := cohort.countShared(group)
			if !group.has(newest) {
				repeats = size - repeats
			}
			if !isDue(repeats) || size-repeats < minRegular {
				continue
			}
			alike := cohort.intersect(*group)
			if !group.has(newest) {
				alike = cohort.subtract(*group)
			}
			s, isFound := findSplit(cohort, alike)
			if !isFound || slices.Contains(tried, s) {
				continue
			}
			tried = append(tried, s)
			found := h.compareSides(s)
			if found != nil || len(tried) == maxComparisons {
				return found
			}
		}
	}
	return nil
}

// listGroups returns the sets of samples that have some line or tool, the largest first.
func (h *history) listGroups() (groups []sampleSet) {
	var ranks []int // how many samples lack an item, and in the low bits its index
	total := h.current.count()
	const indexes = 1 << 20
	for i, it := range h.ordered {
		count := it.samples.countShared(&h.current)
		isRepeated := i > 0 && it.samples == h.ordered[i-1].samples
		if count >= minRegular && count < total && !isRepeated {
			ranks = append(ranks, (total-count)*indexes+i)
		}
	}
	slices.Sort(ranks)
	groups = make([]sampleSet, min(len(ranks), maxGroups))
	for i := range groups {
		groups[i] = h.ordered[ranks[i]%indexes].samples.intersect(h.current)
	}
	return slices.Compact(groups)
}

// isDue reports whether to examine a difference that has been seen so often. One that was no edit is examined less and
// less often.
func isDue(repeats int) bool {
	if repeats <= 2*minRepeats {
		return repeats >= minRepeats && repeats%5 == 0
	}
	return repeats%minRepeats == 0
}

// findSplit returns the most likely moment at which some samples began to appear in a cohort, if there clearly is one.
func findSplit(cohort, alike sampleSet) (best split, isFound bool) {
	rest := cohort.subtract(alike)
	lowest := maxChance
	strays := 0
	for start := range alike.all() {
		s := split{start: start, earlier: rest.keepBefore(start), changed: alike.keepFrom(start), others: rest.keepFrom(start)}
		// Each stray has to pay for itself, or a line that was always rare would pass after its first few samples.
		chance := s.computeChance() * math.Pow(1000, float64(strays))
		if chance < lowest {
			lowest = chance
			best = s
		}
		strays++
		if strays > maxStrays {
			break
		}
	}
	return best, lowest < maxChance && best.changed.count() >= minRepeats
}

// computeChance returns the probability that no changed sample would come before the start if their order were random.
// This is Fisher's exact test.
func (s *split) computeChance() float64 {
	before := s.earlier.count()
	changed := s.changed.count()
	if before < minRegular || changed > maxImbalance*before {
		return 1
	}
	after := changed + s.others.count()
	chance := 1.0
	for i := range changed {
		chance *= float64(after-i) / float64(before+after-i)
	}
	return chance
}
