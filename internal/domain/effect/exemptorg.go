package effect

import (
	"slices"

	"andon/correction"
)

// ExemptsOrg reports whether an exception of a correction covers every request of an organization.
func ExemptsOrg(c *correction.Correction, org string) bool {
	for _, except := range c.Except.Alternatives() {
		if OnlyOrgs(except) && slices.Contains(except.Orgs, org) {
			return true
		}
	}
	return false
}
