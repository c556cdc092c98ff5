package soak

import (
	"fmt"
	"slices"
)

// rule says how far a series may rise after the warm-up.
type rule struct {
	// Noise is the larger of an amount and a share of the early value.
	amount, share float64

	// State that has to grow takes each bytes for every one of per, a series that counts up. It stops
	// growing when per has reached most, unless that is 0.
	each, most float64
	step       float64 // further noise while it grows, if it does so in steps
	per        []float64
	unit       string // one of per, in words

	// bound, if it is not 0, is the only condition: no value is above it.
	bound float64
}

// finding is what a rule says about a series.
type finding struct {
	early, late float64 // low levels of the first and the last third after the warm-up
	expected    float64 // rise of the state that has to grow
	noise       float64 // further rise that is accepted
	holds       bool
}

// judge applies the rule to the values from index from on, of which there are at least three.
// Work in progress and stalls of the machine only ever add to a value, so it compares low levels.
func (r *rule) judge(values []float64, from int) finding {
	var f finding
	f.early, f.late = ends(values[from:])
	if r.bound > 0 {
		f.holds = slices.Max(values) <= r.bound
		return f
	}
	if r.per != nil {
		early, late := ends(r.per[from:])
		if r.most > 0 {
			early, late = min(early, r.most), min(late, r.most)
		}
		f.expected = r.each * (late - early)
	}
	f.noise = max(r.amount, r.share*f.early, f.expected/10)
	if f.expected > 0 {
		f.noise += r.step
	}
	f.holds = f.late-f.early <= f.expected+f.noise
	return f
}

// says describes the state that has to grow.
func (r *rule) says() string {
	switch {
	case r.bound > 0:
		return "at most " + size(r.bound)
	case r.per == nil:
		return ""
	case r.most > 0:
		return fmt.Sprintf("%.0f B for each %s, up to %.0f", r.each, r.unit, r.most)
	}
	return fmt.Sprintf("%.0f B for each %s", r.each, r.unit)
}

// ends returns the low levels of the first and the last third.
func ends(values []float64) (early, late float64) {
	parts := thirds(values)
	return lowLevel(parts[0]), lowLevel(parts[2])
}

func thirds(values []float64) [3][]float64 {
	n := len(values) / 3
	return [3][]float64{values[:n], values[n : len(values)-n], values[len(values)-n:]}
}

// lowLevel returns the mean of the lowest quarter of the values. A quartile would not do: if the values move in steps,
// a single sample can shift it by a whole step.
func lowLevel(values []float64) float64 {
	count := max(len(values)/4, 1)
	lowest := slices.Sorted(slices.Values(values))[:count]
	var sum float64
	for _, value := range lowest {
		sum += value
	}
	return sum / float64(count)
}

// ratio returns how much values rose for each one of per, from the first sample to the one at index to.
func ratio(values, per []float64, to int) float64 {
	return max(values[to]-values[0], 0) / max(per[to]-per[0], 1)
}
