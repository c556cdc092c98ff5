package preview

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
	"andon/internal/lib/words"
)

// Spared returns a correction that reaches only those callers of another one that an exception
// spares.
func Spared(n *fleet.ModelNames, cor *correction.Correction, except *correction.Scope) *correction.Correction {
	part := *cor
	part.Scope = *reachOf(cor)
	if AllowsOnly(cor) {
		part.Params = correction.Params{Mode: "block"}
	}
	scope := &part.Scope
	scope.All = false
	for i := range Sparable {
		p := &Sparable[i]
		own, spared := p.Values(scope), *p.Values(except)
		if len(spared) == 0 {
			continue
		}
		if both := slices.DeleteFunc(slices.Clone(spared), func(v string) bool { return !slices.Contains(*own, v) }); len(both) > 0 && !p.paired() {
			spared = both
		}
		*own = spared
	}
	if len(except.Lists) > 0 {
		scope.Lists = except.Lists
	}
	switch {
	case except.When == "":
	case scope.When == "":
		scope.When = except.When
	default:
		scope.When = "(" + scope.When + ") && (" + except.When + ")"
	}
	part.Except = nil
	callers := CallersReached(n, &part)
	part.Except = cor.Except.MapAlternatives(func(s correction.Scope) (correction.Scope, bool) { return s, !callers.beyond(&s) })
	return &part
}

// CheckExcept checks an exception that is to be added to a correction, and returns it with the
// names by which gateways know models. One that spares nobody or everybody is an error.
func (c *Service) CheckExcept(cor *correction.Correction, except correction.Scope) (*correction.Scope, error) {
	probe := correction.Correction{Kind: correction.Access, Params: correction.Params{Mode: "block"}, Scope: correction.Scope{All: true}, Except: &except, Reason: "exception"}
	probe, err := c.Check(probe, c.SpanStart())
	if err != nil {
		return nil, err
	}
	for at, s := range probe.Except.Alternatives() {
		if one := alone(s); SparesAll(cor, &one) {
			p := api.BadField("except"+at, cor.ID+" reaches nobody else, so this would end it")
			p.Hint = "andon lift " + cor.ID
			return nil, p
		}
	}
	next := *cor
	next.Except = probe.Except
	for _, w := range ExceptWarnings(c.fleet.ModelNames(), &next) {
		if w.Code == "spares_nobody" {
			detail, _, _ := strings.Cut(w.Detail, "; to except ") // that hint is about a flag of new corrections
			return nil, api.BadField(w.Field, detail)
		}
	}
	return probe.Except, nil
}

// ExceptedWarnings returns what may be a mistake in an exception that was added to a correction.
// The caller must not hold mu.
func (c *Service) ExceptedWarnings(cor *correction.Correction, except *correction.Scope) (out []api.Warning) {
	next := *cor
	next.Except = except
	for _, w := range c.Warnings(&next) {
		if strings.HasPrefix(w.Field, "except") && w.Code != "spares_nobody" { // the view of the correction has those
			out = append(out, w)
		}
	}
	return append(out, c.refusedStill(&next, cor.ID)...)
}

// AddExcept returns the exceptions of a correction with another one, and whether that spares more.
// Values of one dimension, of which each call has exactly one, are joined: gateways of every
// release can read that.
func AddExcept(old, more *correction.Scope) (next *correction.Scope, added bool) {
	var all []correction.Scope
	for _, s := range old.Alternatives() {
		all = append(all, alone(s))
	}
	for _, s := range more.Alternatives() {
		one := alone(s)
		p := onlyBy(&one)
		at := slices.IndexFunc(all, func(o correction.Scope) bool { return p != nil && p.Single && onlyBy(&o) == p })
		if at < 0 {
			if !slices.ContainsFunc(all, func(o correction.Scope) bool { return reflect.DeepEqual(o, one) }) {
				all, added = append(all, one), true
			}
			continue
		}
		have := p.Values(&all[at])
		fresh := slices.DeleteFunc(slices.Clone(*p.Values(&one)), func(v string) bool { return slices.Contains(*have, v) })
		if len(fresh) > 0 {
			*have, added = slices.Concat(*have, fresh), true
		}
	}
	first := all[0]
	first.Or = all[1:]
	if len(all) == 1 {
		first.Or = nil
	}
	return &first, added
}

// alone returns an alternative of an exception without the others.
func alone(s *correction.Scope) correction.Scope {
	one := *s
	one.Or = nil
	return one
}

// onlyBy returns the only dimension in which a scope has a condition; nil if it has others.
func onlyBy(s *correction.Scope) (only *Sparing) {
	if s.When != "" || len(s.Lists) > 0 {
		return nil
	}
	for i := range Sparable {
		if len(*Sparable[i].Values(s)) == 0 {
			continue
		}
		if only != nil {
			return nil
		}
		only = &Sparable[i]
	}
	return only
}

// mostStill is how many corrections are named that go on to refuse a spared caller.
const mostStill = 5

// refusedStill warns about callers whom a correction spares and others refuse. id is its own id if
// it exists. The caller must not hold mu.
func (c *Service) refusedStill(cor *correction.Correction, id string) (out []api.Warning) {
	if cor.Except == nil || cor.Mode == correction.Shadow {
		return nil
	}
	names, now := c.fleet.ModelNames(), c.EarliestNow()
	c.RLock()
	defer c.RUnlock()
	for at, s := range cor.Except.Alternatives() {
		one := alone(s)
		spared := Spared(names, cor, &one)
		callers := CallersReached(names, spared) // to pass over most corrections quickly
		parts := map[string]*Callers{}
		for _, r := range c.State.List {
			if r.ID == id || r.With == id && id != "" || r.StateAt(now) != "active" || callers.RefusedBy(&r.Correction) == Nobody || !refusesWhere(names, r, spared, parts) {
				continue
			}
			does := "refuses"
			if callers.Fallbacks(&r.Correction, nil) != nil {
				does = "refuses, or sends to a fallback,"
			}
			out = append(out, api.Warning{Code: "still_refused", Field: "except" + at, Detail: fmt.Sprintf("%s still %s %s: %s", r.ID, does, one.Spared(), state.CorrectionFully(&r.Correction)) + spareToo(r, &one)})
			if len(out) == mostStill {
				return out
			}
		}
	}
	return out
}

// refusesWhere reports whether a correction refuses all callers that another one reaches, at least
// for the models and surfaces that it names.
// parts keeps the callers of cor by models and surfaces, which most corrections have in common.
func refusesWhere(n *fleet.ModelNames, r *state.Record, cor *correction.Correction, parts map[string]*Callers) bool {
	models, surfaces := cor.Scope.Models, cor.Scope.Surfaces
	if len(models) == 0 {
		models = r.Scope.Models
	}
	if len(surfaces) == 0 {
		surfaces = r.Scope.Surfaces
	}
	key := strings.Join(models, "\n") + "\x00" + strings.Join(surfaces, "\n")
	if parts[key] == nil {
		part := *cor
		part.Scope.Models, part.Scope.Surfaces = models, surfaces
		parts[key] = CallersReached(n, &part)
	}
	return parts[key].RefusedBy(&r.Correction) == All
}

// spareToo returns the command that spares callers in another correction, too; "" if there is none.
func spareToo(r *state.Record, s *correction.Scope) string {
	if r.Level() >= 4 || s.When != "" || len(s.Lists) > 0 {
		return ""
	}
	args := []string{"except", r.ID}
	for i := range Sparable {
		p := &Sparable[i]
		for _, v := range *p.Values(s) {
			if strings.ContainsAny(v, `," `) { // these separate values
				return ""
			}
			args = append(args, p.flag+"="+v)
		}
	}
	return "; to spare them there, too: " + words.Command(args...)
}
