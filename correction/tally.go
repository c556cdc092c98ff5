package correction

import (
	"net/netip"

	"andon/internal/lib/field"
)

// tally counts the rules under each value. It only knows the values of rules that can be
// indexed in several ways. A million rules that block one user each offer no choice, so their
// values are only counted if another rule has them, too.
type tally struct {
	texts  [numDims]map[string]uint32 // index in counts
	ips    map[netip.Prefix]uint32
	counts []int32
	hint   int // initial size of a map

	// places holds the indexes of those rules' values in the order in which they were added, so
	// that choose does not look them up again.
	places []uint32
}

func newTally(rules []Rule) (*tally, error) {
	t := &tally{hint: min(len(rules)/8, 128)}
	var room [numDims]literal
	choices := 0
	for i := range rules {
		ls := literals(rules[i].Correction, room[:0])
		if len(ls) < 2 {
			continue
		}
		choices++
		for _, l := range ls {
			if err := t.add(l); err != nil {
				return nil, err
			}
		}
	}
	if choices == 0 || choices == len(rules) {
		return t, nil
	}
	for i := range rules {
		if ls := literals(rules[i].Correction, room[:0]); len(ls) == 1 {
			if err := t.count(ls[0]); err != nil {
				return nil, err
			}
		}
	}
	return t, nil
}

// add counts the values of one dimension of a rule that can be indexed in several ways.
func (t *tally) add(l literal) error {
	if l.dim == dimIP {
		if t.ips == nil {
			t.ips = make(map[netip.Prefix]uint32, t.hint)
		}
		for _, v := range l.values {
			p, err := field.ParsePrefix(v)
			if err != nil {
				return err
			}
			n, ok := t.ips[p]
			if !ok {
				n = t.place()
				t.ips[p] = n
			}
			t.counts[n]++
			t.places = append(t.places, n)
		}
		return nil
	}
	m := t.texts[l.dim]
	if m == nil {
		m = make(map[string]uint32, t.hint)
		t.texts[l.dim] = m
	}
	for _, v := range l.values {
		v = lookupForm(l.dim, v)
		n, ok := m[v]
		if !ok {
			n = t.place()
			m[v] = n
		}
		t.counts[n]++
		t.places = append(t.places, n)
	}
	return nil
}

// place adds a counter for one more value.
func (t *tally) place() uint32 {
	t.counts = append(t.counts, 0)
	return uint32(len(t.counts) - 1)
}

// count counts the values of a rule that can be indexed in only one way.
func (t *tally) count(l literal) error {
	if l.dim == dimIP {
		if len(t.ips) == 0 {
			return nil
		}
		for _, v := range l.values {
			p, err := field.ParsePrefix(v)
			if err != nil {
				return err
			}
			if n, ok := t.ips[p]; ok {
				t.counts[n]++
			}
		}
		return nil
	}
	m := t.texts[l.dim]
	if len(m) == 0 {
		return nil
	}
	for _, v := range l.values {
		if n, ok := m[lookupForm(l.dim, v)]; ok {
			t.counts[n]++
		}
	}
	return nil
}

// choose returns the dimension by which to index a rule: the one whose fullest value has the
// fewest rules, and of equal ones the first dim. The result has dim numDims if there is none.
// It must be called once for each rule, in their order.
func (t *tally) choose(ls []literal) literal {
	switch len(ls) {
	case 0:
		return literal{dim: numDims}
	case 1:
		return ls[0]
	}
	var best literal
	var bestFull int32
	for i, l := range ls {
		var full int32
		for _, n := range t.places[:len(l.values)] {
			full = max(full, t.counts[n])
		}
		t.places = t.places[len(l.values):]
		if i == 0 || full < bestFull || full == bestFull && l.dim < best.dim {
			best, bestFull = l, full
		}
	}
	return best
}

// lookupForm returns a value in the form in which it is indexed.
func lookupForm(d dim, v string) string {
	switch d {
	case dimCountry:
		return country(v)
	case dimUseCase, dimNode:
		return FoldUse(v)
	}
	return v
}
