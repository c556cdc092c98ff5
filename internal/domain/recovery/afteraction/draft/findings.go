package draft

import (
	"cmp"
	"time"

	"andon/correction"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery/account"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// describeFinding says what a search found or whom a change affected, and which customers the requests came from.
func describeFinding(x incident.Finding) string {
	text := x.Describe()
	if x.Kind == incident.FindingSearch {
		text = "We searched for related callers. " + text
	}
	shares := slicesx.Map(x.Customers[:min(len(x.Customers), maxOnFirstPage)], func(c incident.CustomerCounts) string {
		return c.Org + " (" + words.Plural(c.Requests, "request") + ")"
	})
	switch {
	case len(shares) == 0:
		return text
	case x.Orgs > int64(len(shares)):
		return text + " The most came from " + words.And(shares) + "."
	}
	return text + " They came from " + words.And(shares) + "."
}

// findFirstRequest returns the time of the earliest request in the findings, or the zero time.
func (f *Facts) findFirstRequest() (first time.Time) {
	for _, x := range f.Found {
		if !x.First.IsZero() && (first.IsZero() || x.First.Before(first)) {
			first = x.First
		}
	}
	return first
}

// describeApplied says which corrections were applied, such as "We blocked 11 users and the prompt."
func (f *Facts) describeApplied() string {
	var blocked, others []string
	var prompts int64
	for i := range f.Corrections {
		c := &f.Corrections[i]
		switch users := c.countBlockedUsers(); {
		case users > 0: // Blocks can overlap, so their users are not added up.
			blocked = append(blocked, words.Plural(users, "user"))
		case c.Mode != correction.Shadow && c.Params.Filter.UsesFingerprint() && c.Params.Filter.Action == "block":
			prompts++
		default:
			others = append(others, c.Name())
		}
	}
	if len(blocked) > 1 {
		blocked = []string{words.Plural(int64(len(blocked)), "group") + " of users (" + words.AndFew(blocked, maxOnFirstPage) + ")"}
	}
	if prompts == 1 {
		blocked = append(blocked, "the prompt")
	} else if prompts > 1 {
		blocked = append(blocked, "prompts with "+words.Plural(prompts, "filter"))
	}
	names := words.AndFew(slicesx.AppendUnique([]string(nil), others...), maxOnFirstPage)
	switch {
	case len(blocked) == 0 && len(others) == 1:
		return "We applied " + names + "."
	case len(blocked) == 0:
		return "We applied " + words.Plural(int64(len(others)), "correction") + ": " + names + "."
	case len(others) == 0:
		return "We blocked " + words.And(blocked) + "."
	}
	return "We blocked " + words.And(blocked) + ". We also applied " + names + "."
}

// countBlockedUsers returns how many users a correction blocks, or 0 if it does something else or that is not known.
func (c *Correction) countBlockedUsers() int64 {
	unscoped := c.Correction // This shows whether an exception or a share spares anybody.
	unscoped.Scope = correction.Scope{Models: []string{"any"}}
	switch {
	case c.Action() != correction.ActionBlock || c.Mode == correction.Shadow || !unscoped.CoversWholeModels():
		return 0
	case c.Scope.HasOnly(correction.DimUsers | correction.DimOrgs):
		return int64(len(c.Scope.Users))
	case c.Scope.HasOnly(correction.DimLists|correction.DimOrgs) && c.ListSize.Dimension == "users":
		return cmp.Or(c.ListSize.InScope, c.ListSize.Entries)
	}
	return 0
}

// describeRelapses says when a containment has not held.
func (f *Facts) describeRelapses() (text string) {
	for _, relapse := range f.Account.Relapses {
		text = words.Join(" ", text, relapse.Describe())
	}
	return text
}

// describeMainTimes says how long it took to contain and to resolve the incident, as far as that has happened.
func (f *Facts) describeMainTimes() string {
	from := f.Measured.Detected
	origin := "its detection"
	var times []string
	if c := f.Account.Containment; c != nil {
		from = c.From
		origin = c.Origin
		times = append(times, account.SpellDuration(c.Took)+" to contain")
	}
	if !from.IsZero() && !f.Ended.Before(from.Truncate(time.Second)) { // An incident's times are cut to seconds.
		times = append(times, account.SpellDuration(f.Ended.Sub(from))+" to resolve")
	}
	if len(times) == 0 {
		return ""
	}
	return "From " + origin + ", the incident took " + words.And(times) + "."
}
