package preview

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/execution/namedlist"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/domain/execution/ready"
	"andon/internal/lib/detect"
	"andon/internal/lib/sensitive"
	"andon/internal/lib/slicesx"
	"andon/order"
)

// Warnings returns the notes about a valid correction that follow from the state and from what live gateways report.
// The caller must not hold mu.
func (c *Service) Warnings(cor *correction.Correction) []api.Warning {
	out := namedlist.ShortenedWarnings(cor)
	out = append(out, useWarnings(cor)...)
	out = append(out, warnOfDeclaredUse(cor)...)
	out = append(out, warnOfUnreviewedTools(cor)...)
	if i := slices.Index(cor.Params.Disable, "mcp"); i >= 0 {
		out = append(out, warn("own_tools", fmt.Sprintf("params.disable[%d]", i), "Except at agent hooks, disabling mcp affects only MCP servers that the provider calls. To disable one MCP server wherever it runs, use its prefix, such as tool:mcp__github__*."))
	}
	if len(cor.ListMCPServers()) > 0 {
		out = append(out, warn("mcp_server", "params.disable_prefixes", "The MCP server's instructions and its earlier results still reach the model, "+
			"because clients send them as part of the conversation. Remove the server from your clients, and end the agent sessions that have used it."))
	}
	if cor.Quiet && cor.PublicReason != "" {
		out = append(out, warn("public_reason_hidden", "public_reason", "Callers will not see the public reason, because quiet refusals give no details."))
	}
	names := c.registry.ModelNames()
	out = append(out, versionWarnings(names, cor)...)
	out = append(out, whenWarnings(names, cor)...)
	out = append(out, ExceptWarnings(names.Catalog, cor)...)
	out = append(out, otherNameWarnings(names.Catalog, cor)...)
	out = append(out, c.otherSellerWarnings(names.Catalog, cor)...)
	out = append(out, c.stoppedPinWarnings(cor)...)
	out = append(out, verifiedUserWarnings(cor)...)
	needing := *cor
	c.sessions.Reach(&needing)
	out = append(out, c.sessions.Warnings(&needing)...)

	return core.Read(c.Core, func(s *state.State) []api.Warning {
		out = append(out, TermsWarnings(names.Catalog, s, &needing, c.Cfg.Now())...)
		out = append(out, noticeWarnings(names.Catalog, s, &needing, c.Cfg.Now())...)
		out = append(out, failoverWarnings(names.Catalog, c.fleet.Failovers(s), cor)...)
		out = append(out, warnOfDetours(names, c.fleet.Sightings(), cor)...)
		out = append(out, warnOfUnseenVersion(names, c.fleet.Sightings(), cor)...)
		out = append(out, linkWarnings(s, cor)...)
		out = append(out, callerWarnings(s, cor)...)
		out = append(out, otherOrgsWarnings(s, &cor.Scope)...)
		for _, w := range c.fleet.UnsparedUsers(s, cor) {
			if !slices.ContainsFunc(out, func(o api.Warning) bool { return o.Code == w.Code && o.Field == w.Field }) {
				out = append(out, w)
			}
		}
		for _, gap := range c.fleet.ListGaps(s, cor) {
			code := "refuses_instead"
			if gap.LetsThrough {
				code = "not_enforced"
			}
			out = append(out, api.Warning{Code: code, Detail: gap.Text})
		}
		out = append(out, c.fleet.ListHookWarnings(s, cor)...)
		live := c.registry.Live()
		if len(live) == 0 {
			return out // no gateway to ask
		}
		out = append(out, c.fleet.PseudonymWarnings(s, cor)...)
		slices.SortFunc(live, func(a, b *registry.Point) int { return strings.Compare(a.Gateway, b.Gateway) })
		out = append(out, untold(s, cor, live)...)
		out = append(out, priceWarnings(cor, live)...)
		out = append(out, optionWarnings(cor, live)...)
		out = append(out, c.detectorWarnings(&cor.Params, live)...)
		return append(out, pinWarnings(cor, live)...)
	})
}

// WarningsOf returns the Warnings of several corrections. Each begins with its correction's id, if
// that has one. The caller must not hold mu.
func (c *Service) WarningsOf(all ...correction.Correction) []api.Warning {
	return EachWarning(all, c.Warnings)
}

// EachWarning returns the warnings that of gives for each correction, after its id if it has one.
func EachWarning(all []correction.Correction, of func(*correction.Correction) []api.Warning) (out []api.Warning) {
	for i := range all {
		for _, w := range of(&all[i]) {
			if all[i].ID != "" {
				w.Detail = all[i].ID + ": " + w.Detail
			}
			out = append(out, w)
		}
	}
	return out
}

// InForceWarnings is WarningsOf for those of some corrections that are active or scheduled, with
// FallbackTaken.
func (c *Service) InForceWarnings(ids ...string) []api.Warning {
	var all []correction.Correction
	c.View(func(s *state.State) {
		now := c.EarliestNow()
		for _, id := range ids {
			if r := s.Correction(id); r != nil && !r.Status(now).Ended() {
				all = append(all, r.Correction)
			}
		}
	})
	return EachWarning(all, func(cor *correction.Correction) []api.Warning {
		return append(c.Warnings(cor), c.FallbackTaken(cor)...)
	})
}

// keysAsUsers names the users in a scope who have the id of a key.
func keysAsUsers(s *state.State, scope *correction.Scope) (out []api.Warning) {
	for i, user := range scope.Users {
		if s.Keys[user] != nil {
			out = append(out, warn("unknown_caller", fmt.Sprintf("scope.users[%d]", i), "You gave %s as a user, but it is the ID of an API key. To restrict the API key, use key=%s instead.", user, user))
		}
	}
	return out
}

func warn(code, field, format string, args ...any) api.Warning {
	return api.Warning{Code: code, Field: field, Detail: fmt.Sprintf(format, args...)}
}

// useWarnings names the use cases that are not in the taxonomy.
func useWarnings(cor *correction.Correction) (out []api.Warning) {
	check := func(field, use string) {
		if !correction.KnownUse(use) {
			out = append(out, warn("unknown_use_case", field, "%q is not a standard use case, so it matches only callers that declare this name or a subcategory. To list the use cases, run: andon callers use-cases", api.Short(use)))
		}
	}
	if use := cor.Params.UseCase; use != "" {
		check("params.use_case", use)
	}
	for i, use := range cor.Scope.UseCases {
		check(fmt.Sprintf("scope.use_cases[%d]", i), use)
	}
	for at, s := range cor.Except.Alternatives() {
		for i, use := range s.UseCases {
			check(fmt.Sprintf("except%s.use_cases[%d]", at, i), use)
		}
	}
	return out
}

// warnOfDeclaredUse says that a prohibited use misses the callers who do not declare it. For an unknown use case,
// useWarnings says so.
func warnOfDeclaredUse(cor *correction.Correction) []api.Warning {
	use := cor.Params.UseCase
	if !cor.NeedsDeclaredUse() || use == "" || !correction.KnownUse(use) {
		return nil
	}
	if cor.Params.Detector != "" {
		return nil
	}
	return []api.Warning{warn("declared_only", "params.basis",
		"This restricts only callers who declare the use case %s, in their API key or in a request. All other requests are served, whatever they ask for. To restrict those too, let a classifier detect the use case, or add a filter.", api.Short(use))}
}

// callerWarnings names the callers in a correction to whom no key was issued.
func callerWarnings(s *state.State, cor *correction.Correction) []api.Warning {
	if len(s.Keys) == 0 {
		return nil // a proxy names the callers
	}
	out := linkedByNobody(s, cor.Params.Linked)
	out = append(out, unknownCallers(s, "scope", &cor.Scope, cor.Action() == correction.ActionAllowOnly)...)
	out = append(out, keysAsUsers(s, &cor.Scope)...)
	out = append(out, unknownCallers(s, "scope.when", whenScope(cor.Scope.When), false)...)
	for at, except := range cor.Except.Alternatives() {
		out = append(out, unknownCallers(s, "except"+at, except, false)...)
		out = append(out, unknownCallers(s, "except"+at+".when", whenScope(except.When), false)...)
	}
	return out
}

// otherOrgsWarnings names the lists of users in a scope without an org. There is no warning if all
// keys were issued to one org.
func otherOrgsWarnings(s *state.State, scope *correction.Scope) (out []api.Warning) {
	if len(scope.Lists) == 0 || len(scope.Orgs)+len(scope.Keys)+len(whenScope(scope.When).Orgs) > 0 { // a key belongs to one org
		return nil
	}
	orgs := slicesx.Union(s.KeyIndex.ListValues(state.KeyOrg), s.ListIssuers().ListOrgs())
	hasOneOrg := len(orgs) == 1 && orgs[0] != order.AnyOrg
	for i, name := range scope.Lists {
		if l := s.Lists[name]; l != nil && l.Dimension == "users" && !l.Body.HasPairs && !hasOneOrg {
			out = append(out, warn("other_orgs", fmt.Sprintf("scope.lists[%d]", i), "List %s matches users with these names in every organization. If the list is for one organization, add org=NAME.", name))
		}
	}
	return out
}

// unknownCallers is callerWarnings for the scope at field. allowsOnly means that callers outside
// of the scope are refused.
func unknownCallers(s *state.State, field string, scope *correction.Scope, allowsOnly bool) (out []api.Warning) {
	at := func(dimension string, i int) string {
		if strings.HasSuffix(field, ".when") {
			return field
		}
		return fmt.Sprintf("%s.%s[%d]", field, dimension, i)
	}
	for _, d := range []struct {
		name, what string
		values     []string
		field      state.KeyField
	}{
		{"orgs", "to organization", scope.Orgs, state.KeyOrg},
		{"tiers", "with tier", scope.Tiers, state.KeyTier},
		{"attributes", "with attribute", scope.Attributes, state.KeyAttribute},
	} {
		var missing []int
		for i, v := range d.values {
			if !mayHaveValue(s, d.field, v) {
				missing = append(missing, i)
			}
		}
		effect := "this value matches only callers that a trusted proxy identifies"
		if allowsOnly && len(missing) == len(d.values) {
			effect = "this allowlist admits nobody except callers that a trusted proxy identifies with this value"
		}
		for _, i := range missing {
			v := d.values[i]
			out = append(out, warn("unknown_caller", at(d.name, i), "No API key was issued %s %q%s, so %s.", d.what, api.Short(v), namedlist.KeysHave(s.KeyIndex, d.field, v), effect))
		}
	}
	for i, id := range scope.Keys {
		if org := s.OrgOfKey(id); !s.MayHaveKey(id) {
			out = append(out, warn("unknown_caller", at("keys", i), "There is no API key with the ID %q. To list the keys, run: andon keys list", api.Short(id)))
		} else if field == "scope" && org != "" && len(scope.Orgs) > 0 && !slices.Contains(scope.Orgs, org) {
			w := warn("unknown_caller", at("keys", i), "API key %s belongs to organization %q, which is not in the scope, so its requests do not match. Add that organization, or remove the org condition.", id, api.Short(org))
			w.KeyOrg = org
			out = append(out, w)
		}
	}
	return out
}

// mayHaveValue reports whether an API key, a token or a hook can give a caller an organization, a tier or an attribute.
func mayHaveValue(s *state.State, field state.KeyField, value string) bool {
	isOfHook := field == state.KeyOrg && s.HasHookOrg(value)
	return isOfHook || s.KeyIndex.Has(field, value) || s.ListIssuers().MayGive(field, value)
}

// gatewaysWithout returns the names of the gateways for which has is false, as a text.
func gatewaysWithout(live []*registry.Point, has func(*registry.Point) bool) string {
	var names []string
	for _, pt := range live {
		if !has(pt) {
			names = append(names, pt.Gateway)
		}
	}
	return strings.Join(names, ", ")
}

// detectorWarnings says where a filter or an inferred use cannot work as it is written.
func (c *Service) detectorWarnings(p *correction.Params, live []*registry.Point) (out []api.Warning) {
	if p.Filter.ReviewsSessions() {
		return warnOfMissingReviewer(p.Filter, live)
	}
	detector, field := p.Detector, "params.detector"
	if f := p.Filter; f != nil {
		detector, field = f.Detector, "params.filter.detector"
	}
	if detector == "" || p.Filter.UsesFingerprint() || c.fleet.UsesBuiltin(p.Filter) || detector == correction.DetectorPatterns {
		return out
	}
	if names := gatewaysWithout(live, func(pt *registry.Point) bool { return pt.HasDetector(detector) }); names != "" {
		out = append(out, warn("unknown_detector", field, "Every request in scope will be refused on %s, because detector %q is not configured there. Add it to gateway.detectors.", names, api.Short(detector)))
	}
	return out
}

// pinWarnings names the models whose pinned version no gateway can serve.
func pinWarnings(cor *correction.Correction, live []*registry.Point) (out []api.Warning) {
	pin := cor.Params.Pin
	if pin == "" || cor.Params.Observed {
		return nil
	}
	for _, m := range cor.Scope.Models {
		if !registry.Serves(live, m, pin) {
			out = append(out, warn("unknown_version", "params.pin", "No gateway can serve version %q of %s, so every request in scope will be refused. %s", api.Short(pin), m, registry.DescribeVersions(live, m)))
		}
	}
	return out
}

// unserved reports whether a correction pins models to a version that no live gateway has,
// so that the calls are refused. The caller must not hold mu.
func (c *Service) unserved(cor *correction.Correction) bool {
	return !cor.Params.Observed && core.Read(c.Core, func(*state.State) bool {
		live := c.registry.Live()
		return cor.Params.Pin != "" && len(live) > 0 && !slices.ContainsFunc(cor.Scope.Models, func(m string) bool { return registry.Serves(live, m, cor.Params.Pin) })
	})
}

// checkDetector returns an error for a detector that no live gateway has: with a typing
// error in its name, every affected call would be refused.
func (c *Service) checkDetector(cor *correction.Correction) error {
	name, field := cor.Params.Detector, "params.detector"
	if f := cor.Params.Filter; f != nil {
		name, field = f.Detector, "params.filter.detector"
	}
	if name == "" || cor.Params.Filter.UsesFingerprint() || name == correction.DetectorPatterns {
		return nil
	}
	return core.Read(c.Core, func(*state.State) error {
		if f := cor.Params.Filter; f.NamesBuiltin() {
			if !c.fleet.UsesBuiltin(f) && f.RequiresBuiltin() {
				return api.BadField(field, "A gateway has a classifier named "+name+", which cannot redact or check only a part of a response. Rename it in gateway.detectors to use the built-in detector.")
			}
			return nil
		}
		if cor.Params.Filter.ReviewsSessions() {
			if err := checkReviewer(name, c.registry.Live()); err != nil {
				return err
			}
		}
		var known []string
		live := false
		for _, pt := range c.registry.Points {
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
		p := api.NewProblem("invalid_field", "No gateway has a detector named "+strconv.Quote(api.Short(name))+". Check the name, or add the detector to gateway.detectors.")
		p.Detail = cmp.Or(describeAwaitedGateways(c.registry.Live(), "the detector "+strconv.Quote(api.Short(name))), p.Detail)
		p.Field, p.Allowed = field, known
		if f := cor.Params.Filter; f != nil && !f.ReviewsSessions() {
			p.Allowed = slicesx.AppendUnique(known, correction.DetectorPatterns, sensitive.Secrets, sensitive.PersonalData)
		}
		return p.WithNear(name)
	})
}

// describeAwaitedGateways says why Andon cannot tell whether a gateway has something, because some have not reported
// since the control plane started. It returns "" if all have.
func describeAwaitedGateways(live []*registry.Point, wanted string) string {
	awaited := gatewaysWithout(live, func(p *registry.Point) bool { return !p.Seen.IsZero() })
	switch {
	case awaited == "":
		return ""
	case slices.ContainsFunc(live, func(p *registry.Point) bool { return !p.Seen.IsZero() }):
		return "No connected gateway has " + wanted + ", but Andon is still waiting for " + awaited + " to reconnect. Check the name, or try again in a few seconds."
	}
	return "No gateway is connected yet, so Andon cannot check " + wanted + ". Try again in a few seconds."
}

// checkPatterns returns an error for a filter that gateways could not compile, such as an
// expression of unbounded length: they would refuse every call that it applies to. It may
// take a while, so the caller must not hold a lock.
func checkPatterns(cor *correction.Correction, now time.Time) error {
	params := cor.Params
	ready.Complete(&params)
	f := ready.Expand(&params)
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

// ExplainUnknownSessions names similar agent sessions in the warnings about a correction's unknown ones.
func (c *Service) ExplainUnknownSessions(cor *correction.Correction, warnings []api.Warning) {
	c.sessions.ExplainUnknown(cor, warnings)
}
