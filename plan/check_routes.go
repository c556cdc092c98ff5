package plan

import (
	"slices"
	"strings"

	"andon/internal/lib/words"
)

// unknownCallers is the share of traffic without a known org that is a finding.
const unknownCallers = 0.1

// routes checks that corrections can be enforced on every way to a model.
func (g *gate) routes() {
	for i := range g.p.Surfaces {
		s, subject := &g.p.Surfaces[i], "surface/"+g.p.Surfaces[i].Name
		g.ask(ruleDirect, subject, ref("surfaces", i, "route"), s.Route == RouteDirect, "Requests through surface %s do not pass a gateway, so Andon cannot restrict them", s.Name)
		if s.Route != RouteGateway {
			continue
		}
		g.checkSurfaceProbe(i)
		g.checkSurfaceServed(i)
		gateways := g.listGateways(s)
		if len(gateways) == 0 {
			g.ask(ruleUnknownGateway, subject, ref("surfaces", i, "name"), true, "No gateway serves surface %s. Set gateway.surface to that name, or give the surface to an API key", s.Name)
		}
		for j, name := range gateways {
			subject := subject + "/" + name
			at := ref("surfaces", i, "gateways") + index(j)
			if s.hasUnnamedGateways() {
				at = ref("surfaces", i, "name")
			}
			w := g.points[name]
			g.ask(ruleUnknownGateway, subject, at, w == nil, "Surface %s lists gateway %s, which has never connected to the control plane", s.Name, name)
			if w != nil {
				g.ask(ruleStaleGateway, subject, at, w.State == "stale" || w.State == "refused", "Gateway %s of surface %s is in the state %q, so it may not enforce new corrections", name, s.Name, w.State)
				if s.hasUnnamedGateways() { // A waiver names the subject, and has to outlast a rolling update.
					subject = "surface/" + s.Name
				}
				g.ask(ruleLimitedGateway, subject, at, w.Limits != "", "Surface %s is not fully protected: %s", s.Name, strings.TrimSuffix(w.Limits, "."))
			}
		}
	}
	for i := range g.p.Partners {
		p, subject := &g.p.Partners[i], "partner/"+g.p.Partners[i].Name
		g.ask(rulePartnerControls, subject, ref("partners", i, "controls"), len(p.Controls) == 0, "Partner %s hosts your models, but has not agreed to apply any corrections", p.Name)
		g.ask(rulePartnerWithin, subject, ref("partners", i, "within"), p.Within == 0, "The plan does not say how quickly partner %s must apply a correction", p.Name)
	}
	for i := range g.p.Models {
		g.model(i)
	}
	g.unplanned()
	g.checkUsageSources()
	g.checkBypasses()
	if t := g.seen.Traffic; t != nil {
		for _, u := range t.Unknown {
			if u.Dimension == "orgs" {
				g.ask(ruleUnknownCallers, "traffic/orgs", "", u.Share > unknownCallers, "The organization is unknown for %.0f%% of requests, so a correction for one organization would miss them", 100*u.Share)
			}
		}
	}
}

// model checks the ways to one model.
func (g *gate) model(i int) {
	m, subject := &g.p.Models[i], "model/"+g.p.Models[i].Name
	internal, points := false, false
	for _, name := range m.Surfaces {
		if s := g.surfaces[name]; s != nil {
			internal = internal || s.Internal
			points = points || s.Route == RouteGateway
		}
	}
	g.ask(ruleNoInternal, subject, ref("models", i, "surfaces"), !internal, "The plan does not say how your own staff and systems access %s, so corrections may miss internal use", m.Name)
	if !points {
		return
	}
	g.ask(ruleUnservedModel, subject, ref("models", i, "name"), !g.isServed(m), "Model %s is in the plan, but no gateway serves it", m.Name)
	g.checkDerivatives(i)
	for _, v := range g.seen.listVersions(m.Name) {
		g.ask(ruleVersion, subject+"/"+v, ref("models", i, "versions"), !slices.Contains(m.Versions, v), "Version %s of %s is served but missing from the plan", v, m.Name)
	}
}

// isServed reports whether a gateway can enforce corrections on a model of the plan.
func (g *gate) isServed(m *Model) bool { return g.served[m.Name] != nil || g.isReachedByHooks(m) }

// isReachedByHooks reports whether one of a model's surfaces has a gateway that answers hooks. Such a gateway does not
// have to list the model.
func (g *gate) isReachedByHooks(m *Model) bool {
	answersHooks := func(gateway string) bool { return g.points[gateway] != nil && g.points[gateway].AnswersHooks }
	return slices.ContainsFunc(m.Surfaces, func(name string) bool {
		return g.surfaces[name] != nil && slices.ContainsFunc(g.listGateways(g.surfaces[name]), answersHooks)
	})
}

// versioned reports whether a gateway serves a name as a version of a model.
func (g *gate) versioned(model, name string) bool {
	return slices.ContainsFunc(g.seen.Gateways, func(w Gateway) bool { return slices.Contains(w.Versions[model], name) })
}

// checkUsageSources checks that traffic which avoids the gateways would be noticed for each served model.
func (g *gate) checkUsageSources() {
	var unwatched []string
	for _, s := range g.seen.Models {
		if s.UsageSources == "" && g.models[s.Name] != nil {
			unwatched = append(unwatched, s.Name)
		}
	}
	g.ask(ruleNoUsageSource, "usage-sources", "models", len(unwatched) > 0,
		"No usage source counts the tokens of %s, so Andon cannot detect requests that bypass the gateways", words.Few(unwatched, shownNames))
}

// Bypass is traffic that a usage source has counted, and that did not pass a gateway.
type Bypass struct {
	Source string `json:"usage_source"`
	Case   string `json:"case"` // ID of the case about it
	Says   string `json:"says"` // what the source has counted, as a clause
}

// checkBypasses reports the routes that usage sources have detected. A finding's subject is its case, so that a
// waiver does not cover a later bypass.
func (g *gate) checkBypasses() {
	for _, b := range g.seen.Bypasses {
		g.ask(ruleSourceBypass, "bypass/"+b.Case, "surfaces", true,
			"Some requests do not pass a gateway, so Andon cannot restrict them: %s (case %s)", b.Says, b.Case)
	}
	for _, w := range g.seen.Watchers {
		source, isSource := strings.CutPrefix(w.Subject, "source/")
		isBypassed := slices.ContainsFunc(g.seen.Bypasses, func(b Bypass) bool { return b.Source == source })
		if isSource && !isBypassed && w.Trouble == "" { // A source that could miss a bypass passes nothing.
			g.ask(ruleSourceBypass, w.Subject, "surfaces", false, "")
		}
	}
}

// unplanned checks for observed models and gateways that are not in the plan.
func (g *gate) unplanned() {
	for _, s := range g.seen.Models {
		g.ask(ruleUnplannedModel, "model/"+s.Name, "models", g.models[s.Name] == nil, "%s is served but missing from the plan", s.Name)
	}
	for _, w := range g.seen.Gateways {
		used := slices.ContainsFunc(g.p.Surfaces, func(s Surface) bool { return slices.Contains(g.listGateways(&s), w.Name) })
		g.ask(ruleUnplannedPoint, "gateway/"+w.Name, "surfaces", !used, "Gateway %s is known to the control plane but missing from the plan", w.Name)
	}
}

func index(i int) string { return at("", i, "") }
