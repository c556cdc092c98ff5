package correction

import "andon/internal/lib/sensitive"

// NamesBuiltin reports whether the filter's detector has the name of a built-in one. f may be nil.
func (f *Filter) NamesBuiltin() bool { return f != nil && sensitive.IsDetector(f.Detector) }

// locatesMatches reports whether the detector can tell where in a text its matches are.
func (f *Filter) locatesMatches() bool { return f.Detector == DetectorPatterns || f.NamesBuiltin() }

// RequiresBuiltin reports whether the filter does something that a classifier of the same name cannot. f may be nil.
func (f *Filter) RequiresBuiltin() bool {
	return f.NamesBuiltin() && (f.Action == redact || f.In != nil || f.Arguments != nil)
}
