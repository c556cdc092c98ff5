package incident

import "strings"

// IsInferred reports whether a time was inferred from when a correction was applied. Releases up to f3384aa4 stored
// that only in these words.
func (t TimeSet) IsInferred() bool {
	return t.Inferred || strings.HasPrefix(t.Reason, "an operator applied ")
}
