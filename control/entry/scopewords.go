package entry

import (
	"fmt"

	"andon/correction"
)

// ScopeWords describes a scope briefly.
func ScopeWords(sc *correction.Scope) string {
	whom := ""
	if len(sc.Orgs)+len(sc.Users)+len(sc.Keys)+len(sc.Tiers)+len(sc.IPs)+len(sc.Countries)+len(sc.Attributes)+len(sc.Sessions)+len(sc.Lists) > 0 {
		whom = " for some callers"
	}
	switch {
	case sc.All:
		return "of everything"
	case len(sc.Models) == 1:
		return "of " + sc.Models[0] + whom
	case len(sc.Models) > 1:
		return fmt.Sprintf("of %s and %d more", sc.Models[0], len(sc.Models)-1) + whom
	}
	return "of " + sc.Counted()
}
