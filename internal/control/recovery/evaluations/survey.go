package evaluations

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/domain/execution/probe"
	"andon/internal/domain/recovery/evaluation"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/wire/sample"
	"andon/order"
)

// The functions of this file need the core's lock.

// served returns a model as the gateways serve it. It fails unless all that serve it agree on its version.
func (c *Service) served(model string) (m order.ModelNames, err error) {
	var by *registry.Point
	gatewaysOf := map[string][]string{} // by their current version
	for _, p := range c.registry.Live() {
		i := slices.IndexFunc(p.Names(), func(n order.ModelNames) bool { return n.Name == model })
		if i < 0 {
			if slices.Contains(p.Models, model) {
				return order.ModelNames{}, errors.New("gateway " + p.Gateway + " has not reported its version of " + model)
			}
			continue
		}
		n := p.Names()[i]
		n.Current = p.FindConfiguredVersion(model)
		gatewaysOf[n.Current] = append(gatewaysOf[n.Current], p.Gateway)
		if by == nil || cmp.Or(cmp.Compare(n.Wire, m.Wire), cmp.Compare(by.Gateway, p.Gateway)) > 0 { // always the same one, and one that names the wire
			m, by = n, p
		}
	}
	if by == nil {
		return m, errors.New("no connected gateway serves " + model)
	}
	if len(gatewaysOf) > 1 {
		return order.ModelNames{}, errors.New("gateways serve different versions of " + model + " (" + describeVersions(gatewaysOf) + ")")
	}
	return m, nil
}

// describeVersions says which gateways serve each version.
func describeVersions(gatewaysOf map[string][]string) string {
	const maxNamed = 3
	var parts []string
	for _, version := range slices.Sorted(maps.Keys(gatewaysOf)) {
		gateways := slices.Sorted(slices.Values(gatewaysOf[version]))
		parts = append(parts, cmp.Or(version, "an unnamed version")+" on "+words.AndFew(gateways, maxNamed))
	}
	return strings.Join(parts, "; ")
}

// policyNow returns the corrections in force as if each reached its whole scope, so that neither a share nor
// the stage of a restoration hides one.
func (c *Service) policyNow(s *state.State) (*correction.Policy, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.policy != nil && c.revision == s.Revision {
		return c.policy, nil
	}
	var all []*correction.Correction
	for _, r := range c.Unended(s) {
		if whole := r.Correction; whole.Mode != correction.Shadow {
			whole.Share, whole.Returned = 0, nil
			all = append(all, &whole)
		}
	}
	lists := map[string]string{}
	for name, l := range s.Lists {
		lists[name] = l.Dimension
	}
	p, err := c.policy.Next(all, probe.Lists(lists))
	if err == nil {
		c.policy, c.revision = p, s.Revision
	}
	return p, err
}

// survey is what a case meets now.
type survey struct {
	setup    api.EvaluationSetup
	model    order.ModelNames
	base     order.ModelNames // of a fine-tune
	fallback order.ModelNames
	keep     map[string]bool // the fix's corrections that are active, and whether each is a filter
	policy   *correction.Policy
	now      correction.Span

	fix           string // the version to test
	isPinned      bool   // a pin gives callers the fix
	isObserved    bool   // the fix is requested by the provider's own name
	isOldObserved bool   // the same for the incident's version
	names         evaluation.Names
	origins       correction.Origins
	clamps        []string // the corrections in keep that limit the output
}

// decide decides a request of order.EvalOrg for a version of the case's model.
func (w *survey) decide(q correction.Request, version, surface string) (v correction.Verdict) {
	q.Org, q.Surface = order.EvalOrg, surface
	probe.DescribeModel(&q, []order.ModelNames{w.base}, &w.model, version)
	q.Origins = w.origins
	w.policy.Decide(&q, w.now, &v)
	return v
}

// survey finds out what a case meets if it tests a version as the fix, or its Candidate for "".
func (c *Service) survey(s *state.State, k *evaluation.Case, fix string) (w *survey, err error) {
	now := c.Cfg.Now()
	w = &survey{keep: map[string]bool{}, now: correction.At(now), origins: c.registry.ModelNamesLocked().Catalog.Origins()}
	if w.model, err = c.served(k.Model); err != nil {
		return nil, err
	}
	w.base, _ = c.served(w.model.Base) // Only its same_as matters, and other models have no base.
	if w.policy, err = c.policyNow(s); err != nil {
		return nil, err
	}
	var filters []string
	w.setup.Version = w.model.Current
	for _, id := range k.Keep {
		if r := s.Correction(id); r.Status(now).EnforcedOrSuspended() {
			w.keep[id], filters = r.Params.Filter != nil, append(filters, id)
			w.setup.Version = cmp.Or(r.Params.Pin, w.setup.Version)
			if r.Params.Clamp["output_tokens"] > 0 {
				w.clamps = append(w.clamps, id)
			}
		}
	}
	w.fix = cmp.Or(fix, k.Candidate(w.setup.Version))
	v := w.decide(correction.Request{Generates: true, Temperature: -1}, w.fix, "")
	for _, r := range v.Filters {
		filters = append(filters, r.Correction.ID)
	}
	slices.Sort(filters)
	w.setup.Filters = strings.Join(slices.Compact(filters), ", ")
	model := effect.Model{Fallback: w.model.Fallback}
	if w.setup.Fallback = cmp.Or(model.FallbackFor(v.Refused...), model.Fallback); w.setup.Fallback != "" {
		w.fallback, _ = c.served(w.setup.Fallback) // if its version is not known, each gateway's own is called
		w.setup.FallbackVersion = w.fallback.Current
	}
	w.setup.OldServed = slices.ContainsFunc(c.registry.Live(), func(p *registry.Point) bool { return c.registry.CanRequest(p, k.Model, k.IncidentVersion) })
	c.surveyVersions(s, k, w)
	return w, nil
}

// surveyVersions adds which versions are known, where the fix is served, and whether its responses have changed.
func (c *Service) surveyVersions(s *state.State, k *evaluation.Case, w *survey) {
	w.names = evaluation.Names{Model: w.model, Known: []string{w.fix, k.IncidentVersion}}
	var reports []order.ModelNames
	for _, p := range c.registry.Live() {
		reports = append(reports, slicesx.Filter(p.Names(), func(m order.ModelNames) bool { return m.Name == k.Model })...)
		w.names.Known = append(w.names.Known, p.Versions[k.Model]...)
	}
	for _, result := range s.ListVersionResults(k.Model) {
		w.names.Known = append(w.names.Known, result.Version)
	}
	for _, pin := range s.ListStayingPins(k.Model, nil) {
		if pin.Params.Pin == w.fix {
			w.isPinned = true
			w.isObserved = w.isObserved || pin.Params.Observed
		}
	}
	w.setup.Sources = evaluation.JoinSources(reports, w.fix)
	w.setup.OldSources = evaluation.JoinSources(reports, k.IncidentVersion)
	names := c.registry.ModelNamesLocked()
	w.isOldObserved = names.CanSelectSnapshot(k.Model, k.IncidentVersion)
	if names.CanSelectSnapshot(k.Model, w.fix) {
		w.isObserved = true
		w.setup.Sources = evaluation.ByOwnName
	}
	pass := k.FindPass(w.fix)
	seen := c.fleet.FindServed(k.Model, w.fix)
	if pass != nil && seen != nil && seen.At.After(pass.EndedAt) && w.names.Contradicts(pass, seen.Name) {
		w.setup.MovedTo = seen.Name
	}
}

// chooseFix returns the version that an operator's run names: the given one, or else that of a pin which will give all
// callers another version than the current one. It returns "" for the case's Candidate.
func (c *Service) chooseFix(s *state.State, k *evaluation.Case, given string) string {
	if given != "" {
		return c.nameVersion(k.Model, given)
	}
	current := s.FindCurrentVersion(k)
	target := s.ListEvalTargets(k, current, nil)[0]
	if target.Pin != "" && target.Version != k.IncidentVersion && k.Candidate(current) == current && k.FixVersion != current {
		return target.Version
	}
	return ""
}

// gatewayFor returns the gateway that runs a case: of those that can, one with the newest order.
func (c *Service) gatewayFor(s *state.State, k *evaluation.Case, w *survey, detector string) (*registry.Point, error) {
	var least uint64
	for id := range w.keep { // without these the fix would fail, and a failure stands
		least = max(least, s.Correction(id).Revision)
	}
	able := c.registry.Live()
	for _, need := range []struct {
		what string
		met  func(*registry.Point) bool
	}{
		{" serves " + words.Join(" as a version of ", w.fix, k.Model), func(p *registry.Point) bool {
			return c.registry.CanRequest(p, k.Model, w.fix) || w.isObserved && slices.Contains(p.Models, k.Model)
		}},
		{" that serves the fix also serves " + k.IncidentVersion, func(p *registry.Point) bool {
			return !w.setup.OldServed || c.registry.CanRequest(p, k.Model, k.IncidentVersion)
		}},
		{" that could run the eval has the detector " + detector, func(p *registry.Point) bool { return detector == "" || p.HasDetector(detector) }},
		{" that could run the eval enforces the corrections in fix.keep yet", func(p *registry.Point) bool { return p.Revision >= least }},
	} {
		if able = slices.DeleteFunc(able, func(p *registry.Point) bool { return !need.met(p) }); len(able) == 0 {
			return nil, errors.New("no connected gateway" + need.what)
		}
	}
	return slices.MaxFunc(able, func(a, b *registry.Point) int {
		return cmp.Or(cmp.Compare(a.Revision, b.Revision), cmp.Compare(b.Gateway, a.Gateway))
	}), nil
}

// inTheWay returns the corrections from which a case's calls need an exception: all that refuse or pin
// them, and of those that limit or change them, the incident's own and the fix's.
func (c *Service) inTheWay(s *state.State, k *evaluation.Case, w *survey, calls []sample.Request, at *registry.Point) (ids []string) {
	surface := ""
	if at.Knows != nil {
		surface = at.Knows.Surface
	}
	for _, call := range calls {
		q, _ := sample.Read(call.Path, call.Body)
		for _, version := range []string{k.IncidentVersion, w.fix} {
			v := w.decide(q, version, surface)
			for _, r := range slices.Concat(v.Refused, v.Pins) {
				ids = append(ids, r.Correction.ID)
			}
			for _, r := range slices.Concat(v.Limits, v.Clamps, v.Strips, v.Guards, v.Filters, v.Instructions, v.Sessions) {
				if id := r.Correction.ID; c.belongs(s, id, k) || slices.Contains(k.Keep, id) {
					ids = append(ids, id)
				}
			}
		}
	}
	return slicesx.SortUnique(ids)
}

// belongs reports whether a correction is one of the case's incident.
func (c *Service) belongs(s *state.State, id string, k *evaluation.Case) bool {
	of := s.Book().IncidentOf(id)
	return of != "" && within(s, k, of)
}
