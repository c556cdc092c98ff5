package main

import (
	"fmt"
	"math"
	"slices"
	"time"

	"andon/internal/lib/words"
)

// quantile returns the q-quantile of vs by the nearest-rank method, or zero if vs is empty.
func quantile[T int64 | float64 | time.Duration](vs []T, q float64) T {
	if len(vs) == 0 {
		return 0
	}
	vs = slices.Sorted(slices.Values(vs))
	i := int(q*float64(len(vs))+0.999999) - 1
	return vs[min(max(i, 0), len(vs)-1)]
}

// median returns the middle value, or the mean of the two middle values, or zero if vs is empty.
func median[T int64 | float64 | time.Duration](vs []T) T {
	if len(vs) == 0 {
		return 0
	}
	vs = slices.Sorted(slices.Values(vs))
	return (vs[(len(vs)-1)/2] + vs[len(vs)/2]) / 2
}

func worst(ds []time.Duration) time.Duration { return quantile(ds, 1) }

// digits formats a number with about three significant digits.
func digits(v float64) string {
	a := max(v, -v)
	switch {
	case a >= 100:
		return words.Number(int64(math.Round(v)))
	case a >= 10:
		return fmt.Sprintf("%.1f", v)
	case a >= 1:
		return fmt.Sprintf("%.2f", v)
	}
	return fmt.Sprintf("%.3f", v)
}
