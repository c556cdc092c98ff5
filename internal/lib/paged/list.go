package paged

import (
	"iter"
	"sort"
)

// pageLength is how many elements of a List share a row.
const pageLength = 64

// List is a list that only grows, and whose elements never change. The zero value is empty.
type List[T any] struct {
	pages Map[uint64, []T]
	full  int // number of pages
	tail  []T // the elements after them
}

// Len returns the number of elements.
func Len[T any](l *List[T]) int { return l.full*pageLength + len(l.tail) }

// Append adds an element at the end.
func Append[T any](l *List[T], element T) {
	if len(l.tail) == pageLength {
		Set(&l.pages, uint64(l.full), new(l.tail))
		l.full++
		l.tail = nil
	}
	l.tail = append(l.tail, element)
}

// At returns the element at a position from 0 to Len(l)-1. It can panic like Get.
func At[T any](l *List[T], i int) T {
	if page := i / pageLength; page < l.full {
		return Value(&l.pages, uint64(page))[i%pageLength]
	}
	return l.tail[i-l.full*pageLength]
}

// All yields the elements, oldest first.
func All[T any](l *List[T]) iter.Seq[T] {
	return func(yield func(T) bool) {
		for i := 0; i < Len(l); i++ {
			if !yield(At(l, i)) {
				return
			}
		}
	}
}

// Values yields the values of a Map for the keys in a List.
func Values[K Key, T any](m *Map[K, T], keys *List[K]) iter.Seq[*T] {
	return func(yield func(*T) bool) {
		for key := range All(keys) {
			if !yield(Get(m, key)) {
				return
			}
		}
	}
}

// Backward yields the positions and elements, newest first.
func Backward[T any](l *List[T]) iter.Seq2[int, T] {
	return func(yield func(int, T) bool) {
		for i := Len(l) - 1; i >= 0; i-- {
			if !yield(i, At(l, i)) {
				return
			}
		}
	}
}

// Search returns the first position from which all elements match, like sort.Search. It reads no row
// if that position is among the newest.
func Search[T any](l *List[T], matches func(T) bool) int {
	from := 0
	if len(l.tail) > 0 && !matches(l.tail[0]) {
		from = l.full * pageLength
	}
	return from + sort.Search(Len(l)-from, func(i int) bool { return matches(At(l, from+i)) })
}
