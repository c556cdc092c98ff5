package order

// Organisations that Andon keeps for its own calls. No key, header or list may name them, so a
// correction for one of them reaches no real caller.
const (
	DrillOrg = "andon-drill"
	EvalOrg  = "andon-eval"
)

// ReservedOrg reports whether an organisation is Andon's own. Like scopes, it compares byte for byte.
func ReservedOrg(org string) bool { return org == DrillOrg || org == EvalOrg }
