package verdict

import "strings"

// isInShadow reports whether a verdict is about a correction in shadow mode. Releases up to f3384aa4 stored that
// only in these words.
func (c Change) isInShadow() bool {
	return c.Shadow || strings.HasSuffix(c.Why, "; it is in shadow mode, and restricts nothing")
}
