package casework

import (
	"slices"
	"strings"

	"andon/correction"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
)

// namesUser reports whether users has a user in any spelling; "" stands for any.
func namesUser(users []string, user string) bool {
	return user == "" || slices.Contains(slicesx.Map(users, correction.FoldUser), correction.FoldUser(user))
}

// matches is Incident.Matches, and also finds the users of the subject in any spelling.
func matches(in *incident.Incident, words []string) bool {
	users := slicesx.Map(in.Subject.Users, correction.FoldUser)
	return !slices.ContainsFunc(words, func(w string) bool {
		f := correction.FoldUser(w)
		return !in.Matches([]string{w}) && (f == "" || !slices.ContainsFunc(users, func(u string) bool { return strings.Contains(u, f) }))
	})
}

// fitsSubject reports whether a correction may have been applied for an incident with this subject. An incident that
// was created to read a transcript often names nothing, and rejecting the paused session links its stop to no incident.
func fitsSubject(c *correction.Correction, who *incident.Subject) bool {
	stopsSession := c.Action() == correction.ActionStop && len(c.Scope.Sessions) > 0
	return reaches(c, who) || stopsSession && len(who.All()) == 0
}

// reaches reports whether a correction is a stop or a block of what a subject names. If the subject names
// callers, it must be certain that the correction reaches one of them: lists, conditions, shares and
// exceptions leave that open. Otherwise, restricting a part of its models or orgs is enough.
func reaches(c *correction.Correction, who *incident.Subject) bool {
	if action := c.Action(); action != correction.ActionStop && action != correction.ActionBlock {
		return false
	}
	const compared = correction.DimModels | correction.DimVersions | correction.DimSurfaces |
		correction.DimOrgs | correction.DimUsers | correction.DimKeys | correction.DimSessions | correction.DimIPs
	scope, named := &c.Scope, false
	callers := len(who.Users)+len(who.Keys)+len(who.Sessions)+len(who.Networks) > 0
	if callers && (c.Except != nil || c.Share > 0 && c.Share < 1 || !scope.HasOnly(compared)) {
		return false
	}
	for _, d := range []struct {
		scope, subject []string
		ofCallers      bool // the dimension tells callers apart
		names          bool // a common value shows that the correction is about the subject
	}{
		{scope.Models, who.Models, false, c.Kind == correction.Stop},
		{scope.Surfaces, who.Surfaces, false, false},
		{scope.Orgs, who.Orgs, true, true},
		{slicesx.Map(scope.Users, correction.FoldUser), slicesx.Map(who.Users, correction.FoldUser), true, true},
		{scope.Keys, who.Keys, true, true},
		{scope.Sessions, who.Sessions, true, true},
		{scope.IPs, who.Networks, true, true},
	} {
		switch {
		case len(d.scope) == 0:
		case slices.ContainsFunc(d.scope, func(v string) bool { return slices.Contains(d.subject, v) }):
			named = named || d.names
		case len(d.subject) > 0, callers && d.ofCallers:
			return false
		}
	}
	return named
}
