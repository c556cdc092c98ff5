package incident

import (
	"slices"
	"time"

	"andon/internal/lib/slicesx"
)

// Since returns since when corrections, actuators or revocations have contained an incident; zero if none has. After it
// began again, those that had ended before do not count.
// A correction that needs a declared use counts only if nothing else does.
func (f *Facts) Since(in *Incident) time.Time {
	all := slices.Concat(f.Corrections, f.Actuators, f.Revocations)
	if slices.ContainsFunc(all, func(c Held) bool { return c.DeclaredOnly }) {
		if since := findFirstStart(in, slicesx.Filter(all, Held.restrictsUndeclared)); !since.IsZero() {
			return since
		}
	}
	return findFirstStart(in, all)
}

// restrictsUndeclared reports whether a correction may restrict the incident's callers whatever they declare.
func (c Held) restrictsUndeclared() bool { return !c.DeclaredOnly && !c.OtherModels }

// findDeclaredOnly returns an active correction that needs a declared use, if nothing else restricts the incident's
// callers; otherwise "".
func (f *Facts) findDeclaredOnly() string {
	active := slicesx.Filter(slices.Concat(f.Corrections, f.Actuators, f.Revocations), func(c Held) bool { return c.Stands })
	if slices.ContainsFunc(active, func(c Held) bool { return c.restrictsUndeclared() && !c.Since.IsZero() }) {
		return ""
	}
	return slicesx.Find(active, func(c Held) bool { return c.DeclaredOnly }).ID
}

func findFirstStart(in *Incident, all []Held) time.Time {
	var first time.Time
	for _, c := range all {
		counts := !c.Since.IsZero() && (c.Stands || c.Until.After(in.again))
		if counts && (first.IsZero() || c.Since.Before(first)) {
			first = c.Since
		}
	}
	return first
}
