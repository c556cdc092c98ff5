package effect

import (
	"cmp"
	"slices"

	"andon/correction"
)

// A stop can cover names that lead to what it stops (correction.CoveredName). A pinned request is sent under another
// name, so a pin is the one correction that takes a request out of a stop.

// NameToCover returns the covered name for the requests to a model that gateways send under a name.
func NameToCover(m *Model, sentAs string) correction.CoveredName {
	return correction.CoveredName{Model: m.Name, Version: cmp.Or(m.Version, m.BaseVersion), SentAs: sentAs}
}

// CoversNameOf reports whether requests to a model are sent under one of a stop's covered names.
func CoversNameOf(stop *correction.Correction, m *Model) bool {
	if len(stop.Covers) == 0 {
		return false
	}
	var request correction.Request
	m.Describe(&request)
	return stop.CoversNameOf(&request)
}

// leaveCoveredName lets a route follow its pin if stops refuse it only for the name under which it would be sent. It
// reports whether the route has moved. The new version is decided like any other, so this passes no stop of that version.
func (w *World) leaveCoveredName(r *Route, v *correction.Verdict) bool {
	if len(v.Pins) == 0 || r.pins == maxPins {
		return false
	}
	hasOtherReason := func(rule *correction.Rule) bool { return !CoversNameOf(rule.Correction, &r.Model) }
	if slices.ContainsFunc(v.Refused, hasOtherReason) {
		return false
	}
	moved := *r
	if w.followPin(&moved, v.Pins).Kind == Refuse {
		return false
	}
	moved.Model.SentAs = v.Pins[0].Correction.Params.Pin // A pin to the current version also replaces an alias.
	moved.pins = r.pins + 1
	stillCovers := func(rule *correction.Rule) bool { return CoversNameOf(rule.Correction, &moved.Model) }
	if slices.ContainsFunc(v.Refused, stillCovers) {
		return false
	}
	*r = moved
	return true
}

// uncovers reports whether a pin may take requests out of a stop, because it sends them under another name.
func (c Catalog) uncovers(pin, stop *correction.Correction) bool {
	pinnedNames := c.listPinnedNames(pin)
	isMoved := func(name correction.CoveredName) bool {
		return name.SentAs != pin.Params.Pin && (len(pinnedNames) == 0 || slices.Contains(pinnedNames, name.Model))
	}
	return slices.ContainsFunc(stop.Covers, isMoved) && c.mayShareCallers(pin, stop)
}

// JudgeModels returns a function that reports whether a correction can apply to requests for a model, whoever sends them.
func JudgeModels(c *correction.Correction) (func(*Model) bool, error) {
	split := splitByModel(c)
	rule := correction.Correction{
		ID:     "models",
		Kind:   correction.Stop,
		Params: correction.Params{Level: "L3"},
		Scope:  repaired(split.models),
		Except: split.modelExcept,
		Covers: c.Covers,
	}
	rule.Fallback = findSparedFallback(c)
	policy, err := correction.Compile([]correction.Correction{rule})
	if err != nil {
		return nil, err
	}
	return func(m *Model) bool { return len(listStopsOf(policy, m)) > 0 }, nil
}
