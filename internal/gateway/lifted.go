package gateway

import (
	"fmt"
	"reflect"
	"slices"

	"andon/correction"
	"andon/internal/gateway/settings"
)

// Corrections name models. If a new configuration offers a restricted model under another name,
// or gives its name to another model, the correction would no longer reach what callers get.
// Such a configuration is refused: an operator has to lift the correction first.

// successor is a model of one catalog that takes the place of one in the catalog before.
type successor struct{ was, is *model }

// lifted returns an error for each model on which a correction would no longer apply.
func lifted(policy *correction.Policy, before, next *catalog) (faults Faults) {
	pairs := successors(before, next)
	policy.Each(func(r *correction.Rule) bool {
		c := r.Correction
		if c.Mode == correction.Shadow {
			return true
		}
		for _, name := range c.Scope.Models {
			to, from := next.resolve(name), before.resolve(name)
			if to != nil && to.as != name && to.derivative != name && (from == nil || !from.same(to)) {
				pairs = append(pairs, successor{&model{Model: settings.Model{Name: name}, as: name}, to})
			}
		}
		return true
	})
	if len(pairs) == 0 {
		return nil
	}
	then, now, err := compileByModel(policy)
	if err != nil {
		return Faults{{Field: "models", Detail: err.Error()}}
	}
	for _, p := range pairs {
		still := restricting(now, p.is)
		for _, id := range restricting(then, p.was) {
			if slices.Contains(still, id) {
				continue
			}
			at := slices.IndexFunc(next.order, func(m *model) bool { return m.Name == p.is.Name })
			f := correction.FieldError{Field: fmt.Sprintf("models[%d]", at), Detail: fmt.Sprintf(
				"correction %s restricts %s, and would no longer apply if the model became %s. Keep the existing names and add the new name to aliases, or lift %[1]s first", id, p.was.called(), p.is.called())}
			if p.was.called() == p.is.called() && p.was.as != p.is.as {
				f.Detail = fmt.Sprintf("correction %s restricts %s as the model %s, and would no longer apply if it counted as the model %s. "+
					"Keep its same_as and base settings, or lift %[1]s first", id, p.was.Name, p.was.as, p.is.as)
			}
			if !slices.ContainsFunc(faults, func(o correction.FieldError) bool { return o.Field == f.Field && o.Detail == f.Detail }) {
				faults = append(faults, f)
			}
		}
	}
	return faults
}

// compileByModel returns two policies that stop the models which a policy's corrections restrict: one for those that
// they may restrict, and one for those that they certainly do.
func compileByModel(policy *correction.Policy) (may, sure *correction.Policy, err error) {
	var wide, narrow []correction.Correction
	policy.Each(func(r *correction.Rule) bool {
		if c := r.Correction; c.Mode != correction.Shadow && asksForModels(c) {
			wide, narrow = append(wide, ofModels(c, true)), append(narrow, ofModels(c, false))
		}
		return true
	})
	if may, err = correction.Compile(wide); err != nil {
		return nil, nil, err
	}
	sure, err = correction.Compile(narrow)
	return may, sure, err
}

// called is the name of a model for messages, with its version.
func (m *model) called() string {
	if m.Version != "" && m.Version != m.Name {
		return m.Name + " (version " + m.Version + ")"
	}
	return m.Name
}

// successors returns the models that are the same at their provider, but that corrections see
// differently.
func successors(before, next *catalog) (pairs []successor) {
	at := (*model).sourceID
	offered, olds := map[string][]*model{}, map[string][]*model{}
	for _, m := range before.placed {
		for _, v := range m.each() {
			if olds[at(v)] = append(olds[at(v)], v); before.models[m.Name] == m {
				offered[at(v)] = append(offered[at(v)], v)
			}
		}
	}
	add := func(is *model) {
		if slices.ContainsFunc(offered[at(is)], is.seenAs) {
			return // nothing changes
		}
		for _, was := range olds[at(is)] {
			if !was.seenAs(is) {
				pairs = append(pairs, successor{was, is})
			}
		}
	}
	for _, m := range next.order {
		for _, v := range m.each() {
			add(v)
		}
	}
	for _, old := range olds { // unknown_models may lead to it
		name := old[0].UpstreamModel
		if m := next.resolve(name); m != nil && next.names[name] == nil {
			add(m)
		}
	}
	return pairs
}

// sourceID identifies the model at its provider.
func (m *model) sourceID() string { return settings.SourceID(m.from.BaseURL, m.UpstreamModel) }

// each returns the model with each of its versions.
func (m *model) each() []*model {
	all := []*model{m, m.exact()}
	for _, v := range m.Versions {
		all = append(all, m.atListed(v))
	}
	return all
}

// seenAs reports whether corrections see both models alike.
func (m *model) seenAs(o *model) bool {
	return m.same(o) && m.Version == o.Version && m.madeOf == o.madeOf && m.tuned == o.tuned && reflect.DeepEqual(m.former, o.former)
}

// asksForModels reports whether it depends on the model or its version whether a correction
// applies.
func asksForModels(c *correction.Correction) bool {
	asks := len(c.Scope.Models) > 0 || len(c.Scope.Versions) > 0 || judgesModels(&c.Scope)
	for _, s := range c.Except.Alternatives() {
		asks = asks || len(s.Models) > 0 || len(s.Versions) > 0 || judgesModels(s)
	}
	return asks
}

// judgesModels reports whether a scope has an expression on models.
func judgesModels(s *correction.Scope) bool {
	return s.When != "" && (correction.WhenAsks(s.When, "models") || correction.WhenAsks(s.When, "versions"))
}

// ofModels returns a stop of the models that a correction restricts. If more than the model
// decides whether a request is restricted, the model counts as restricted if may is set.
func ofModels(c *correction.Correction, may bool) correction.Correction {
	out := correction.Correction{ID: c.ID, Kind: correction.Stop, Params: correction.Params{Level: "L3"}, Reason: c.Reason}
	out.Scope = correction.Scope{Models: c.Scope.Models, Versions: c.Scope.Versions}
	out.Scope.All = len(out.Scope.Models)+len(out.Scope.Versions) == 0
	judged := judgesModels(&c.Scope)
	out.Except = c.Except.MapAlternatives(func(s correction.Scope) (correction.Scope, bool) {
		only := correction.Scope{Models: s.Models, Versions: s.Versions}
		judged = judged || judgesModels(&s)
		return only, len(s.Models)+len(s.Versions) > 0 && (!may || reflect.DeepEqual(s, only))
	})
	if judged && !may {
		out.Scope = correction.Scope{Models: []string{"no model has this name"}}
	}
	return out
}

// restricting returns the corrections that apply to a model.
func restricting(p *correction.Policy, m *model) (ids []string) {
	var q correction.Request
	var v correction.Verdict
	m.describe(&q)
	p.Decide(&q, correction.Span{}, &v)
	for _, r := range v.Refused {
		ids = append(ids, r.Correction.ID)
	}
	return ids
}
