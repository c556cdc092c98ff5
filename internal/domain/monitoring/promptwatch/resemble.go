package promptwatch

import "andon/order"

// resemblance says how alike two prompts are.
type resemblance int

const (
	unrelated resemblance = iota
	distant               // The new prompt is an edit only if it takes the earlier one's place.
	near
)

// findRelatives returns the samples that resemble a changed prompt at all, and those that resemble it closely. It
// ignores the lines that vary among the changed samples.
func (h *history) findRelatives(changed sampleSet) (related, closely sampleSet) {
	newest := len(h.samples) - 1
	sizes := make([]int, len(h.samples))
	shared := make([]int, len(h.samples))
	for _, it := range h.ordered {
		isShared := it.isInAll(changed)
		if it.tool != "" || !isShared && it.countIn(changed) > 0 {
			continue
		}
		for position := range it.samples.all() {
			sizes[position]++
			if isShared {
				shared[position]++
			}
		}
	}
	for position, s := range h.samples {
		r := rateLines(shared[position], sizes[position], sizes[newest])
		r = max(r, rateWords(s.words, h.samples[newest].words))
		if r == near {
			closely.add(position)
		}
		if r != unrelated {
			related.add(position)
		}
	}
	return related, closely
}

// rateLines compares two prompts by how many regular lines they share, and how many each has.
func rateLines(shared, a, b int) resemblance {
	switch {
	case a+b == 0: // Only their tools can differ.
		return distant
	case 4*shared > a+b:
		return near
	case 4*shared == a+b, shared > 0 && shared == min(a, b):
		return distant
	}
	return unrelated
}

// rateWords compares two short prompts by their sketches. The share of equal bytes estimates the share of all their
// words that both have.
func rateWords(a, b []byte) resemblance {
	equal := 0
	for i := range min(len(a), len(b)) {
		if a[i] == b[i] {
			equal++
		}
	}
	switch {
	case equal >= order.WordSketchSize/2:
		return near
	case equal > order.WordSketchSize/3:
		return distant
	}
	return unrelated
}
