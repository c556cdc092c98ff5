package probe

import (
	"iter"
	"slices"
	"strconv"
	"strings"

	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/domain/execution/probe/call"
	"andon/internal/wire/sample"
)

// Bounds of the search for callers.
const (
	budget      = 4000    // calls that are made for one plan; a long one counts several times
	mostTargets = 8       // models that are tried for one caller
	mostValues  = 4       // values of a dimension that are tried
	mostUsers   = 100_000 // made-up users that are tried for a share
)

// planner finds the calls for one correction at one gateway.
type planner struct {
	c *correction.Correction
	g *Gateway
	w *World
	matchers

	alone           *correction.Policy // c without other corrections
	targets, others []target           // in the scope's models and versions, and outside them
	namesModels     bool               // the correction depends on the model
	namesUsers      bool               // the correction depends on the end user

	budget  int
	verdict correction.Verdict
}

func newPlanner(c *correction.Correction, g *Gateway, w *World) (*planner, error) {
	alone, err := correction.CompileWith([]correction.Correction{*c}, Lists(w.Lists))
	if err != nil {
		return nil, err
	}
	p := &planner{c: c, g: g, w: w, alone: alone, budget: budget,
		namesUsers: c.Params.Per == "user" || c.Params.Metric == "distinct_users" || slices.ContainsFunc(c.Scope.Lists, func(l string) bool { return w.Lists[l] == "users" })}
	if p.matchers, err = newMatchers(c, Lists(w.Lists)); err != nil {
		return nil, err
	}
	names := func(s *correction.Scope) bool {
		return len(s.Models)+len(s.Versions) > 0 || strings.Contains(s.When, "model") || strings.Contains(s.When, "version") || strings.Contains(s.When, "derivative")
	}
	p.namesModels = names(&c.Scope)
	for _, except := range c.Except.Alternatives() {
		p.namesModels = p.namesModels || names(except)
	}
	for _, cl := range c.Returned {
		p.namesModels = p.namesModels || names(&cl.Scope)
	}
	for _, t := range targets(g, &c.Scope) {
		var q correction.Request
		t.describe(&q)
		switch {
		case p.models.Applies(&q) == effect.None:
			p.others = append(p.others, t)
		case c.IsSpendLimit() && t.of.Price.IsFree(): // It is always served.
		case c.Params.Pin == "" || !t.tuned: // a fine-tune keeps its own version
			p.targets = append(p.targets, t)
		}
	}
	return p, nil
}

// reachesSurface reports whether any caller of the gateway can be on a surface of the scope.
func (p *planner) reachesSurface() bool {
	s, surface := &p.c.Scope, p.g.Knows.Surface
	return p.g.Knows.Identity == "keys" || len(s.Surfaces) == 0 || slices.Contains(s.Surfaces, surface) || surface == "" && s.Unknown == "include"
}

// wires returns the wires on which a model in the scope is served.
func (p *planner) wires() []string {
	return slices.DeleteFunc(sample.AllWires(), func(wire string) bool { return len(on(wire, p.targets)) == 0 })
}

// on returns the first targets that are served on a wire.
func on(wire string, all []target) (some []target) {
	for _, t := range all {
		if len(some) < mostTargets && slices.Contains(sample.Wires(t.of.Wire), wire) {
			some = append(some, t)
		}
	}
	return some
}

// checks returns the checks of a trial on one wire: of a caller in scope, of that caller's call without what is
// restricted, and with neighbours also of callers outside the scope. It returns none if no caller can be made.
func (p *planner) checks(wire string, t *trial, neighbours bool) []Check {
	affected, ok := p.find(wire, p.stillRestricted(p.candidates(wire)), t.change, p.isRestricted)
	if !ok {
		return nil
	}
	want := t.want
	want.Correction, want.Shadow, want.Shared = p.c.ID, p.c.Mode == correction.Shadow, p.hidden(&affected.q) > 0
	if t.expect != nil && !t.expect(&affected, &want) {
		return nil
	}
	all := []Check{{wire, t.says, t.callsOf(&affected), want}}
	add := func(says string, m *made, calls []call.Call, arrives string) {
		all = append(all, Check{wire, says, calls, Want{Correction: p.c.ID, Neighbour: true, Shadow: want.Shadow, Filter: want.Filter, Arrives: arrives,
			Counted: p.c.Kind == correction.Rate && p.isRestricted(&m.q), Shared: p.hidden(&m.q) > 0}})
	}
	for _, spared := range t.spared {
		s := affected.subject
		spared.change(&s)
		if m, ok := p.make(wire, s); ok && p.hidden(&m.q) < refused && p.isInNoStage(&m.q) && (spared.fits == nil || spared.fits(&m)) {
			calls := []call.Call{m.call}
			if spared.calls != nil {
				calls = spared.calls(&affected, &m)
			}
			add(spared.says, &m, calls, spared.arrives)
			if p.c.Params.Clamp != nil && !want.Shadow { // it may write the same values in another form
				all[len(all)-1].Want.Keeps = map[string]float64{"output_tokens": float64(m.q.OutputTokens), "temperature": m.q.Temperature}
			}
		}
	}
	if neighbours {
		for says, near := range p.neighbours(wire, affected.subject) {
			if m, ok := p.find(wire, near, t.change, func(q *correction.Request) bool { return p.scope.Applies(q) == effect.None }); ok && p.hidden(&m.q) < refused {
				add(says, &m, t.callsOf(&m), t.want.Withheld)
			}
		}
	}
	return all
}

// candidates returns subjects that may be in the scope.
func (p *planner) candidates(wire string) iter.Seq[subject] {
	scope, values := p.unreturnedFirst(), 1
	for _, d := range dimensions {
		values = max(values, min(len(*scope.Values(d.id)), mostValues))
	}
	when := scope.When
	for _, except := range p.c.Except.Alternatives() {
		when += " " + except.When
	}
	targets := on(wire, p.targets)
	namesVersion := func(t target) bool { return t.name != t.of.Name }
	if own := slices.DeleteFunc(slices.Clone(targets), namesVersion); p.c.Params.Pin != "" && len(own) > 0 && p.isRefusedByOther(own[0]) {
		targets = own // A request for the pinned version would be served, and prove nothing about the model's callers.
	}
	return func(yield func(subject) bool) {
		for n := range values {
			for _, t := range targets {
				for s := range variants(when, newSubject(t).enter(scope, n, p.c.Action() != correction.ActionAllowOnly)) {
					if !yield(p.drawn(s, true)) {
						return
					}
				}
			}
		}
	}
}

// drawn returns the subject with a user inside or outside the correction's share, if there is one.
func (p *planner) drawn(s subject, inside bool) subject {
	if p.c.Share == 0 || p.c.Share >= 1 {
		return s
	}
	listed := p.c.Scope.Users
	if p.c.Action() == correction.ActionAllowOnly {
		listed = nil
	}
	for i := 0; i < len(listed) || len(listed) == 0 && i < mostUsers && p.budget > 0; i++ {
		user := madeUp + "-" + strconv.Itoa(i)
		if len(listed) > 0 {
			user = listed[i]
		} else if i%256 == 255 {
			p.budget--
		}
		if p.inShare(&correction.Request{Users: []string{user}}) == inside {
			s.User = user
			break
		}
	}
	return s
}

// neighbours returns, for each way to leave the scope, subjects that differ from s in only that way.
func (p *planner) neighbours(wire string, s subject) iter.Seq2[string, iter.Seq[subject]] {
	scope, allows := &p.c.Scope, p.c.Action() == correction.ActionAllowOnly
	onModels := func(s subject, targets []target) (all []subject) {
		for _, s.target = range on(wire, targets) {
			all = append(all, s)
		}
		return all
	}
	return func(yield func(string, iter.Seq[subject]) bool) {
		more := true
		offer := func(says string, near ...subject) { more = more && yield(says, slices.Values(near)) }
		if allows {
			offer("an allowlisted caller", s.enter(scope, 0, true))
		}
		for _, d := range dimensions {
			if !scope.Has(d.id) || allows && d.id&correction.CallerDims != 0 {
				continue
			}
			var near []subject
			for i := range max(len(d.others), 1) {
				other := s
				if d.others == nil {
					d.set(&other, madeUp)
				} else {
					d.set(&other, d.others[i])
				}
				near = append(near, other)
			}
			offer(d.another, near...)
		}
		if len(scope.Versions) > 0 {
			offer("another version", onModels(s, p.others)...)
		} else {
			offer("another model", onModels(s, p.others)...)
		}
		if scope.When != "" {
			offer("outside the scope's expression", slices.Collect(variants(scope.When, s))...)
		}
		if p.c.Share > 0 && p.c.Share < 1 {
			offer("outside the affected percentage", p.drawn(s, false))
		}
		excepts := 0
		for _, except := range p.c.Except.Alternatives() {
			if excepts++; excepts <= mostValues {
				spared := s.enter(except, 0, true)
				offer("an exempt caller", append(slices.Collect(variants(except.When, spared)), onModels(spared, p.targets)...)...)
			}
		}
	}
}

// How far other corrections hide what one does to a call.
const (
	changed = 1 + iota
	refused
)

// hidden returns 0 if no other correction in force acts on a request.
func (p *planner) hidden(q *correction.Request) int {
	if p.w.InForce == nil {
		return 0
	}
	v := p.decide(p.w.InForce, q)
	switch {
	case slices.ContainsFunc(v.Refused, p.isOther):
		return refused
	case slices.ContainsFunc(slices.Concat(v.Limits, v.Clamps, v.Strips, v.Guards, v.Filters, v.Pins, v.Instructions, v.Sessions), p.isOther):
		return changed
	}
	return 0
}

// isRefusedByOther reports whether another correction refuses a model to a caller whom nothing singles out.
func (p *planner) isRefusedByOther(t target) bool {
	q := correction.Request{Generates: true}
	t.describe(&q)
	return p.hidden(&q) == refused
}

func (p *planner) isOther(r *correction.Rule) bool { return r.Correction.ID != p.c.ID }

// find returns the call of a subject whose request is wanted. Of the first
// that are, it takes the one that other corrections hide least.
func (p *planner) find(wire string, subjects iter.Seq[subject], change func(*subject), wanted func(*correction.Request) bool) (best made, found bool) {
	least, fitting := 0, 0
	try := func(s subject) (m made, ok bool) {
		if change != nil {
			change(&s)
		}
		if m, ok = p.make(wire, s); !ok || !wanted(&m.q) {
			return m, false
		}
		if h := p.hidden(&m.q); !found || h < least {
			best, least, found = m, h, true
		}
		return m, true
	}
	for s := range subjects {
		m, ok := try(s)
		if ok {
			fitting++
		}
		for tries := 0; ok && least == refused && tries < mostValues; tries++ {
			if s, ok = p.spared(s, &m.q); ok {
				m, ok = try(s)
			}
		}
		if found && least == 0 || fitting == 2*mostTargets || p.budget <= 0 {
			break
		}
	}
	return best, found
}

// spared returns the subject as one whom another correction that refuses its request lets pass.
func (p *planner) spared(s subject, q *correction.Request) (subject, bool) {
	rules := p.decide(p.w.InForce, q).Refused
	i := slices.IndexFunc(rules, p.isOther)
	switch {
	case i < 0:
		return s, false
	case rules[i].Correction.Action() == correction.ActionAllowOnly:
		return s.enter(&rules[i].Correction.Scope, 0, true), true
	case rules[i].Correction.Except != nil:
		return s.enter(rules[i].Correction.Except, 0, true), true
	case rules[i].Correction.Level() == 1 && !s.Continues:
		s.Continues = true
		return s, true
	}
	return s, false
}
