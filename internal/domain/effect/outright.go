package effect

import "andon/correction"

// MayDependOnBody reports whether a rule that refuses a caller might let one of its requests be served. The users that
// a body claims do not matter, because a claim never exempts a request.
func MayDependOnBody(r *correction.Rule) bool {
	c := r.Correction
	hasFallback := c.Fallback != "" && c.Fallback != correction.NoFallback
	isPartial := c.Share > 0 && c.Share < 1 || len(c.Returned) > 0
	if c.Kind != correction.Access || hasFallback || isPartial || !namesOnlyCallers(&c.Scope) {
		return true
	}
	for _, exception := range c.Except.Alternatives() {
		if !namesOnlyCallers(exception) {
			return true
		}
	}
	return false
}

// namesOnlyCallers reports whether a scope asks only who sends a request.
func namesOnlyCallers(s *correction.Scope) bool {
	return len(s.Models)+len(s.Versions)+len(s.Tools)+len(s.UseCases)+len(s.Sessions) == 0 && s.When == "" && s.Unknown != "include"
}
