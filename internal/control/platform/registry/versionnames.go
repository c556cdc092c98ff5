package registry

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// previousVersion is what a pin can give instead of a version: the one before the current.
const previousVersion = "previous"

// namePin replaces the version of a pin by the name that gateways use, and returns what it
// replaced. It is an error if several versions could be the previous one.
func (c *Service) namePin(names *ModelNames, cor *correction.Correction) (took api.NamedModel, err error) {
	pin := cor.Params.Pin
	if pin == "" || cor.Params.Observed {
		return took, nil
	}
	if pin != previousVersion {
		if found := names.VersionMeant(&cor.Scope, &cor.Scope, pin); len(found) == 1 && found[0].Version != pin {
			cor.Params.Pin = found[0].Version
			took = api.NamedModel{Name: pin, Model: found[0].Model, Version: found[0].Version}
		}
		return took, nil
	}
	return core.ReadPair(c.Core, func(s *state.State) (api.NamedModel, error) {
		took, err := namePreviousVersion(c.Live(), cor)
		if err == nil || len(cor.Scope.Models) != 1 {
			return took, err
		}
		if advice := c.SuggestRollback(s, cor.Scope.Models[0]); advice != "" {
			return took, api.BadField("params.pin", "The configuration does not say which version is the previous one. "+advice)
		}
		return took, err
	})
}

// SuggestRollback returns sentences that lead to the rollback of a model's latest new version, or "" if Andon saw none.
func (c *Service) SuggestRollback(s *state.State, model string) string {
	t := s.Changes.FindVersion(model, c.Cfg.Now())
	if t == nil {
		return ""
	}
	return fmt.Sprintf("Andon saw %s change from version %s to %s. To go back, run: %s", model, t.Version.From, t.Version.To, words.Rollback.On(t.ID).Command())
}

// namePreviousVersion replaces a pin to "previous" by the version that all live gateways agree on.
func namePreviousVersion(live []*Point, cor *correction.Correction) (took api.NamedModel, err error) {
	if len(cor.Scope.Models) != 1 {
		return took, api.BadField("params.pin", "To roll back to the previous version, name exactly one model. Otherwise, name the version to use.")
	}
	m := cor.Scope.Models[0]
	if Serves(live, m, previousVersion) { // a version has this name
		return took, nil
	}
	version := ""
	for _, p := range live {
		if len(p.Versions[m]) == 0 {
			continue
		}
		v := before(p.Versions[m][0], p.Versions[m][1:])
		if v == "" || version != "" && v != version {
			version = ""
			break
		}
		version = v
	}
	if version == "" && len(listVersions(live, m)) <= 1 {
		return took, api.BadField("params.pin", DescribeVersions(live, m))
	}
	if version == "" {
		return took, api.BadField("params.pin", fmt.Sprintf("Andon cannot tell which version of %s is the previous one. Name the version to use. %s", m, DescribeVersions(live, m)))
	}
	cor.Params.Pin = version
	return api.NamedModel{Name: previousVersion, Model: m, Version: version}, nil
}

// before returns the version before the current one: the only other one, or the greatest
// smaller one if all names differ only in their numbers, such as dates. It returns "" if it
// is not clear.
func before(current string, others []string) (version string) {
	if len(others) == 1 {
		return others[0]
	}
	for _, v := range others {
		if !hasSameShape(v, current) {
			return ""
		}
		if compareNumbers(v, current) < 0 && (version == "" || compareNumbers(version, v) < 0) {
			version = v
		}
	}
	return version
}

var digits = regexp.MustCompile(`[0-9]+`)

// Versions are decided by their full names, such as sim-large-2026-10-01. Operators also
// write only the date, or use another case.

// nameVersions replaces the versions in a correction by the names that gateways decide by,
// if it is clear which are meant, and returns what it replaced. It does not write to data
// that cor shares with other corrections.
func (n *ModelNames) nameVersions(cor *correction.Correction) (took []api.NamedModel) {
	name := func(s *correction.Scope) {
		var out []string
		for _, v := range s.Versions {
			found := n.VersionMeant(s, &cor.Scope, v)
			if len(found) == 0 || found[0].Version == v {
				out = append(out, v)
				continue
			}
			for _, m := range found {
				out = append(out, m.Version)
				if m := (api.NamedModel{Name: v, Model: m.Model, Version: m.Version}); !slices.Contains(took, m) {
					took = append(took, m)
				}
			}
		}
		s.Versions = out
	}
	name(&cor.Scope)
	cor.Except = cor.Except.MapAlternatives(func(s correction.Scope) (correction.Scope, bool) { name(&s); return s, true })
	return took
}

// VersionMeant returns the versions that a text means in a scope, one for each model, or
// none if it is not clear. The result is the text itself if that is a version's name, or if
// any text may be one. If the scope has no models, those of within are used.
func (n *ModelNames) VersionMeant(s, within *correction.Scope, text string) (found []correction.ModelName) {
	models := s.Models
	if len(models) == 0 {
		models = within.Models
	}
	named := len(models) > 0
	if !named {
		models = slices.Sorted(maps.Keys(n.Models))
	}
	itself := []correction.ModelName{{Version: text}}
	if m, ok, err := n.Find(text); ok && err == nil && m.Version != "" {
		switch {
		case m.Version == text:
			return itself
		case !named || slices.Contains(models, m.Model):
			return []correction.ModelName{m}
		}
	}
	for _, model := range models {
		info := n.Models[model]
		versions := slices.Compact(slices.Sorted(maps.Values(info.Versions)))
		if slices.Contains(versions, text) || info.Version == text || slices.Contains(n.others, model) {
			return itself
		}
		fit := slicesx.Filter(versions, func(v string) bool {
			return strings.EqualFold(v, text) || strings.HasSuffix(strings.ToLower(v), "-"+strings.ToLower(text))
		})
		if len(fit) == 0 {
			names := []string{text} // the provider's name
			if named {
				names = append(names, model+"-"+text) // any model may have a snapshot with that date
			}
			for _, name := range names {
				if m, ok, err := n.Find(name); ok && err == nil && m.Version != "" && m.Model == core.ModelDecidedAs(&info) {
					fit = []string{m.Version}
					break
				}
			}
		}
		if len(fit) > 1 {
			return nil
		}
		if len(fit) == 1 {
			found = append(found, correction.ModelName{Model: model, Version: fit[0]})
		}
	}
	if !named && len(found) > 1 {
		return nil
	}
	return found
}
