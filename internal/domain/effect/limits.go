package effect

import "andon/correction"

// Limits describes what makes a correction do less than its action and its scope say. An empty text does not apply.
type Limits struct {
	Exceptions   string
	CurrentScope string // only if it applies to a share of the callers, or some have access again
	Mode         string
	Fallback     string
}

// DescribeLimits returns the limits of a correction, for people.
func DescribeLimits(c *correction.Correction) Limits {
	limits := Limits{Fallback: c.Fallback}
	if c.Except != nil {
		limits.Exceptions = c.Except.Spared()
	}
	whole := correction.Correction{Kind: c.Kind, Params: c.Params, Scope: c.Scope, Except: c.Except}
	if current := c.Reaches(); current != whole.Reaches() {
		limits.CurrentScope = current
	}
	if c.Mode == correction.Shadow {
		limits.Mode = "Shadow mode, which only counts requests"
	}
	return limits
}
