package entry

import "andon/correction"

// CorrectionFully is state.CorrectionFully.
func CorrectionFully(c *correction.Correction) string { return c.Title() }
