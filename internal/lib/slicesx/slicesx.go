// Package slicesx has the functions on slices that the standard package slices lacks.
//
// A function that builds a new slice returns nil if the slice would be empty, like a loop that
// appends to a nil slice. Only AppendUnique and SortUnique write to their argument.
package slicesx

import (
	"cmp"
	"slices"
)

// Map returns the result of f for each element, in order.
func Map[E, R any](s []E, f func(E) R) []R {
	out := slices.Grow([]R(nil), len(s))
	for _, e := range s {
		out = append(out, f(e))
	}
	return out
}

// Strings converts values of a string type, such as roles or severities, to plain strings.
func Strings[E ~string](s []E) []string {
	return Map(s, func(e E) string { return string(e) })
}

// Filter returns a new slice with the elements for which keep returns true.
func Filter[S ~[]E, E any](s S, keep func(E) bool) S {
	var out S
	for _, e := range s {
		if keep(e) {
			out = append(out, e)
		}
	}
	return out
}

// Count returns the number of elements that match.
func Count[E any](s []E, match func(E) bool) int {
	n := 0
	for _, e := range s {
		if match(e) {
			n++
		}
	}
	return n
}

// Find returns the first element that matches, or the zero value if none does.
func Find[E any](s []E, match func(E) bool) (found E) {
	if i := slices.IndexFunc(s, match); i >= 0 {
		found = s[i]
	}
	return found
}

// FindPointer returns the address of the first element that matches, or nil. It copies no element.
func FindPointer[E any](s []E, match func(*E) bool) *E {
	for i := range s {
		if match(&s[i]) {
			return &s[i]
		}
	}
	return nil
}

// Overlap reports whether a and b have an element in common.
func Overlap[E comparable](a, b []E) bool {
	return slices.ContainsFunc(a, func(e E) bool { return slices.Contains(b, e) })
}

// AppendUnique appends each value that s does not contain yet. It searches s for every value, so
// it suits short slices.
func AppendUnique[S ~[]E, E comparable](s S, values ...E) S {
	for _, v := range values {
		if !slices.Contains(s, v) {
			s = append(s, v)
		}
	}
	return s
}

// SortUnique sorts s in place and removes duplicates.
func SortUnique[S ~[]E, E cmp.Ordered](s S) S {
	slices.Sort(s)
	return slices.Compact(s)
}

// Union returns a new sorted slice that has each element of the lists once.
func Union[S ~[]E, E cmp.Ordered](lists ...S) S {
	return SortUnique(slices.Concat(lists...))
}
