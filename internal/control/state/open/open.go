// Package open has lists of what is open and when it is due. They answer without searching
// everything that was ever created.
package open

import (
	"cmp"
	"slices"
	"time"
)

// List has the open items of one kind.
type List struct {
	byID  map[string]*item
	all   []*item // in the order of opening
	due   []*item // those with a due time, earliest first
	count int     // items that were ever opened
}

type item struct {
	id  string
	n   int       // number of items opened before it
	due time.Time // when a clock has to act on it; zero: never, or it already has
}

func asOpened(a, b *item) int { return cmp.Compare(a.n, b.n) }

func asDue(a, b *item) int { return cmp.Or(a.due.Compare(b.due), asOpened(a, b)) }

// IDs returns the open items in the order of opening.
func (l *List) IDs() []string { return idsOf(l.all) }

// Due returns the items that are due by a time, in the order of opening.
func (l *List) Due(by time.Time) []string {
	n := 0
	for n < len(l.due) && !by.Before(l.due[n].due) {
		n++
	}
	return idsOf(slices.SortedFunc(slices.Values(l.due[:n]), asOpened))
}

func idsOf(items []*item) []string {
	out := make([]string, len(items))
	for i, x := range items {
		out[i] = x.id
	}
	return out
}

// Set updates whether an item is open and when it is due.
func (l *List) Set(id string, open bool, due time.Time) {
	x := l.byID[id]
	if x == nil && !open || x != nil && open && x.due.Equal(due) {
		return
	}
	if x != nil && !x.due.IsZero() {
		i, _ := slices.BinarySearchFunc(l.due, x, asDue)
		l.due = slices.Delete(l.due, i, i+1)
	}
	switch {
	case !open:
		i, _ := slices.BinarySearchFunc(l.all, x, asOpened)
		l.all = slices.Delete(l.all, i, i+1)
		delete(l.byID, id)
		return
	case x == nil:
		if l.byID == nil {
			l.byID = map[string]*item{}
		}
		x = &item{id: id, n: l.count}
		l.count++
		l.byID[id], l.all = x, append(l.all, x)
	}
	if x.due = due; !due.IsZero() {
		i, _ := slices.BinarySearchFunc(l.due, x, asDue)
		l.due = slices.Insert(l.due, i, x)
	}
}
