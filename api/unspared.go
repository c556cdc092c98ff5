package api

// Unspared returns what the correction's warnings say about exceptions that spare nobody.
func (c Correction) Unspared() (out []string) {
	for _, w := range c.Warnings {
		if w.Code == "spares_nobody" {
			out = append(out, w.Detail)
		}
	}
	return out
}
