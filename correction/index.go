package correction

import (
	"slices"

	"andon/internal/lib/field"
)

// index finds the rules that may reach a request. Each rule is indexed under all values of one
// of its dimensions, the most selective one, or is in always.
type index struct {
	always   []uint32
	dims     uint16 // a bit for each dimension that has texts
	texts    [numDims]textTable
	nodes    []ipNode
	ip4, ip6 *prefixes // their nodes; nil if there are none
	lists    [][]uint32
}

// posting stands for the rules under one value: the number of one rule or, with the high bit
// set, of a list of rules. So a million values with one rule each need no lists.
type posting uint32

const isList posting = 1 << 31

// ipNode is one listed prefix. A lookup finds the longest prefix that covers an address; up
// leads to the others, at most 128.
type ipNode struct {
	posting posting
	up      int32 // the next shorter listed prefix that covers this one; -1 if none
}

// add adds a rule to a posting. Rules must come in ascending order.
func (ix *index) add(p posting, present bool, rule uint32) posting {
	switch {
	case !present:
		return posting(rule)
	case p&isList != 0:
		l := &ix.lists[p&^isList]
		if (*l)[len(*l)-1] != rule {
			*l = append(*l, rule)
		}
		return p
	case p == posting(rule):
		return p // the same value twice in one rule
	}
	ix.lists = append(ix.lists, []uint32{uint32(p), rule})
	return isList | posting(len(ix.lists)-1)
}

func (ix *index) addText(d dim, value string, rule uint32) error {
	t, h := &ix.texts[d], hash(value)
	if place := t.find(h, value); place != 0 {
		t.set(place, ix.add(t.at(place), true, rule))
		return nil
	}
	return t.put(h, value, posting(rule))
}

// put indexes a rule under all its values of the dimension chosen for it. The table must have
// space for them. put appends the rule's prefixes to ips, for link.
func (ix *index) put(r *Rule, rule uint32, ips []listed) ([]listed, error) {
	c := r.Correction
	switch {
	case r.act == actNothing || r.act == actWaiting:
	case r.settled == numDims:
		ix.always = append(ix.always, rule)
	case r.settled == dimNode:
		if err := ix.addText(dimNode, FoldUse(c.Params.UseCase), rule); err != nil {
			return nil, err
		}
	case r.settled == dimIP:
		for _, v := range c.Scope.IPs {
			p, err := field.ParsePrefix(v)
			if err != nil {
				return nil, err
			}
			ips = append(ips, listed{p, newIPKey(p.Addr()), rule})
		}
	default:
		for _, v := range c.indexed(r.settled) {
			if err := ix.addText(r.settled, lookupForm(r.settled, v), rule); err != nil {
				return nil, err
			}
		}
	}
	if r.linkedBy() {
		for _, l := range c.Links {
			d, v := linkValue(l)
			if err := ix.addText(d, v, rule); err != nil {
				return nil, err
			}
		}
	}
	return ips, nil
}

// size returns the number of values in the index.
func (ix *index) size() int {
	n := len(ix.always) + len(ix.nodes)
	for d := range ix.texts {
		n += ix.texts[d].n
	}
	return n
}

// literal is a dimension by which a rule can be indexed, with its values.
type literal struct {
	dim    dim
	values []string
}

// literals appends all dimensions by which a rule can be indexed, at most numDims.
func literals(c *Correction, to []literal) []literal {
	to = appendListed(c, to)
	if len(c.Covers) > 0 { // Requests for covered names have other models and versions.
		to = slices.DeleteFunc(to, func(l literal) bool { return l.dim.selectsModel() })
	}
	return to
}

// appendListed appends the dimensions in which a request needs one of the scope's values.
func appendListed(c *Correction, to []literal) []literal {
	if c.Kind == Use && c.Params.Basis != inferred {
		to = append(to, literal{dimNode, []string{FoldUse(c.Params.UseCase)}})
	}
	allowOnly, unknown := c.allowOnly(), c.Scope.Unknown == include
	for i, l := range c.Scope.lists() {
		if len(*l) == 0 || allowOnly && dimensions[i].subject() || unknown && dimensions[i].unknown {
			continue // it reaches requests that are not listed, or without a value to find them by
		}
		to = append(to, literal{dimensions[i].dim, c.indexed(dimensions[i].dim)})
	}
	return to
}

func (c *Correction) allowOnly() bool { return c.Action() == ActionAllowOnly }
