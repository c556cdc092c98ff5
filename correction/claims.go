package correction

import "regexp"

// claimable finds the variables of an expression that a caller can influence.
var claimable = regexp.MustCompile(`\b(users?|use_cases)\b`)

// offered finds the variable "tools": a caller can offer any tool.
var offered = regexp.MustCompile(`\btools\b`)

// byClaim reports whether the scope spares by something that a caller can merely claim.
func (s *Scope) byClaim(c *Correction) bool {
	if len(s.Users)+len(s.UseCases) > 0 || claimable.MatchString(s.When) {
		return true
	}
	return !c.Params.Disables() && (len(s.Tools) > 0 || offered.MatchString(s.When))
}
