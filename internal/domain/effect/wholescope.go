package effect

import "andon/correction"

// AppliesToWholeScope reports whether a correction acts on every request that its scope matches. Shadow mode,
// exceptions, a share and the stages of a restoration all leave some out.
func AppliesToWholeScope(c *correction.Correction) bool {
	return c.Mode != correction.Shadow && c.Except == nil && !hasShare(c) && len(c.Returned) == 0
}
