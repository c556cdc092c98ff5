package status

import "andon/api"

// matchesNoKey reports whether a verdict is unknown because its correction matches no issued key. Control planes
// up to release f3384aa4 say so only with this text.
func matchesNoKey(v *api.Verified) bool {
	return v.MatchesNoKey || v.Why == "it restricts the probes, and no issued key"
}
