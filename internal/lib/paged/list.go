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
func (l *List[T]) Len() int { return l.full*pageLength + len(l.tail) }

// Append adds an element at the end.
func (l *List[T]) Append(element T) {
	if len(l.tail) == pageLength {
		l.pages.Set(uint64(l.full), new(l.tail))
		l.full, l.tail = l.full+1, nil
	}
	l.tail = append(l.tail, element)
}

// At returns the element at a position from 0 to Len()-1. It can panic like Map.Get.
func (l *List[T]) At(i int) T {
	if page := i / pageLength; page < l.full {
		return l.pages.Value(uint64(page))[i%pageLength]
	}
	return l.tail[i-l.full*pageLength]
}

// All yields the elements, oldest first.
func (l *List[T]) All() iter.Seq[T] {
	return func(yield func(T) bool) {
		for i := 0; i < l.Len() && yield(l.At(i)); i++ {
		}
	}
}

// Values yields the values of a Map for the keys in a List.
func Values[K Key, T any](m *Map[K, T], keys *List[K]) iter.Seq[*T] {
	return func(yield func(*T) bool) {
		keys.All()(func(key K) bool { return yield(m.Get(key)) })
	}
}

// Backward yields the positions and elements, newest first.
func (l *List[T]) Backward() iter.Seq2[int, T] {
	return func(yield func(int, T) bool) {
		for i := l.Len() - 1; i >= 0 && yield(i, l.At(i)); i-- {
		}
	}
}

// Search returns the first position from which all elements match, like sort.Search. It reads no row
// if that position is among the newest.
func (l *List[T]) Search(matches func(T) bool) int {
	from := 0
	if len(l.tail) > 0 && !matches(l.tail[0]) {
		from = l.full * pageLength
	}
	return from + sort.Search(l.Len()-from, func(i int) bool { return matches(l.At(from + i)) })
}
