package console

import "andon/correction"

// title states the effect of a correction.
func title(c correction.Correction) string { return c.Title() }
