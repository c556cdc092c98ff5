package correction

import "andon/internal/lib/sensitive"

// NeedsBuiltin is the feature that a gateway has the detectors "secrets" and "personal-data". A configured
// detector of the same name takes precedence, so the code that accepts a filter adds the feature to
// Correction.Needs only if no gateway has one.
const NeedsBuiltin = "filter.builtin"

// NamesBuiltin reports whether the filter's detector has the name of a built-in one. f may be nil.
func (f *Filter) NamesBuiltin() bool { return f != nil && sensitive.IsDetector(f.Detector) }

// locatesMatches reports whether the detector can tell where in a text its matches are.
func (f *Filter) locatesMatches() bool { return f.Detector == DetectorPatterns || f.NamesBuiltin() }

// requiresBuiltin reports whether a filter does something that a classifier of the same name cannot.
func requiresBuiltin(c *Correction) bool {
	f := c.Params.Filter
	return f.NamesBuiltin() && (f.Action == redact || f.In != nil || f.Arguments != nil)
}

// withoutBuiltin replaces a built-in detector by its expressions.
func withoutBuiltin(c *Correction) string {
	if !c.Params.Filter.NamesBuiltin() {
		return ""
	}
	f := *c.Params.Filter
	f.Regexps = sensitive.ListUnchecked(f.Detector)
	beyond := "also matches invalid numbers of the same shape"
	if f.Detector == sensitive.Secrets {
		beyond = "also matches presigned links and placeholders for secrets"
		if f.Action == redact { // Such a gateway cannot block a private key while it redacts other secrets.
			f.Regexps = append(f.Regexps, sensitive.SecretRests...)
			beyond += ", and long runs of Base64 characters"
		}
	}
	f.Detector, f.Exact, f.Threshold, f.OnError = DetectorPatterns, true, 0, ""
	c.Params.Filter = &f
	return beyond
}
