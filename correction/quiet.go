package correction

// checkQuiet refuses quiet mode where callers would learn of the correction anyway.
func (c *Correction) checkQuiet() *FieldError {
	switch f := c.Params.Filter; {
	case !c.Quiet:
	case c.LegalOrder != "":
		return wrong("quiet", "A correction with a legal order cannot be quiet, because its refusals must name the order. Remove one of the two options.")
	case f != nil && f.Direction != "input":
		return wrong("quiet", "An output filter cannot be quiet, because the position of the cut reveals the match. Use the direction input.")
	case f != nil && f.Action != "block", c.Params.Action == acknowledge:
		return wrong("quiet", "A quiet correction must refuse requests immediately. Use the action block.")
	case f == nil && c.Kind != Access && c.Kind != Use:
		return wrong("quiet", "Only a block, an allowlist, a prohibited use or an input filter can be quiet. Remove this option.")
	case c.Fallback != "" && c.Fallback != NoFallback:
		return wrong("quiet", "A correction with a fallback cannot be quiet, because callers see that another model responds. Remove one of the two options.")
	}
	return nil
}
