package effect

import "andon/correction"

// CompileAlone returns a policy that enforces only a correction, whatever its mode and schedule. It returns nil unless
// some dimensions of a request suffice to decide it.
func CompileAlone(c *correction.Correction, known correction.Dimension) *correction.Policy {
	isDecidable := c.Scope.HasOnly(known) && (c.Share == 0 || c.Share == 1)
	for _, except := range c.Except.Alternatives() {
		isDecidable = isDecidable && except.HasOnly(known)
	}
	if !isDecidable {
		return nil
	}
	alone := correction.Correction{ID: "alone", Kind: c.Kind, Params: c.Params, Scope: c.Scope, Except: c.Except, Reason: c.Reason}
	policy, _ := correction.Compile([]correction.Correction{alone}) // An invalid correction decides nothing.
	return policy
}
