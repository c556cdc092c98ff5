package draft

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/execution/notice"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery"
	"andon/internal/domain/recovery/measure"
	"andon/internal/lib/mention"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
)

// The sentences in this file are for the first page, whose readers do not operate Andon. They name no record, no
// account and no end user.

// maxOnFirstPage is how many models, organizations or kinds of correction a sentence names.
const maxOnFirstPage = 5

func formatMinute(t time.Time) string { return t.UTC().Format("2006-01-02 15:04 UTC") }

// SpellDuration returns a rounded duration without abbreviations, such as "5 days".
func SpellDuration(d time.Duration) string {
	count := func(unit time.Duration, name string) string { return words.Plural(int64(d.Round(unit)/unit), name) }
	switch {
	case d < time.Second:
		return "less than a second"
	case d < 2*time.Minute:
		return count(time.Second, "second")
	case d < 2*time.Hour:
		return count(time.Minute, "minute")
	case d < 48*time.Hour:
		return count(time.Hour, "hour")
	}
	return count(24*time.Hour, "day")
}

func makeSentences(texts ...string) (out []api.Sentence) {
	for _, text := range texts {
		if text != "" {
			out = append(out, api.Sentence{Text: text})
		}
	}
	return out
}

// nameSome returns a noun with the names that it stands for, such as "the models a and b".
func nameSome(noun string, names []string) string {
	if len(names) > 1 {
		noun += "s"
	}
	return "the " + noun + " " + words.AndFew(names, maxOnFirstPage)
}

// describeImpact says what harm the incident did, to whom, when, and what has to be reported.
func (f *Facts) describeImpact() []api.Sentence {
	if f.Severity == "" {
		return makeSentences("No incident was opened, so no harm was recorded.", f.Review.Findings.Description, f.describeModels(), f.Review.Findings.Affected)
	}
	harms := DescribeHarms("This "+string(f.Severity)+" incident", f.Harms)
	if len(f.Harms) == 0 && len(f.Found) > 0 {
		harms = "This was a " + string(f.Severity) + " incident."
	}
	out := slices.Concat(f.describeEvent(), makeSentences(words.Join(" ", harms, f.describeModels())), f.describeAffected(),
		f.describePeriod(), makeSentences(f.describeExposure()))
	for _, filing := range f.Filings {
		out = append(out, makeSentences(DescribeFiling(filing))...)
	}
	if len(f.Filings) == 0 && incident.FloorOf(f.Harms).Worse(incident.Sev3) {
		out = append(out, makeSentences("No report to a regulator has been started for this incident.")...)
	}
	return out
}

// DescribeHarms says which harms an incident is known or suspected to involve. subject names the incident.
func DescribeHarms(subject string, harms []incident.Fact) string {
	known := words.And(incident.NameHarms(harms, incident.FactKnown))
	suspected := words.And(incident.NameHarms(harms, incident.FactSuspected))
	switch {
	case known != "" && suspected != "":
		return subject + " involved " + known + ". It may also have involved " + suspected + ", but that is not confirmed."
	case known != "":
		return subject + " involved " + known + "."
	case suspected != "":
		return subject + " may have involved " + suspected + ", but that is not confirmed."
	}
	return subject + " has no recorded harm."
}

func (f *Facts) describeModels() string {
	if len(f.Models) == 0 {
		return ""
	}
	return "It affected " + nameSome("model", f.Models) + "."
}

// describeExposure leaves out a count of zero, which would read as if nobody had been served during the incident.
func (f *Facts) describeExposure() string {
	n := f.measureExposure().Requests
	if n == nil || *n == 0 {
		return ""
	}
	return "After the first signal, the gateways served " + words.Plural(*n, "request") + " that the containment would have restricted."
}

// DescribeFiling says in a sentence whether a report to a regulator was sent in time.
func DescribeFiling(f api.Filing) string {
	name := "The " + strings.ReplaceAll(f.Report, "-", " ") + " report under " + cmp.Or(f.Law, f.Regime)
	if f.Amends != "" {
		name = "The amended" + strings.TrimPrefix(name, "The")
	}
	deadline := formatMinute(f.DueAt)
	if f.Provisional {
		deadline += " (a provisional deadline)"
	}
	switch {
	case f.State == api.FilingNotRequired:
		return name + " is not required."
	case f.State == api.FilingSent && f.Late:
		return name + " was sent " + SpellDuration(f.SentAt.Sub(f.DueAt)) + " late, on " + formatMinute(f.SentAt) + "."
	case f.State == api.FilingSent:
		return name + " was sent on " + formatMinute(f.SentAt) + "."
	}
	text := name + " has not been sent yet."
	if f.Late {
		text = name + " is overdue. It was due on " + deadline + "."
	} else if !f.DueAt.IsZero() {
		text = name + " has not been sent yet, and is due on " + deadline + "."
	}
	if f.Applicability == "undecided" {
		text += " Nobody has decided yet whether it is required."
	}
	return text
}

var kindNouns = map[correction.Kind]string{
	correction.Stop:       "a stop",
	correction.Access:     "an access restriction",
	correction.Rate:       "a usage limit",
	correction.Capability: "a feature restriction",
	correction.Use:        "a restriction of permitted uses",
}

// NameCorrection names a correction by its kind and its models, such as "a stop on the model a". It names no caller.
func NameCorrection(c *correction.Correction) string {
	name := cmp.Or(kindNouns[c.Kind], "a correction")
	switch {
	case c.IsFailover():
		name = "a failover"
	case c.Action() == correction.ActionBlock:
		name = "a block"
	case c.Params.Filter != nil:
		name = "a filter"
	}
	if c.Params.Filter.UsesFingerprint() {
		name = "a prompt filter"
	}
	if c.RollsBack != "" {
		name = "a rollback"
	}
	if stopsWholeVersions(c) {
		return name + " on " + nameSome("version", c.Scope.Versions)
	}
	if len(c.Scope.Models) > 0 {
		name += " on " + nameSome("model", c.Scope.Models)
	}
	if c.Action() == correction.ActionAllowOnly { // Its scope has the callers who keep their access.
		return name + " for all but selected callers"
	}
	if !c.CoversWholeModels() {
		name += " for some callers"
	}
	return name
}

// describeResponse says which corrections were applied, how soon, whether they worked, and whether they have ended.
func (f *Facts) describeResponse() []api.Sentence {
	if len(f.Corrections) == 0 {
		return makeSentences("No correction was applied.", f.describeWhoWasTold())
	}
	return makeSentences(words.Join(" ", f.describeApplied(), f.describeFirstCorrection(), f.describeMainTimes()),
		f.describeDoubtful(), f.describeEvals(), f.describeRestrictedPeriod(),
		f.describeEarlyLifts(), f.describeWhoWasTold())
}

// describeEarlyLifts says whether access returned before its conditions were met.
func (f *Facts) describeEarlyLifts() string {
	var unmet []recovery.Unmet
	for i := range f.Corrections {
		unmet = append(unmet, f.Corrections[i].UnmetAtLift...)
	}
	if len(unmet) == 0 {
		return ""
	}
	return "Access was restored although " + CountUnmet(unmet) + "."
}

// CountUnmet returns a clause such as "1 restoration criterion was not met". It counts repeated items once.
func CountUnmet(unmet []recovery.Unmet) string {
	criteria := map[string]bool{}
	evals := map[string]bool{}
	for _, u := range unmet {
		if u.IsEval() {
			evals[u.ID] = true
		} else {
			criteria[u.String()] = true
		}
	}
	var clauses []string
	if len(criteria) == 1 {
		clauses = append(clauses, "1 restoration criterion was not met")
	} else if len(criteria) > 1 {
		clauses = append(clauses, strconv.Itoa(len(criteria))+" restoration criteria were not met")
	}
	if len(evals) > 0 {
		clauses = append(clauses, words.Plural(int64(len(evals)), "eval")+" had not passed")
	}
	return words.And(clauses)
}

func (f *Facts) describeFirstCorrection() string {
	in := &f.Measured
	switch first := in.Restrictions[0]; {
	case in.Detected.IsZero():
		return ""
	case first.Ordered.Before(in.Detected):
		return "Restrictions began before the incident was opened."
	default:
		return "Restrictions began " + SpellDuration(first.Ordered.Sub(in.Detected)) + " after the incident was detected."
	}
}

// describeEvals gives the last result of each eval.
func (f *Facts) describeEvals() string {
	var sentences []string
	for _, e := range f.Evals[:min(len(f.Evals), maxOnFirstPage)] {
		text := "An eval of the fix for " + e.Model + " " + e.State + " on " + formatMinute(e.EndedAt)
		if e.Summary != "" && len(mention.FindInternal(e.Summary)) == 0 {
			text += ": " + e.Summary
		}
		sentences = append(sentences, words.EndSentence(text))
	}
	return words.Join(" ", strings.Join(sentences, " "), f.describeReplacedEvals())
}

// describeReplacedEvals gives the latest failures of evals that were replaced, because a later pass does not undo them.
func (f *Facts) describeReplacedEvals() string {
	var sentences []string
	omitted := max(0, len(f.ReplacedEvals)-maxOnFirstPage)
	for _, e := range f.ReplacedEvals[omitted:] {
		text := "An eval of the fix for " + e.Model
		hasPassed := func(other EvalResult) bool {
			return other.State == "passed" && other.Model == e.Model && other.Version == e.Version
		}
		if slices.ContainsFunc(f.Evals, hasPassed) {
			text = "Another eval of the same version of " + e.Model
		}
		text += " had failed on " + formatMinute(e.EndedAt) + " and was replaced"
		if e.Summary != "" && len(mention.FindInternal(e.Summary)) == 0 {
			text += ": " + e.Summary
		}
		sentences = append(sentences, words.EndSentence(text))
	}
	if omitted > 0 {
		sentences = append(sentences, "Before that, "+words.Plural(int64(omitted), "other eval")+" had failed and been replaced.")
	}
	return strings.Join(sentences, " ")
}

func (f *Facts) describeRestrictedPeriod() string {
	from, until := f.Measured.Restricted(f.Now)
	switch {
	case from.IsZero():
		return ""
	case !until.IsZero():
		return "The last restriction ended on " + formatMinute(until) + ", " + SpellDuration(until.Sub(from)) + " after the first began."
	}
	active := f.listActive()
	var ended, restricted []string
	var last time.Time
	for _, model := range f.Models {
		_, end := f.findRestrictedPeriod(model)
		if !end.IsZero() {
			ended = append(ended, model)
			last = timex.Later(last, end)
		} else if slices.ContainsFunc(active, func(c *correction.Correction) bool { return withholdsModel(c, model) }) {
			restricted = append(restricted, model)
		}
	}
	others := slicesx.Filter(active, func(c *correction.Correction) bool {
		return !stopsWholeVersions(c) && !slices.ContainsFunc(restricted, func(model string) bool { return withholdsModel(c, model) })
	})
	text := describeStillActive(others, len(others) < len(active))
	if len(restricted) > 0 {
		text = words.Join(" ", "Access to "+nameSome("model", restricted)+" is still restricted.", text)
	}
	if len(ended) > 0 {
		text = words.Join(" ", "The restrictions on "+nameSome("model", ended)+" ended on "+formatMinute(last)+".", text)
	}
	if versions := f.listRestrictedVersions(); len(versions) > 0 {
		text = words.Join(" ", text, "A restriction still applies to "+nameSome("version", versions)+".")
	}
	return text
}

// listActive returns the corrections that have begun and not ended.
func (f *Facts) listActive() (active []*correction.Correction) {
	for i := range f.Corrections {
		one := measure.Incident{Restrictions: f.Measured.Restrictions[i : i+1]}
		if from, until := one.Restricted(f.Now); !from.IsZero() && until.IsZero() {
			active = append(active, &f.Corrections[i].Correction)
		}
	}
	return active
}

// withholdsModel reports whether a correction keeps callers in general from a model. A filter, a rollback, a failover
// and a block of some users do not.
func withholdsModel(c *correction.Correction, model string) bool {
	isOfModel := len(c.Scope.Models) == 0 || slices.Contains(c.Scope.Models, model)
	isGeneral := c.Action() == correction.ActionAllowOnly || c.Action().Refuses() && c.CoversWholeModels()
	return isOfModel && len(c.Scope.Versions) == 0 && isGeneral && !c.IsFailover()
}

// stopsWholeVersions reports whether a correction stops certain versions for all callers.
func stopsWholeVersions(c *correction.Correction) bool {
	rest := *c
	rest.Scope.Versions = nil
	return c.Action() == correction.ActionStop && len(c.Scope.Versions) > 0 && rest.CoversWholeModels()
}

// describeStillActive returns a sentence such as "A prompt filter is still active.", or "" for no corrections.
// hasOthers means that further active corrections have sentences of their own.
func describeStillActive(active []*correction.Correction, hasOthers bool) string {
	names := words.AndFew(slicesx.AppendUnique([]string(nil), slicesx.Map(active, NameCorrection)...), maxOnFirstPage)
	switch len(active) {
	case 0:
		return ""
	case 1:
		return words.Capital(names) + " is still active."
	}
	noun := "correction"
	if hasOthers {
		noun = "other correction"
	}
	return words.Plural(int64(len(active)), noun) + " are still active: " + names + "."
}

// listRestrictedVersions returns the versions that active corrections name.
func (f *Facts) listRestrictedVersions() (versions []string) {
	for _, c := range f.listActive() {
		versions = slicesx.Union(versions, c.Scope.Versions)
	}
	return versions
}

// findRestrictedPeriod is measure.Incident.Restricted for the corrections that name a model or apply to all models.
// It leaves out those of single versions, which can stay stopped after the model has returned.
func (f *Facts) findRestrictedPeriod(model string) (from, until time.Time) {
	var its measure.Incident
	for i := range f.Corrections {
		scope := &f.Corrections[i].Scope
		isOfModel := len(scope.Models) == 0 || slices.Contains(scope.Models, model)
		if isOfModel && len(scope.Versions) == 0 {
			its.Restrictions = append(its.Restrictions, f.Measured.Restrictions[i])
		}
	}
	return its.Restricted(f.Now)
}

// describeWhoWasTold names the audiences outside the team. A notice counts as sent once it is published, or its
// delivery has finished and reached somebody.
func (f *Facts) describeWhoWasTold() string {
	var sent, queued []string
	for i := range f.Notices {
		n := &f.Notices[i]
		if !n.Released() || n.Audience == notice.Staff {
			continue
		}
		audience := nameAudience(n.Audience)
		switch {
		case n.Public && !n.Exercise, n.Totals != nil && n.Totals.Sent+n.Totals.Answered > 0:
			sent = slicesx.AppendUnique(sent, audience)
		case n.Totals == nil:
			queued = slicesx.AppendUnique(queued, audience)
		}
	}
	var sentences []string
	if len(sent) > 0 {
		sentences = append(sentences, "Andon sent notices to "+words.And(sent)+".")
	}
	if len(queued) > 0 {
		sentences = append(sentences, "Andon has not finished delivering notices to "+words.And(queued)+".")
	}
	return cmp.Or(strings.Join(sentences, " "), "Nobody outside the team has been sent a notice through Andon.")
}

var audienceNames = map[string]string{notice.Dependants: "dependent systems", notice.Named: "named contacts", notice.Public: "the public"}

func nameAudience(audience string) string { return cmp.Or(audienceNames[audience], audience) }
