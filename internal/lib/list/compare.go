package list

import (
	"errors"

	"andon/internal/lib/field"
)

// Comparable reports whether two sets have the same key, so that their entries can be
// compared: one was loaded with the other as Options.Like, or changed from it.
func (s *Set) Comparable(o *Set) bool { return s.key == o.key && s.dimension == o.dimension }

var errKeys = errors.New("cannot compare two lists whose entries were hashed with different keys")

// walk calls f with each hash of two comparable sets, in ascending order.
func (s *Set) walk(o *Set, f func(h uint64, inS, inO bool)) {
	a, b := s.hashes, o.hashes
	for len(a) > 0 || len(b) > 0 {
		switch {
		case len(b) == 0 || len(a) > 0 && a[0] < b[0]:
			f(a[0], true, false)
			a = a[1:]
		case len(a) == 0 || b[0] < a[0]:
			f(b[0], false, true)
			b = b[1:]
		default:
			f(a[0], true, true)
			a, b = a[1:], b[1:]
		}
	}
}

// Since returns how many entries s has that old does not have, and how many old has that s
// does not have. The sets must be comparable.
func (s *Set) Since(old *Set) (added, removed int) {
	s.walk(old, func(_ uint64, in, was bool) {
		if !was {
			added++
		} else if !in {
			removed++
		}
	})
	return added, removed
}

// Count returns how many distinct entries are given, and how many of them s contains.
func (s *Set) Count(entries ...string) (given, listed int, err error) {
	seen := map[uint64]bool{}
	probe := &Set{header: s.header} // so that hash does not change s
	for i, e := range entries {
		h, err := probe.hash(e)
		if err != nil {
			return 0, 0, &LineError{Line: i + 1, Detail: err.Error()}
		}
		if seen[h] {
			continue
		}
		if seen[h] = true; s.find(h) {
			listed++
		}
	}
	return len(seen), listed, nil
}

// Both returns the union of two comparable sets or, if common is true, their intersection.
func (s *Set) Both(o *Set, common bool) (*Set, error) {
	if !s.Comparable(o) {
		return nil, errKeys
	}
	return s.merged(o, func(a, b bool) bool { return a && b || !common }).complete()
}

// Changed returns s with the changes that lead from was to next: it has what next adds, and
// lacks what next removes. The sets must be comparable.
func (s *Set) Changed(was, next *Set) (*Set, error) {
	if !s.Comparable(was) || !s.Comparable(next) {
		return nil, errKeys
	}
	first := func(a, b bool) bool { return a && !b }
	either := func(bool, bool) bool { return true }
	return s.merged(next.merged(was, first), either).merged(was.merged(next, first), first).complete()
}

// merged returns the entries of two comparable sets that keep selects by which of them have it.
func (s *Set) merged(o *Set, keep func(inS, inO bool) bool) *Set {
	next := &Set{header: s.header, hashes: make([]uint64, 0, max(len(s.hashes), len(o.hashes)))}
	next.v4 |= o.v4
	for i := range next.v6 {
		next.v6[i] |= o.v6[i]
	}
	s.walk(o, func(h uint64, a, b bool) {
		if keep(a, b) {
			next.hashes = append(next.hashes, h)
		}
	})
	return next
}

// complete makes a set with new entries ready for use.
func (s *Set) complete() (*Set, error) {
	switch {
	case len(s.hashes) == 0:
		return nil, ErrEmpty
	case len(s.hashes) > MaxEntries:
		return nil, ErrLong
	}
	return s, s.index()
}

// Hashes returns the hashes of entries with the key of the set. For a user it also returns the
// hash of the canonical spelling. Without the key the hashes reveal nothing about the entries.
func (s *Set) Hashes(entries ...string) ([]uint64, error) {
	probe := &Set{header: s.header} // so that hash does not change s
	var out []uint64
	for i, e := range entries {
		h, err := probe.hash(e)
		if err != nil {
			return nil, &LineError{Line: i + 1, Detail: err.Error()}
		}
		out = append(out, h)
		if f, ok := s.folded(e); ok {
			out = append(out, sum(s.key, f))
		}
	}
	return out, nil
}

// Lists reports whether a gateway treats a value as listed: an address also by a prefix that
// contains it, and a user in any spelling.
func (s *Set) Lists(value string) (bool, error) {
	if s.dimension == ips {
		p, err := field.ParsePrefix(value)
		if err != nil {
			return false, err
		}
		return s.find(s.sumPrefix(p)) || p.IsSingleIP() && s.HasAddr(p.Addr()), nil
	}
	if err := checkText(value); err != nil {
		return false, err
	}
	f, other := s.folded(value)
	return s.Has(value) || other && s.Has(f), nil
}
