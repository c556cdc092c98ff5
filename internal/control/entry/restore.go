package entry

import (
	"cmp"
	"slices"
	"strings"

	"andon/correction"
)

// TypeRestored restores an earlier state exactly. That state is found by replaying the
// ledger up to then with the same code that made it; the differences to it are one entry,
// one revision, and one change at each gateway. Restoring can loosen, so it needs approval
// like a lift, by the strictest rule for any correction that it lifts.

const TypeRestored = "state.restored" // revision

// RestoredBody says which state is restored and what changes for it.
type RestoredBody struct {
	Revision  uint64                  `json:"to_revision"`
	Entry     uint64                  `json:"to_entry"` // number of entries that led to that state
	Lift      []string                `json:"lift,omitempty"`
	Reinstate []correction.Correction `json:"reinstate,omitempty"` // lifted or expired since
	Change    []correction.Correction `json:"change,omitempty"`    // changed since, with their earlier values
	Was       string                  `json:"was"`                 // digest of the state that the decision was based on
	Digest    string                  `json:"digest"`              // digest of the restored state
	Reason    string                  `json:"reason"`
}

// Differences names the corrections that it lifts, reinstates and changes.
func (b *RestoredBody) Differences() string {
	var parts []string
	add := func(verb string, ids []string) {
		if len(ids) > 0 {
			parts = append(parts, verb+" "+Few(ids))
		}
	}
	add("lifted", b.Lift)
	add("reinstated", (&RestoredBody{Reinstate: b.Reinstate}).Corrections())
	add("changed", (&RestoredBody{Change: b.Change}).Corrections())
	return cmp.Or(strings.Join(parts, "; "), "nothing changed")
}

// Corrections returns the ids of the corrections that it changes.
func (b *RestoredBody) Corrections() []string {
	out := slices.Clone(b.Lift)
	for _, set := range [][]correction.Correction{b.Reinstate, b.Change} {
		for i := range set {
			out = append(out, set[i].ID)
		}
	}
	return out
}
