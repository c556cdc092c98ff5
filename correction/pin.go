package correction

import (
	"cmp"
	"math"
	"strconv"
	"strings"
)

// Pin returns the version that the call is pinned to, by the latest pin that reaches it, or "".
// If pins of different versions reach it and one of them depends on what the caller merely
// claims (see ReachesByClaim), they conflict and the call is refused, so that callers cannot
// choose a version by their claims.
func (v *Verdict) Pin() (version string, conflict bool) {
	if len(v.Pins) == 0 {
		return "", false
	}
	version = v.Pins[0].Correction.Params.Pin
	for _, r := range v.Pins[1:] {
		if r.Correction.Params.Pin != version {
			for _, r := range v.Pins {
				if r.Correction.ReachesByClaim() {
					return version, true
				}
			}
			return version, false
		}
	}
	return version, false
}

// ReachesByClaim reports whether a caller may influence if the scope reaches it or the except
// spares it: by a user, a use case or a tool. Named lists count, since they may list users.
func (c *Correction) ReachesByClaim() bool {
	if c.Scope.byClaim(c) || len(c.Scope.Lists) > 0 {
		return true
	}
	for _, s := range c.Except.Alternatives() {
		if s.byClaim(c) || len(s.Lists) > 0 {
			return true
		}
	}
	return false
}

// laterPin orders pins by when they were made, the latest first. IDs are numbered in this
// order. Emergency orders have other ids and come first.
func laterPin(a, b *Rule) int {
	return cmp.Or(cmp.Compare(numbered(b.Correction.ID), numbered(a.Correction.ID)), compareRules(a, b))
}

// numbered returns n for "c-n" and "c-n-r9", and the largest int for other ids.
func numbered(id string) int {
	text, ok := strings.CutPrefix(id, "c-")
	text, _, _ = strings.Cut(text, "-")
	if n, err := strconv.Atoi(text); ok && err == nil {
		return n
	}
	return math.MaxInt
}
