package correction

import (
	"slices"
	"strconv"
	"strings"
)

// ModelName is what a name that callers use for a model means.
type ModelName struct {
	Model   string // the listed name that it leads to
	Version string // the version or fine-tune that it means; "": the model itself
	Tuned   bool   // Version is a fine-tune
	Current bool   // Version is known to be the one that Model's own name means
}

// ListedName reports whether a name is listed, and whether it is a derivative, which has no
// dated snapshots of its own.
type ListedName func(name string) (listed, derivative bool)

// modelPrefixes are the prefixes by which routers name a model's provider.
var modelPrefixes = [...]string{"openai/", "anthropic/", "google/", "gemini/", "azure/", "vertex_ai/", "models/"}

// FindModel finds the listed model that a name means. The name may have its provider in front
// (openai/NAME), or be a fine-tune (ft:NAME:ORG:SUFFIX:ID) or a dated snapshot
// (NAME-2026-10-01) of a listed one. Any other suffix makes another model: big-mini does not
// belong to big, and neither does big-5-20261001. ok is false if the name leads to no model.
// The strings of the result share name's memory.
func FindModel(name string, listed ListedName) (m ModelName, ok bool) {
	for {
		if yes, _ := listed(name); yes {
			return ModelName{Model: name}, true
		}
		rest, cut := withoutProvider(name)
		if !cut {
			break
		}
		name = rest
	}
	if rest, tuned := strings.CutPrefix(name, "ft:"); tuned {
		base, _, _ := strings.Cut(rest, ":")
		if yes, _ := listed(base); !yes {
			if base = snapshotOf(base, listed); base == "" {
				return ModelName{}, false
			}
		}
		return ModelName{Model: base, Version: name, Tuned: true}, true
	}
	if base := snapshotOf(name, listed); base != "" {
		return ModelName{Model: base, Version: name}, true
	}
	return ModelName{}, false
}

func withoutProvider(name string) (rest string, cut bool) {
	for _, p := range modelPrefixes {
		if rest, cut = strings.CutPrefix(name, p); cut {
			return rest, true
		}
	}
	return name, false
}

// NameModels replaces the names that callers use for models by those that gateways decide on,
// in the correction's scope, except and fallback. find returns what a name means, or nothing
// for an unknown name, which stays unchanged. If a name means several models, the scope reaches
// all of them and the except spares none. aliases returns a model's other names, behind which
// callers may write a version's date, too. NameModels does not write to data that c shares with
// other corrections.
func (c *Correction) NameModels(find func(name string) []ModelName, aliases func(model string) []string) {
	c.Scope.nameModels(find, aliases)
	one := func(name string) []ModelName {
		m := find(name)
		if len(m) == 1 || len(m) == 2 && m[0].Model == m[1].Model && m[0].Version == OwnVersion(m[1].Model, m[1].Version) { // two names of one version
			return m
		}
		return nil
	}
	c.Except = c.Except.MapAlternatives(func(s Scope) (Scope, bool) { s.nameModels(one, nil); return s, true })
	if c.Fallback == "" || c.Fallback == NoFallback {
		return
	}
	if m := one(c.Fallback); m != nil && m[0].Version == "" {
		c.Fallback = m[0].Model
	}
}

// nameModels rewrites a scope's models in the form that gateways decide on: the models and, for
// a name that means one version or fine-tune, only that version. With aliases, it includes all
// names of a version and the fine-tunes made from it.
func (s *Scope) nameModels(find func(name string) []ModelName, aliases func(model string) []string) {
	reaches := aliases != nil
	type wanted struct {
		model    string
		versions []string // nil: all versions
		current  bool     // the current version is among versions
	}
	var all []wanted
	changed := false
	for _, name := range s.Models {
		means := find(name)
		if len(means) == 0 {
			means = []ModelName{{Model: name}}
		}
		for _, m := range means {
			changed = changed || m.Model != name || m.Version != ""
			i := slices.IndexFunc(all, func(w wanted) bool { return w.model == m.Model })
			if i >= 0 && m.Current {
				all[i].current = true
			}
			switch {
			case i < 0 && m.Version == "":
				all = append(all, wanted{model: m.Model})
			case i < 0:
				all = append(all, wanted{m.Model, []string{m.Version}, m.Current})
			case m.Version == "":
				all[i].versions = nil
			case all[i].versions != nil && !slices.Contains(all[i].versions, m.Version):
				all[i].versions = append(all[i].versions, m.Version)
			}
		}
	}
	if !changed {
		return
	}
	s.Models = make([]string, len(all))
	for i, w := range all {
		s.Models[i] = w.model
	}
	if len(all) == 1 && len(s.Versions) == 0 {
		s.Versions = all[0].versions
		return
	}
	for _, w := range all { // a list of versions would apply to every model
		if w.versions == nil {
			continue
		}
		names := w.versions
		if reaches {
			names = datedNames(append([]string{w.model}, aliases(w.model)...), names, names)
		}
		only := "(model != " + strconv.Quote(w.model) + " || version in " + quoteList(names)
		for _, v := range w.versions {
			switch {
			case !reaches:
			case strings.HasPrefix(v, "ft:"):
				only += " || version.startsWith(" + strconv.Quote(v+checkpoint) + ")"
			case strings.HasSuffix(v, latest):
				only += ` || version == ""`
			default:
				only += " || derivative.startsWith(" + strconv.Quote("ft:"+v+":") + ")"
			}
		}
		if reaches && w.current {
			only += " || version.endsWith(" + strconv.Quote(latest) + ")"
		}
		only += ")"
		if s.When != "" {
			only = "(" + s.When + ") && " + only
		}
		s.When = only
	}
}
