package correction

// countsUncached reports whether a limit does not count cached prompt tokens. Release 4d5ee7b
// has no such metric.
func countsUncached(c *Correction) bool { return c.Kind == Rate && c.Params.Metric == uncachedInput }

// withCached counts all input tokens, which include the uncached ones.
func withCached(c *Correction) string {
	c.Params.Metric = "input_tokens"
	return "also counts cached input tokens"
}
