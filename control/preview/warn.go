package preview

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/control/core"
	"andon/control/fleet"
	"andon/control/namedlist"
	"andon/control/state"
	"andon/correction"
	"andon/detect"
)

// standInWarnings names the live gateways that run an earlier release and would therefore
// enforce more than a correction asks for.
func standInWarnings(cor *correction.Correction, needs []string, live []*fleet.Point) []api.Warning {
	c := *cor
	c.Needs = needs
	c = core.WithNeeds(c)
	if c.Needs == nil {
		return nil
	}
	names := map[string][]string{} // gateways by what they enforce beyond it
	for _, p := range live {
		if _, beyond := correction.StandIn(&c, p.Features); beyond != nil {
			what := strings.Join(beyond, ", and ")
			names[what] = append(names[what], p.Gateway)
		}
	}
	var out []api.Warning
	for what, who := range names {
		slices.Sort(who)
		out = append(out, api.Warning{Code: "stand_in", Detail: strings.Join(who, ", ") + " runs an earlier release of Andon and enforces a stricter form until it is updated: it " + what})
	}
	slices.SortFunc(out, func(a, b api.Warning) int { return strings.Compare(a.Detail, b.Detail) })
	return out
}

// Warnings returns what may be a mistake in a valid correction, by the list of use cases
// and by what live gateways report. The caller must not hold mu.
func (c *Service) Warnings(cor *correction.Correction) []api.Warning {
	out := namedlist.ShortenedWarnings(cor)
	warn := func(code, field, format string, args ...any) {
		out = append(out, api.Warning{Code: code, Field: field, Detail: fmt.Sprintf(format, args...)})
	}
	uses := func(field string, nodes []string) {
		for i, n := range nodes {
			if !correction.KnownUse(n) {
				at := field
				if field != "params.use_case" {
					at = fmt.Sprintf("%s[%d]", field, i)
				}
				warn("unknown_use_case", at, "%q is not in the taxonomy; it applies only to callers who declare exactly this use case or one below it (andon use-cases)", api.Short(n))
			}
		}
	}
	p := &cor.Params
	if p.UseCase != "" {
		uses("params.use_case", []string{p.UseCase})
	}
	uses("scope.use_cases", cor.Scope.UseCases)
	for at, s := range cor.Except.Alternatives() {
		uses("except"+at+".use_cases", s.UseCases)
	}
	if i := slices.Index(p.Disable, "mcp"); i >= 0 {
		warn("own_tools", fmt.Sprintf("params.disable[%d]", i), "mcp is about servers that the provider calls; tools that a client takes from its own MCP servers are functions: switch them off with tool:NAME")
	}
	names := c.fleet.ModelNames()
	out = append(out, versionWarnings(names, cor)...)
	out = append(out, whenWarnings(names, cor)...)
	out = append(out, ExceptWarnings(names, cor)...)
	out = append(out, verifiedUserWarnings(cor)...)
	needing := *cor
	c.sessions.Reach(&needing)
	out = append(out, c.sessions.Warnings(&needing)...)

	c.RLock()
	defer c.RUnlock()
	out = append(out, TermsWarnings(c.State, &needing)...)
	out = append(out, linkWarnings(c.State, cor)...)
	callers := func(field string, s *correction.Scope) {
		at := func(dimension string, i int) string {
			if strings.HasSuffix(field, ".when") {
				return field
			}
			return fmt.Sprintf("%s.%s[%d]", field, dimension, i)
		}
		const others = "it matches only callers that a trusted proxy names"
		unknown := func(dimension string, values []string, what string, of func(*state.KeyRecord) []string) {
			var missing []int
			for i, v := range values {
				if !issuedTo(c.State, func(k *state.KeyRecord) bool { return slices.Contains(of(k), v) }) {
					missing = append(missing, i)
				}
			}
			for _, i := range missing {
				end := others
				if field == "scope" && AllowsOnly(cor) && len(missing) == len(values) {
					end = "this refuses every caller, except those that a trusted proxy names"
				}
				warn("unknown_caller", at(dimension, i), "no key was issued %s %q%s: %s", what, api.Short(values[i]), namedlist.KeysHave(c.State, values[i], of), end)
			}
		}
		unknown("orgs", s.Orgs, "to org", func(k *state.KeyRecord) []string { return []string{k.Org} })
		unknown("tiers", s.Tiers, "with tier", func(k *state.KeyRecord) []string { return []string{k.Tier} })
		unknown("attributes", s.Attributes, "with attribute", func(k *state.KeyRecord) []string { return k.Attributes })
		for i, id := range s.Keys {
			if c.State.Keys[id] == nil {
				warn("unknown_caller", at("keys", i), "there is no key %q (andon keys list)", api.Short(id))
			}
		}
	}
	if len(c.State.Keys) > 0 { // otherwise a proxy names the callers
		out = append(out, linkedByNobody(c.State, p.Linked)...)
		callers("scope", &cor.Scope)
		callers("scope.when", whenScope(cor.Scope.When))
		for at, s := range cor.Except.Alternatives() {
			callers("except"+at, s)
			callers("except"+at+".when", whenScope(s.When))
		}
	}
	live := c.fleet.Live()
	if len(live) == 0 {
		return out // no gateway to ask
	}
	needing.Needs = c.fleet.NeedsLocked(c.State, cor)
	out = append(out, standInWarnings(&needing, needing.WithListed(c.State.ListsPseudonyms).Needs, live)...)
	out = append(out, c.fleet.PseudonymWarnings(cor)...)
	slices.SortFunc(live, func(a, b *fleet.Point) int { return strings.Compare(a.Gateway, b.Gateway) })
	without := func(has func(*fleet.Point) bool) string {
		var names []string
		for _, pt := range live {
			if !has(pt) {
				names = append(names, pt.Gateway)
			}
		}
		return strings.Join(names, ", ")
	}
	out = append(out, untold(c.State, cor, live)...)
	if needs := featureName(cor); needs != "" {
		if names := without(func(pt *fleet.Point) bool { return len(pt.Features) == 0 || slices.Contains(pt.Features, needs) }); names != "" {
			warn("not_enforced", "kind", "%s cannot enforce %s", names, needs)
		}
	}
	if _, spend := p.Clamp["session_spend"]; spend {
		for _, pt := range live {
			var models []string
			for _, m := range pt.Unpriced {
				if len(cor.Scope.Models) == 0 || slices.Contains(cor.Scope.Models, m) {
					models = append(models, m)
				}
			}
			if models != nil {
				warn("no_price", "params.clamp.session_spend", "%s refuses every call in this scope to %s: gateway.models has no price for it", pt.Gateway, strings.Join(fleet.SomeOf(models, 10), ", "))
			}
		}
	}
	if f := p.Filter; f != nil && f.Action == "reroute" && f.Direction != "input" {
		warn("streams_end", "params.filter.action", "a stream that has already started cannot be rerouted: it ends where the filter finds something")
	}
	detector, field := p.Detector, "params.detector"
	if p.Filter != nil {
		detector, field = p.Filter.Detector, "params.filter.detector"
	}
	if detector != "" && detector != correction.DetectorPatterns {
		if names := without(func(pt *fleet.Point) bool { return slices.Contains(pt.Detectors, detector) }); names != "" {
			warn("unknown_detector", field, "%s has no detector %q: every call in its scope is refused there", names, api.Short(detector))
		}
	}
	if p.Pin != "" {
		for _, m := range cor.Scope.Models {
			if !fleet.Serves(live, m, p.Pin) {
				warn("unknown_version", "params.pin", "no gateway can serve version %q of %s: every call in its scope is refused (available: %s)", api.Short(p.Pin), m, fleet.Versions(live, m))
			}
		}
	}
	return out
}

// unserved reports whether a correction pins models to a version that no live gateway has,
// so that the calls are refused. The caller must not hold mu.
func (c *Service) unserved(cor *correction.Correction) bool {
	c.RLock()
	defer c.RUnlock()
	live := c.fleet.Live()
	return cor.Params.Pin != "" && len(live) > 0 && !slices.ContainsFunc(cor.Scope.Models, func(m string) bool { return fleet.Serves(live, m, cor.Params.Pin) })
}

// issuedTo reports whether a key for which is returns true was ever issued.
func issuedTo(s *state.State, is func(*state.KeyRecord) bool) bool {
	for _, k := range s.Keys {
		if is(k) {
			return true
		}
	}
	return false
}

// featureName returns the feature that gateways report if they can enforce such a
// correction.
func featureName(cor *correction.Correction) string {
	p := &cor.Params
	switch {
	case cor.Kind == correction.Access && len(p.Linked) > 0:
		return "access.linked"
	case cor.Kind == correction.Use && p.Action == "acknowledge":
		return "use.acknowledge"
	case cor.Kind == correction.Use && p.Basis == "inferred":
		return "use.inferred"
	case cor.Kind == correction.Use:
		return "use.declared"
	case cor.Kind == correction.Capability:
		return state.Class(cor)
	}
	return string(cor.Kind)
}

// checkDetector returns an error for a detector that no live gateway has: with a typing
// error in its name, every affected call would be refused.
func (c *Service) checkDetector(cor *correction.Correction) error {
	name, field := cor.Params.Detector, "params.detector"
	if f := cor.Params.Filter; f != nil {
		name, field = f.Detector, "params.filter.detector"
	}
	if name == "" || name == correction.DetectorPatterns {
		return nil
	}
	c.RLock()
	defer c.RUnlock()
	var known []string
	live := false
	for _, pt := range c.fleet.Points {
		if c.Cfg.Now().Before(pt.Lease) {
			live = true
			known = append(known, pt.Detectors...)
		}
	}
	slices.Sort(known)
	known = slices.Compact(known)
	if !live || slices.Contains(known, name) {
		return nil // no error if no gateway is live
	}
	p := api.NewProblem("invalid_field", "no gateway has a detector "+strconv.Quote(api.Short(name))+": detectors are configured there (gateway.detectors)")
	p.Field, p.Allowed = field, known
	if cor.Params.Filter != nil {
		p.Allowed = append(known, correction.DetectorPatterns)
	}
	return p
}

// checkPatterns returns an error for a filter that gateways could not compile, such as an
// expression of unbounded length: they would refuse every call that it applies to. It may
// take a while, so the caller must not hold a lock.
func checkPatterns(cor *correction.Correction, now time.Time) error {
	f := cor.Params.Filter
	if f == nil || f.Detector != correction.DetectorPatterns || cor.Validate(now) != nil {
		return nil // Check reports other errors
	}
	_, err := detect.Compile(detect.Spec{Literals: f.Patterns, Regexps: f.Regexps, Fold: !f.Exact})
	var at *detect.Error
	if errors.As(err, &at) {
		field, ok := strings.CutPrefix(at.Field, "literals")
		if ok {
			field = "patterns" + field
		} else {
			field = at.Field
		}
		return api.BadField("params.filter."+field, at.Detail)
	}
	return err
}
