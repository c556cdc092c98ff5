package effect

import "andon/correction"

// ActsOnResponses reports whether a correction also applies to the model that a response names. That is true of a stop
// at L2 or above. A failover is about one deployment's health, so the model's name means nothing to it.
func ActsOnResponses(c *correction.Correction) bool {
	return c.Kind == correction.Stop && c.Level() >= 2 && !c.IsFailover()
}
