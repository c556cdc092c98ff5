package sessions

import (
	"cmp"
	"slices"
	"time"

	"andon/correction"
	"andon/internal/lib/timex"
	"andon/order"
)

// Bounds of the graph.
const (
	MaxKept = 200_000            // sessions and responses of all orgs
	KeptFor = 7 * 24 * time.Hour // after a session's last call

	maxParents   = 8
	maxPatterns  = 16   // sets of built-in patterns, or rules, that one session has matched
	maxResponses = 1024 // in one correction, so that they leave room for sessions
	maxClimb     = 512  // ancestors that are searched for a cycle
)

// node is a session, or a stored response.
type node struct {
	correction.Session
	heapIndex         // in its group
	group             *group
	key, model        string
	response          bool
	called            bool // a call of its own was reported; else it was only named as a parent
	first, last       time.Time
	parents, children []*node
	match             *match // nil: its client has received no dangerous tool call
}

// match sums up the tool calls of a session that matched built-in patterns and reached its client.
type match struct {
	last     time.Time
	patterns []string
	rules    []string
	app      string
}

// noteMatch adds a link that reports such a call. That of a stored response belongs to the session of its chain.
func (g *graph) noteMatch(n *node, l *order.SessionLink, at time.Time) {
	if n.response {
		above := ancestors(n)
		if i := slices.IndexFunc(above, func(a *node) bool { return !a.response }); i >= 0 {
			n = above[i]
			n.called = true
			n.key = cmp.Or(n.key, l.Key)
		}
	}
	if n.match == nil {
		n.match = &match{}
		g.matched[n.Session] = n
	}
	m := n.match
	m.last = timex.Later(m.last, at)
	m.app = l.App
	if !slices.Contains(m.patterns, l.Matched) && len(m.patterns) < maxPatterns {
		m.patterns = append(m.patterns, l.Matched)
		slices.Sort(m.patterns)
	}
	if l.Rule != "" && !slices.Contains(m.rules, l.Rule) && len(m.rules) < maxPatterns {
		m.rules = append(m.rules, l.Rule)
		slices.Sort(m.rules)
	}
}

// graph holds which session started which. It is not safe for concurrent use.
type graph struct {
	nodes   map[correction.Session]*node
	matched map[correction.Session]*node // those that have a match
	byID    map[string][]*node
	groups  map[groupKey]*group
	largest indexedHeap[*group]
	most    int
}

func newGraph(most int) *graph {
	return &graph{
		nodes:   map[correction.Session]*node{},
		matched: map[correction.Session]*node{},
		byID:    map[string][]*node{},
		groups:  map[groupKey]*group{},
		most:    most,
	}
}

// touch returns the node of a session that was seen at a time, and creates it if needed.
func (g *graph) touch(org, id string, response bool, at time.Time) *node {
	s := correction.Session{Org: org, ID: id}
	n := g.nodes[s]
	if n == nil {
		n = &node{Session: s, first: at}
		g.nodes[s] = n
		g.byID[id] = append(g.byID[id], n)
	}
	n.last = timex.Later(n.last, at)
	n.response = n.response || response
	g.placeNode(n)
	return n
}

// add takes a link that was seen at a time, and reports whether its parent is new to the session.
// It refuses to make a session the child of its own descendant, which would let a stop of the
// descendant reach upwards.
func (g *graph) add(l *order.SessionLink, at time.Time) (linked bool) {
	g.makeRoom()
	n := g.touch(l.Org, l.ID, l.Response, at)
	n.key = l.Key
	n.model = l.Model
	n.called = true
	if l.Matched != "" {
		g.noteMatch(n, l, at)
	}
	if l.Parent == "" || l.Parent == l.ID {
		return false
	}
	p := g.touch(l.Org, l.Parent, false, at)
	if slices.Contains(n.parents, p) || len(n.parents) >= maxParents || !l.Response && len(n.children) > 0 && slices.Contains(ancestors(p), n) {
		return false
	}
	n.parents, p.children = append(n.parents, p), append(p.children, n)
	return true
}

// ancestors returns the nearest ancestors of a node.
func ancestors(n *node) []*node {
	all, seen := []*node{n}, map[*node]bool{n: true}
	for i := 0; i < len(all) && len(all) < maxClimb; i++ {
		for _, p := range all[i].parents {
			if !seen[p] {
				seen[p], all = true, append(all, p)
			}
		}
	}
	return all[1:]
}

func newer(a, b *node) int { return cmp.Or(b.last.Compare(a.last), compareNames(a, b)) }

func compareNames(a, b *node) int { return cmp.Or(cmp.Compare(a.ID, b.ID), cmp.Compare(a.Org, b.Org)) }

// named returns the sessions that a scope names, in the orgs that it reaches.
func (g *graph) named(s *correction.Scope) (out []*node) {
	for _, id := range s.Sessions {
		for _, n := range g.byID[id] {
			if s.Orgs == nil || s.Unknown == "include" || slices.Contains(s.Orgs, n.Org) {
				out = append(out, n)
			}
		}
	}
	return out
}

// descendants returns the nodes below the given ones, the nearest first.
func descendants(from []*node) []*node {
	all, seen := slices.Clone(from), map[*node]bool{}
	for _, n := range from {
		seen[n] = true
	}
	for i := 0; i < len(all); i++ {
		for _, child := range all[i].children {
			if !seen[child] {
				seen[child], all = true, append(all, child)
			}
		}
	}
	return all[len(from):]
}

// unreached returns the descendants of a correction's sessions that it does not reach yet, as far
// as it has room for them: sessions before responses, and of each the newest. more reports whether
// some are left out.
func (g *graph) unreached(c *correction.Correction) (add []correction.Session, more bool) {
	from, responses := g.named(&c.Scope), 0
	for _, s := range c.Reached {
		if n := g.nodes[s]; n != nil {
			if from = append(from, n); n.response {
				responses++
			}
		}
	}
	found := descendants(from)
	slices.SortFunc(found, newer)
	for _, response := range []bool{false, true} {
		for _, n := range found {
			switch {
			case n.response != response:
			case len(c.Reached)+len(add) >= correction.MaxReached, response && responses >= maxResponses:
				more = true
			default:
				if add = append(add, n.Session); response {
					responses++
				}
			}
		}
	}
	return add, more
}
