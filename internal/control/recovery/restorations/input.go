package restorations

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"

	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/execution/correct"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/domain/recovery"
	"andon/internal/domain/recovery/watch"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/order"
	"andon/recovery/stage"
)

// look evaluates the gates of a restoration that has not ended. The caller holds the core's lock.
func (c *Service) look(s *state.State, r *recovery.Record) (*watch.Input, *watch.Finding) {
	in := c.input(s, r)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.watches[r.ID] == nil {
		c.watches[r.ID] = watch.New()
	}
	return in, c.watches[r.ID].Look(r, in)
}

// ReadStages takes in what gateways have reported, so that the final counts of one that leaves are not lost. The caller
// holds the core's lock.
func (c *Service) ReadStages(s *state.State) {
	for _, r := range s.Restorations.Live() {
		c.look(s, r)
	}
}

// input collects what the control plane knows now. The caller holds the core's lock.
func (c *Service) input(s *state.State, r *recovery.Record) *watch.Input {
	models := modelsOf(s, r.Corrections)
	in := &watch.Input{Now: c.Cfg.Now(), Facts: c.facts(s, r), Newer: newer(s, r, models), Versions: c.versions(s, r, models)}
	for _, p := range c.registry.Ordered() {
		g := watch.Gateway{Name: p.Gateway, Boot: p.Boot(), Seen: p.Seen, Stages: p.Stages}
		switch p.State(in.Now, s.Revision) {
		case registry.PointStale:
			g.Trouble = "is disconnected (if it is permanently gone: andon gateways delete " + p.Gateway + ")"
		case registry.PointRefused:
			g.Trouble = "does not accept the current policy (" + cmp.Or(p.Trouble(in.Now), "for details: andon gateways") + ")"
		}
		in.Gateways = append(in.Gateways, g)
	}
	for _, other := range s.Restorations.Live() {
		if other.ID != r.ID && other.Open && overlap(models, modelsOf(s, other.Corrections)) {
			in.Other = other.ID
		}
	}
	in.Faulty = c.describeFaultyResponse(s, r)
	in.Moved = c.describeMove(s, r)
	in.Unmet = c.findHolds(s, r)
	in.CannotMatch = !correct.CanMatch(s, r, &r.Stages)
	in.Guardrails = c.listGuardrails(s, r)
	in.Sev1 = slices.ContainsFunc(append(s.IncidentsWith(r.Corrections...), r.Incident), func(id string) bool { return core.SeverityOfIncident(s, id) == 1 })
	return in
}

// listGuardrails returns the gateways at which a restoration's requests can pass through only a LiteLLM guardrail.
// The caller holds the core's lock.
func (c *Service) listGuardrails(s *state.State, r *recovery.Record) (names []string) {
	isGuardrail := func(e order.Endpoint) bool { return e.Type == order.EndpointGuardrail && !e.Precheck }
	for _, p := range c.registry.Ordered() {
		if !slices.ContainsFunc(p.Endpoints, isGuardrail) {
			continue
		}
		gateway := c.fleet.Abilities(s, p)
		if slices.ContainsFunc(r.Corrections, func(id string) bool { return gateway.ServesModel(&s.Correction(id).Correction) }) {
			names = append(names, p.Gateway)
		}
	}
	return names
}

// warnOfHooks says that checks do not count, if a restoration's callers can reach a gateway through only its hooks. The
// caller holds the core's lock.
func (c *Service) warnOfHooks(s *state.State, r *recovery.Record) []string {
	var names []string
	hasProxy := false
	for _, p := range c.registry.Ordered() {
		gateway := c.fleet.Abilities(s, p)
		hasProxy = hasProxy || gateway.HasProxy()
		if slices.ContainsFunc(r.Corrections, func(id string) bool { return len(gateway.ListHooks(&s.Correction(id).Correction)) > 0 }) {
			names = append(names, p.Gateway)
		}
	}
	if names == nil {
		return nil
	}
	text := "Agents that use the hooks of " + words.Few(names, shownNames) + " regain access with each stage, but their checks count toward no gate and no cap."
	if !hasProxy {
		text += " No gateway has a proxy, so a gate that needs requests cannot pass. Watch the agents yourself, and advance each stage."
	}
	return []string{text}
}

// reads returns the variables that matter now: those of the widest open stage, and of the next one if it is due.
func reads(r *recovery.Record) (names []string) {
	if x := r.Stage(); x != nil {
		names = x.Reads()
	}
	if !r.Open {
		names = append(names, r.Stages.Steps[r.Proven].Reads()...)
	}
	return names
}

// facts returns the variables that are not about calls.
func (c *Service) facts(s *state.State, r *recovery.Record) stage.Facts {
	facts, names := stage.Facts{}, reads(r)
	ids := slicesx.Map(inForce(s, r, c.EarliestNow()), func(k *state.Record) string { return k.ID })
	if slices.Contains(names, stage.Probes) {
		facts[stage.Probes] = truth(c.fleet.Probes().Fit(s, ids...))
	}
	of := r.Incident
	if in := s.Book().Root(of); in != nil {
		of = in.ID // it may have been merged into another
	}
	for _, name := range stage.Keys(stage.Eval, names) {
		if c.Eval != nil {
			facts[stage.Key(stage.Eval, name)] = truth(c.Eval(s, of, name, ids))
		}
	}
	for _, kind := range stage.Keys(stage.Signals, names) {
		facts[stage.Key(stage.Signals, kind)] = c.signalFact(s, r, kind)
	}
	return facts
}

func truth(holds, why string) stage.Fact {
	switch stage.Truth(holds) {
	case stage.Yes:
		return stage.Fact{Value: true}
	case stage.No:
		return stage.Fact{Value: false, Why: why}
	}
	return stage.Fact{Why: why}
}

// modelsOf returns the models of some corrections, sorted; nil if one of them is for all.
func modelsOf(s *state.State, ids []string) (models []string) {
	for _, id := range ids {
		own := s.Correction(id).Scope.Models
		if len(own) == 0 {
			return nil
		}
		models = append(models, own...)
	}
	return slicesx.SortUnique(models)
}

// overlap reports whether two lists of a scope have a value in common. An empty one has all.
func overlap(a, b []string) bool {
	return len(a) == 0 || len(b) == 0 || slices.ContainsFunc(a, func(v string) bool { return slices.Contains(b, v) })
}

// newer returns a correction that was applied after the count began, and may restrict callers of the stage.
func newer(s *state.State, r *recovery.Record, models []string) string {
	if !r.Open {
		return ""
	}
	for k := range s.CorrectionsBackward() {
		if k.History[0].Entry < r.Count.Entry {
			break
		}
		if restrictsToo(s, r, models, k) && shareCallers(&k.Scope, new(r.Stage().Scope())) {
			return k.ID
		}
	}
	return ""
}

// restrictsToo reports whether a correction may restrict callers and models of a restoration's corrections.
func restrictsToo(s *state.State, r *recovery.Record, models []string, k *state.Record) bool {
	reserved := len(k.Scope.Orgs) == 1 && order.ReservedOrg(k.Scope.Orgs[0])
	return k.Mode != correction.Shadow && !reserved && overlap(k.Scope.Models, models) &&
		slices.ContainsFunc(r.Corrections, func(id string) bool { return shareCallers(&k.Scope, &s.Correction(id).Scope) })
}

// shareCallers reports whether two scopes may reach the same caller.
func shareCallers(a, b *correction.Scope) bool {
	return overlap(a.Orgs, b.Orgs) && overlap(a.Keys, b.Keys) && overlap(a.Surfaces, b.Surfaces) && overlap(a.Tiers, b.Tiers)
}

// versions says which versions of some models the callers of a stage get: those that gateways serve, and those
// of other corrections that pin one.
func (c *Service) versions(s *state.State, r *recovery.Record, models []string) string {
	served := map[string]bool{}
	for _, p := range c.registry.Ordered() {
		for _, m := range p.Names() {
			if m.Current != "" && overlap(models, []string{m.Name, m.Base, m.SameAs}) {
				served[m.Current] = true
			}
		}
	}
	all := slices.Collect(maps.Keys(served))
	for _, k := range c.Unended(s) {
		if k.Params.Pin != "" && k.Mode != correction.Shadow && overlap(k.Scope.Models, models) && !slices.Contains(r.Corrections, k.ID) {
			all = append(all, k.Params.Pin+" by "+k.ID)
		}
	}
	slices.Sort(all)
	text := strings.Join(all, ", ")
	if len(text) > 400 {
		return fmt.Sprintf("%d versions (digest %.6x)", len(all), sha256.Sum256([]byte(text)))
	}
	return text
}
