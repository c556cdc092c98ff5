package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// fallbacks checks that fallbacks can replace their models.
func (g *gate) fallbacks() {
	for i := range g.p.Models {
		m, subject := &g.p.Models[i], "model/"+g.p.Models[i].Name
		f := g.fallback[m.Fallback]
		reason := m.Fallback == NoFallback && strings.TrimSpace(m.NoFallback) != ""
		g.ask(ruleNoFallback, subject, ref("models", i, "fallback"), f == nil && !reason, "Model %s has no fallback, and the plan does not explain why", m.Name)
		if s := g.served[m.Name]; s != nil && s.Configured && (f != nil || reason) {
			configured := cmp.Or(s.Fallback, NoFallback)
			planned := NoFallback
			if f != nil {
				planned = f.Model
			}
			g.ask(ruleOtherFallback, subject, ref("models", i, "fallback"), configured != planned,
				"The fallback of %s is %s in the gateway configuration, but %s in the plan", m.Name, configured, planned)
		}
	}
	for i := range g.p.Fallbacks {
		g.fallbackReady(i)
	}
}

func (g *gate) fallbackReady(i int) {
	f, subject := &g.p.Fallbacks[i], "fallback/"+g.p.Fallbacks[i].Name
	path := func(field string) string { return ref("fallbacks", i, field) }
	flaws, maybe := g.flaws(f)
	g.ask(ruleSharesFlaw, subject, path("shares_with"), len(flaws) > 0, "Fallback %s has the same flaw as a model that it replaces (%s)", f.Name, words.Few(flaws, shownNames))
	g.ask(ruleMayShare, subject, path("shares_with"), len(maybe) > 0, "Fallback %s and a model that it replaces are both listed under the threat %s, so they may share a flaw", f.Name, words.Few(maybe, shownNames))
	g.load(i)
	g.checkFallbackDrill(i)
	g.ask(ruleNoDifferences, subject, path("differences"), strings.TrimSpace(f.Differences) == "", "The plan does not say how fallback %s behaves differently from the models that it replaces", f.Name)
	g.askWithCause(g.findModelCause(f.Model), ruleFallbackUnserved, subject, path("model"), g.served[f.Model] == nil, "Fallback %s uses the model %s, which no gateway serves", f.Name, f.Model)
	if own := g.served[f.Model]; own != nil && own.Upstream != "" {
		var same []string
		for _, name := range g.standsFor(f) {
			if s := g.served[name]; s != nil && s.Upstream == own.Upstream {
				same = append(same, name)
			}
		}
		g.ask(ruleSameUpstream, subject, path("model"), len(same) > 0, "Fallback %s uses the same provider (%s) as %s, so one outage would affect both", f.Name, own.Upstream, words.Few(same, shownNames))
	}
}

// standsFor returns the models that a fallback can replace, according to the fallback and to
// the models.
func (g *gate) standsFor(f *Fallback) []string {
	out := slices.Clone(f.For)
	for i := range g.p.Models {
		if m := &g.p.Models[i]; m.Fallback == f.Name && !slices.Contains(out, m.Name) {
			out = append(out, m.Name)
		}
	}
	return out
}

// flaws returns the threats that a fallback shares with a model that it replaces, according to
// its own entry. A fallback that is derived from the model shares all. maybe has the threats
// that name both models without saying more.
func (g *gate) flaws(f *Fallback) (flaws, maybe []string) {
	say := func(to *[]string, s string) {
		*to = slicesx.AppendUnique(*to, s)
	}
	all := map[string]bool{}
	for _, name := range g.standsFor(f) {
		all[name] = true
		if m := g.models[name]; m != nil && m == g.models[f.Model] {
			say(&flaws, "both are based on "+m.Name)
		}
	}
	stands := func(name string) bool { return all[name] }
	for i := range g.p.Threats {
		if t := &g.p.Threats[i]; slices.Contains(f.SharesWith, t.Name) && (len(t.Models) == 0 || slices.ContainsFunc(t.Models, stands)) {
			say(&flaws, t.Name)
		}
	}
	for _, i := range g.naming[f.Model] {
		if t := &g.p.Threats[i]; !slices.Contains(flaws, t.Name) && slices.ContainsFunc(t.Models, stands) {
			say(&maybe, t.Name)
		}
	}
	return flaws, maybe
}

// load checks that a fallback can carry its own traffic and that of all models that fall back
// to it, since models with the same flaw may have to stop together.
func (g *gate) load(i int) {
	f := &g.p.Fallbacks[i]
	subject := "fallback/" + f.Name
	t := g.seen.Traffic
	if t == nil {
		g.ask(ruleOverload, subject, "", false, "")
		return
	}
	models := []string{f.Model}
	for j := range g.p.Fallbacks {
		if o := &g.p.Fallbacks[j]; o.Model == f.Model { // another name for the same capacity
			models = slicesx.AppendUnique(models, g.standsFor(o)...)
		}
	}
	var need int64
	var parts []string
	for _, m := range models {
		for _, p := range t.Peaks {
			if p.Model != m {
				continue
			}
			if peak := g.peakWithoutDrill(p); peak > 0 {
				need += peak
				parts = append(parts, fmt.Sprintf("%s %d", m, peak))
			}
		}
	}
	g.ask(ruleOverload, subject, ref("fallbacks", i, "capacity"), float64(need) > f.Capacity,
		"Fallback %s can handle %g requests per second, but would get up to %d at peak times (%s)", f.Name, f.Capacity, need, words.Few(parts, shownNames))
}
