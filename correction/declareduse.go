package correction

// declared reports whether a correction prohibits a use that callers declare.
func (c *Correction) declared() bool { return c.Kind == Use && c.Params.Basis != inferred }

// NeedsDeclaredUse reports whether a correction restricts only callers who declare a use case, so that a caller
// escapes it by declaring none.
func (c *Correction) NeedsDeclaredUse() bool {
	if c.declared() {
		return true
	}
	return len(c.Scope.UseCases) > 0 && c.Scope.Unknown != "include" && c.Action() != ActionAllowOnly
}

// IsNegligible reports whether a correction restricts almost no request to a model: it is in shadow mode, needs a
// declared use case, or is a stop at L0.
func (c *Correction) IsNegligible() bool {
	return c.Mode == Shadow || c.NeedsDeclaredUse() || c.Level() == 0
}
