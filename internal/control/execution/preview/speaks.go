package preview

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
)

// common returns the APIs that are in both lists; nil is any API. ok is false if there are
// none.
func common(a, b []string) (out []string, ok bool) {
	if a == nil {
		return b, true
	}
	if b == nil {
		return a, true
	}
	for _, v := range a {
		if slices.Contains(b, v) {
			out = append(out, v)
		}
	}
	return out, len(out) > 0
}

// otherAPI warns about models whose fallback cannot answer all of their callers.
func (c *Service) otherAPI(cor *correction.Correction) (out []api.Warning) {
	if cor.Fallback == correction.NoFallback || cor.Kind != correction.Stop && cor.Fallback == "" {
		return nil
	}
	models := c.fleet.Models()
	for _, name := range slices.Sorted(maps.Keys(models)) {
		m := models[name]
		if in := cor.Scope.Models; len(in) > 0 && !slices.Contains(in, name) && !slices.Contains(in, m.Base) {
			continue
		}
		by := m.Fallback
		if cor.Fallback != "" {
			by = cor.Fallback
		}
		f, known := models[by]
		if !known || by == name {
			continue
		}
		switch both, ok := common(core.ModelApis(&m), core.ModelApis(&f)); {
		case !ok:
			out = append(out, api.Warning{Code: "fallback_refused", Field: "fallback", Detail: fmt.Sprintf("%s cannot answer callers of %s, who are refused: it is served on the %s API, and %s on the %s API",
				by, name, f.Wire, name, m.Wire)})
		case len(both) < len(core.ModelApis(&m)):
			out = append(out, api.Warning{Code: "fallback_refused", Field: "fallback", Detail: fmt.Sprintf("%s only answers callers of %s on the %s API: callers on other APIs are refused",
				by, name, strings.Join(both, " and "))})
		}
		if len(out) == mostInstead {
			break
		}
	}
	return out
}
