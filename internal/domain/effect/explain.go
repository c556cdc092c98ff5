package effect

import (
	"cmp"
	"reflect"
	"slices"

	"andon/api"
	"andon/correction"
)

// Explainer tells what the active corrections do to a caller who is only partly known. A correction that asks
// for an unknown value is decided twice: as if the value matched, and as if the correction did not exist.
// Where that makes a difference, the explanation names what it depends on.
type Explainer struct {
	world     World                             // Has the corrections of which it is known whether they apply to the caller.
	changing  *correction.Policy                // Those of them that change or limit requests, as blocks.
	undecided *correction.Policy                // The other corrections, as blocks without their unknown conditions.
	byID      map[string]*correction.Correction // The corrections of changing.
	dependsOn map[string][]string               // For each undecided correction, the unknown dimensions.

	Failovers map[string]*api.Failover // The current failovers, by model.
}

// Explain prepares explanations for a caller. lists must tell whether the caller is on each named list.
func Explain(w *Caller, active []correction.Correction, models Catalog, lists correction.Lists, now correction.Span) (*Explainer, error) {
	e := &Explainer{world: World{Models: models, Now: now}, byID: map[string]*correction.Correction{}, dependsOn: map[string][]string{}}
	var certain, changing, undecided []correction.Correction
	for _, c := range active {
		c = *models.WidenStop(&c)
		misleading, missing := w.unknownFor(&c)
		if len(misleading) == 0 {
			if certain = append(certain, c); changesRequests(&c) {
				changing = append(changing, w.asBlock(&c, c.Scope, c.Except))
				e.byID[c.ID] = &c
			}
		} else if known, ok := w.knownPartOfAllowOnly(c); ok {
			certain = append(certain, known)
		}
		if unknown := append(missing, misleading...); len(unknown) > 0 {
			e.dependsOn[c.ID] = slices.Compact(slices.Sorted(slices.Values(unknown)))
			undecided = append(undecided, w.widestBlock(&c))
		}
	}
	var err error
	if e.world.Policy, err = correction.CompileWith(certain, lists); err != nil {
		return nil, err
	}
	if e.changing, err = correction.CompileWith(changing, lists); err != nil {
		return nil, err
	}
	e.undecided, err = correction.CompileWith(undecided, lists)
	return e, err
}

// changesRequests reports whether a correction limits, changes or refuses requests by what they contain.
func changesRequests(c *correction.Correction) bool {
	return c.Kind == correction.Capability && c.Params.Pin == "" || c.Kind == correction.Rate ||
		c.Kind == correction.Stop && c.Level() == 0 || c.Kind == correction.Use && c.Params.Basis == "inferred"
}

// knownPartOfAllowOnly returns an allow-only correction with the conditions on callers whose values are known.
// A caller who fails one of these is refused, whatever the others are. ok is false if there are no such
// conditions, or if it is not known whether the correction applies to the request at all.
func (w *Caller) knownPartOfAllowOnly(c correction.Correction) (known correction.Correction, ok bool) {
	where := c
	where.Scope = c.Scope.Without(correction.CallerDims)
	if misleading, _ := w.unknownFor(&where); !allowsOnly(&c) || len(misleading) > 0 {
		return c, false
	}
	c.Scope = w.withoutUnknown(c.Scope)
	return c, c.Scope.Has(correction.CallerDims)
}

// widestBlock returns a block of the requests that a correction applies to if every unknown value matches.
func (w *Caller) widestBlock(c *correction.Correction) correction.Correction {
	scope := w.withoutUnknown(c.Scope)
	if allowsOnly(c) || w.mayBeLinked(c) {
		scope = scope.Without(correction.CallerDims)
	}
	except := c.Except.MapAlternatives(func(s correction.Scope) (correction.Scope, bool) { return s, len(w.unknownIn(&s)) == 0 })
	block := w.asBlock(c, scope, except)
	block.Share = 0
	return block
}

// asBlock returns a block with a correction's id, share and stages, so that a policy tells whom it applies to.
func (w *Caller) asBlock(c *correction.Correction, scope correction.Scope, except *correction.Scope) correction.Correction {
	block := *blockOf(repaired(scope))
	block.ID, block.Except, block.Share = c.ID, except, c.Share
	if scope.Sessions != nil {
		block.Reached = c.Reached
	}
	for _, cl := range c.Returned {
		if len(w.unknownInStage(&cl)) == 0 {
			block.Returned = append(block.Returned, cl)
		}
	}
	return block
}

// Model explains the caller's requests to a model, without the model's name. If the model's channels treat them
// differently, there are entries for each group of channels. A group has a second entry if requests in known agent
// sessions are treated differently.
func (e *Explainer) Model(m Model, caller correction.Request) []api.ExplainedModel {
	var groups [][]api.ExplainedModel
	var channels [][]string // of each group
	for _, channel := range m.ListChannels() {
		if channel.Org != "" && caller.Org != "" && caller.Org != channel.Org {
			continue
		}
		entries := e.explainChannel(m, channel, caller)
		at := slices.IndexFunc(groups, func(other []api.ExplainedModel) bool { return reflect.DeepEqual(other, entries) })
		if at < 0 {
			at = len(groups)
			groups = append(groups, entries)
			channels = append(channels, nil)
		}
		channels[at] = append(channels[at], channel.Name)
	}
	if len(groups) == 1 {
		return groups[0]
	}
	for i, entries := range groups {
		for j := range entries {
			entries[j].Channels = channels[i]
		}
	}
	return slices.Concat(groups...)
}

func (e *Explainer) explainChannel(m Model, channel Channel, caller correction.Request) []api.ExplainedModel {
	caller = channel.hideUninspected(caller)
	caller.Continues = false
	first := e.explainRequest(m, channel, caller)
	caller.Continues = true
	known := e.explainRequest(m, channel, caller)
	if reflect.DeepEqual(first, known) {
		return []api.ExplainedModel{first}
	}
	known.KnownSessions = true
	return []api.ExplainedModel{first, known}
}

// listUnwritable returns the rules that refuse every request on a channel, because it cannot add their instruction.
func (e *Explainer) listUnwritable(channel Channel, changing []*correction.Rule) (rules []*correction.Rule) {
	for _, r := range changing {
		in := e.byID[r.Correction.ID].Params.Instruct
		if channel.NoRewrite && !channel.Hook && in != nil && in.Add != "" {
			rules = append(rules, r)
		}
	}
	return rules
}

func (e *Explainer) explainRequest(m Model, channel Channel, caller correction.Request) api.ExplainedModel {
	var refusing, changing, pins, undecided []*correction.Rule
	var v correction.Verdict
	route := NewRoute(m, channel.Constraints())
	t := Trial{Request: caller, Channel: channel}
	visit := func(step Step) {
		if refusing = append(refusing, step.Refused...); step.Pin != nil {
			pins = append(pins, step.Pin)
		}
		e.changing.Decide(&t.Request, e.world.Now, &v)
		changing = append(changing, v.Refused...)
		e.undecided.Decide(&t.Request, e.world.Now, &v)
		undecided = append(undecided, v.Refused...)
	}
	last, failover := e.world.Resolve(&route, &t, visit), ""
	for last.Kind == Serve {
		f := e.Failovers[route.Model.Name]
		if f == nil || route.Model.Version != cmp.Or(f.Version, e.world.Models.Model(f.Model).Version) || !route.FailOver(e.world.Models, f.Fallback) {
			break
		}
		pins = nil
		last, failover = e.world.Resolve(&route, &t, visit), cmp.Or(failover, f.Cause)
	}
	caps := slices.DeleteFunc(t.Verdict.Limits, func(r *correction.Rule) bool { return !r.IsCap() })
	if unwritable := e.listUnwritable(channel, changing); last.Kind == Serve && unwritable != nil {
		last.Kind = Refuse
		refusing = append(refusing, unwritable...)
	}
	isApplied := func(id string) bool { return e.byID[id] == nil || !channel.Skips(e.byID[id]) }

	out := api.ExplainedModel{Outcome: "served", Refuse: idsOf(refusing, nil), Failover: failover}
	out.Change = idsOf(slices.Concat(changing, pins, caps), out.Refuse)
	out.Depends = idsOf(undecided, slices.Concat(out.Refuse, out.Change))
	switch {
	case last.Kind != Serve:
		out.Outcome = "refused"
	case route.Fallbacks() > 0:
		out.Outcome, out.By = "fallback", route.Model.Name
	case slices.ContainsFunc(out.Change, isApplied):
		out.Outcome = "restricted"
	case len(out.Change) > 0:
		out.Unenforced = true
	}
	return out
}

// idsOf returns the ids of the rules' corrections, each once, without those that are listed already.
func idsOf(rules []*correction.Rule, listed []string) (ids []string) {
	for _, r := range rules {
		if id := r.Correction.ID; !slices.Contains(ids, id) && !slices.Contains(listed, id) {
			ids = append(ids, id)
		}
	}
	return ids
}

// Depending lists the undecided corrections of some explanations, with what each depends on.
func (e *Explainer) Depending(models []api.ExplainedModel) []api.Depending {
	out := []api.Depending{}
	for _, m := range models {
		for _, id := range m.Depends {
			at := slices.IndexFunc(out, func(d api.Depending) bool { return d.ID == id })
			if at < 0 {
				at, out = len(out), append(out, api.Depending{ID: id, On: e.dependsOn[id]})
			}
			if !slices.Contains(out[at].Models, m.Model) {
				out[at].Models = append(out[at].Models, m.Model)
			}
		}
	}
	return out
}
