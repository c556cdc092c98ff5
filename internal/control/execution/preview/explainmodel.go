package preview

import (
	"maps"
	"reflect"
	"slices"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/platform/fleet"
)

// askedModel is a model at the version that a name stands for.
type askedModel struct {
	name   string
	model  api.Model
	others bool // its other versions are explained, too
}

// askedModels returns the models with the given names; all if there are none.
func askedModels(names *fleet.ModelNames, given []string) (out []askedModel, err error) {
	if len(given) == 0 {
		given = slices.Sorted(maps.Keys(names.Models))
	}
	for _, name := range given {
		found, ok, err := names.Find(name)
		if err != nil {
			return nil, err
		}
		if !ok {
			return nil, names.Unknown("model", name)
		}
		m := askedModel{name: found.Model, model: names.Models[found.Model], others: found.Version == ""}
		if !m.others {
			m.name, m.model.Version = name, found.Version
		}
		out = append(out, m)
	}
	return out, nil
}

// policies decide about one caller.
type policies struct {
	sure  *correction.Policy  // corrections of which is known whether they reach the caller
	reach *correction.Policy  // those among them that do more than refuse, as blocks: they refuse what they reach
	open  *correction.Policy  // the others, as blocks, without what is not known
	asks  map[string][]string // what each of the others depends on
}

func compileFor(w *explained, force []correction.Correction, dimensions map[string]string, lists correction.Lists) (*policies, error) {
	p := &policies{asks: map[string][]string{}}
	var sure, reach, open []correction.Correction
	for _, cor := range force {
		decides, missing := w.unknown(&cor, dimensions)
		if len(decides) == 0 {
			if sure = append(sure, cor); changesRequests(&cor) {
				reach = append(reach, w.asBlock(&cor, cor.Scope, cor.Except))
			}
		} else if known, ok := w.knownOfAllowOnly(cor, dimensions); ok {
			sure = append(sure, known)
		}
		if missing = append(missing, decides...); len(missing) > 0 {
			p.asks[cor.ID] = slices.Compact(slices.Sorted(slices.Values(missing)))
			open = append(open, w.atWidest(&cor, dimensions))
		}
	}
	for to, list := range map[**correction.Policy][]correction.Correction{&p.sure: sure, &p.reach: reach, &p.open: open} {
		var err error
		if *to, err = correction.CompileWith(list, lists); err != nil {
			return nil, err
		}
	}
	return p, nil
}

// changesRequests reports whether a correction limits, changes or refuses requests by what they contain.
func changesRequests(cor *correction.Correction) bool {
	return cor.Kind == correction.Capability && cor.Params.Pin == "" || cor.Kind == correction.Rate || cor.Kind == correction.Stop && cor.Level() == 0 ||
		cor.Kind == correction.Use && cor.Params.Basis == "inferred"
}

// withoutCallers returns a scope without its conditions on callers.
func withoutCallers(s correction.Scope) correction.Scope {
	for _, l := range CallersOf(&s) {
		*l = nil
	}
	return s
}

// knownOfAllowOnly returns an allow-only correction with the conditions on callers whose values are
// known: one that is not met refuses, whatever the others are. ok is false if there are none, or if it
// is not known whether the correction applies to the request at all.
func (w *explained) knownOfAllowOnly(cor correction.Correction, dimensions map[string]string) (known correction.Correction, ok bool) {
	where := cor
	where.Scope = withoutCallers(cor.Scope)
	if decides, _ := w.unknown(&where, dimensions); !AllowsOnly(&cor) || len(decides) > 0 {
		return cor, false
	}
	cor.Scope = w.without(cor.Scope, dimensions)
	return cor, slices.ContainsFunc(CallersOf(&cor.Scope), func(l *[]string) bool { return len(*l) > 0 })
}

// atWidest returns a block of the requests that a correction reaches if all that is not known fits.
func (w *explained) atWidest(cor *correction.Correction, dimensions map[string]string) correction.Correction {
	rest := w.without(cor.Scope, dimensions)
	if AllowsOnly(cor) || w.mayBeLinked(cor) {
		rest = withoutCallers(rest)
	}
	sparing := cor.Except.MapAlternatives(func(s correction.Scope) (correction.Scope, bool) { return s, len(w.asked(&s, dimensions)) == 0 })
	block := w.asBlock(cor, rest, sparing)
	block.Share = 0
	return block
}

// asBlock returns a correction that refuses whom another one reaches.
func (w *explained) asBlock(cor *correction.Correction, scope correction.Scope, except *correction.Scope) correction.Correction {
	scope = madeValid(scope)
	block := correction.Correction{ID: cor.ID, Kind: correction.Access, Params: correction.Params{Mode: "block"}, Scope: scope, Except: except, Share: cor.Share, Reason: cor.Reason}
	if scope.Sessions != nil {
		block.Reached = cor.Reached
	}
	for _, cl := range cor.Returned {
		if len(w.stageAsks(&cl)) == 0 {
			block.Returned = append(block.Returned, cl)
		}
	}
	return block
}

// explainAll decides about the caller's requests to a model, and about those in known sessions and to
// its other versions where that differs.
func (p *policies) explainAll(models map[string]api.Model, asked *askedModel, caller correction.Request, now time.Time) []api.ExplainedModel {
	both := func(m api.Model) []api.ExplainedModel {
		caller.Continues = false
		first := p.explain(models, m, &caller, now)
		caller.Continues = true
		known := p.explain(models, m, &caller, now)
		if reflect.DeepEqual(first, known) {
			return []api.ExplainedModel{first}
		}
		known.KnownSessions = true
		return []api.ExplainedModel{first, known}
	}
	named := func(name string, entries []api.ExplainedModel) []api.ExplainedModel {
		entries = slices.Clone(entries)
		for i := range entries {
			entries[i].Model = name
		}
		return entries
	}
	own := both(asked.model)
	out := named(asked.name, own)
	if !asked.others {
		return out
	}
	for _, version := range slices.Compact(slices.Sorted(maps.Values(asked.model.Versions))) {
		m := asked.model
		m.Version = version
		if other := both(m); !reflect.DeepEqual(own, other) {
			out = append(out, named(version, other)...)
		}
	}
	return out
}

// explain decides about the caller's requests to a model. It leaves the model's name to its caller.
func (p *policies) explain(models map[string]api.Model, m api.Model, caller *correction.Request, now time.Time) api.ExplainedModel {
	r := routeOf(p.sure, models, m, caller, now)
	out := api.ExplainedModel{Outcome: "served", Refuse: slices.Concat(r.refused, r.later)}
	if len(out.Refuse) > 0 {
		if out.Outcome, out.By = "refused", r.by; r.by != "" {
			out.Outcome = "fallback"
		}
	}
	others := func(ids []string) []string {
		return slices.DeleteFunc(ids, func(id string) bool { return slices.Contains(out.Refuse, id) || slices.Contains(out.Change, id) })
	}
	out.Change = others(append(refusing(p.reach, r.calls, now), r.pins...))
	var sure correction.Verdict
	p.sure.Decide(&r.calls[len(r.calls)-1], correction.At(now), &sure)
	for _, limit := range sure.Limits {
		if limit.IsCap() && !slices.Contains(out.Change, limit.Correction.ID) {
			out.Change = append(out.Change, limit.Correction.ID)
		}
	}
	if len(out.Change) > 0 && out.Outcome == "served" {
		out.Outcome = "restricted"
	}
	out.Depends = others(refusing(p.open, r.calls, now))
	return out
}

// depending returns on what the decisions about models depend.
func (p *policies) depending(models []api.ExplainedModel) []api.Depending {
	out := []api.Depending{}
	for _, m := range models {
		for _, id := range m.Depends {
			at := slices.IndexFunc(out, func(d api.Depending) bool { return d.ID == id })
			if at < 0 {
				at, out = len(out), append(out, api.Depending{ID: id, On: p.asks[id]})
			}
			if !slices.Contains(out[at].Models, m.Model) {
				out[at].Models = append(out[at].Models, m.Model)
			}
		}
	}
	return out
}

// refusing returns the corrections of a policy that refuse one of the calls.
func refusing(p *correction.Policy, calls []correction.Request, now time.Time) (ids []string) {
	var v correction.Verdict
	for i := range calls {
		p.Decide(&calls[i], correction.At(now), &v)
		for _, r := range v.Refused {
			if !slices.Contains(ids, r.Correction.ID) {
				ids = append(ids, r.Correction.ID)
			}
		}
	}
	return ids
}
