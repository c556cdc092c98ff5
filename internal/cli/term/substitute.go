package term

// AcceptsSubstitute reports whether err asks to accept what an endpoint enforces instead of a
// correction, and the operator does. Without a terminal, only yes accepts it.
func (c *Command) AcceptsSubstitute(err error, yes bool) bool {
	p, ok := err.(*Problem)
	if !ok || p.Code != "older_gateways" {
		return false
	}
	return yes || c.Interactive && c.Output != "json" && c.Confirm(Tidy(p.Detail)+" Continue?")
}
