package draft

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/internal/domain/execution/notice"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery"
	"andon/internal/domain/recovery/account"
	"andon/internal/lib/mention"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// The sentences in this file are for the first page, whose readers do not operate Andon. They name no record, no
// account and no end user.

// maxOnFirstPage is how many models, organizations or kinds of correction a sentence names.
const maxOnFirstPage = 5

func formatMinute(t time.Time) string { return t.UTC().Format("2006-01-02 15:04 UTC") }

func makeSentences(texts ...string) (out []api.Sentence) {
	for _, text := range texts {
		if text != "" {
			out = append(out, api.Sentence{Text: text})
		}
	}
	return out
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
	out := slices.Concat(makeSentences(f.describeExposed()), f.describeEvent(),
		makeSentences(words.Join(" ", harms, f.describeModels(), f.describeFirstSign())), f.describeAffected(),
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

// describeFirstSign says how the problem was found, unless that would name a record or an end user.
func (f *Facts) describeFirstSign() string {
	text := f.Account.DescribeFinding()
	if len(mention.FindInternal(text, f.Users...)) > 0 {
		return ""
	}
	return text
}

func (f *Facts) describeModels() string {
	if len(f.Models) == 0 {
		return ""
	}
	return "It affected " + account.NameSome("model", f.Models) + "."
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
		return name + " was sent " + account.SpellDuration(f.SentAt.Sub(f.DueAt)) + " late, on " + formatMinute(f.SentAt) + "."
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

// describeResponse says which corrections were applied, how soon, whether they worked, and whether they have ended.
func (f *Facts) describeResponse() []api.Sentence {
	if len(f.Corrections) == 0 {
		return makeSentences("No correction was applied.", f.describeTests(), f.describeServing(), f.describeWhoWasTold())
	}
	return makeSentences(words.Join(" ", f.describeApplied(), f.describeFirstCorrection(), f.describeRelapses(), f.describeMainTimes()),
		f.describeDoubtful(), f.describeTests(), words.Join(" ", f.Account.DescribeRestrictions(), f.describeServing()),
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
		return "Restrictions began " + account.SpellDuration(first.Ordered.Sub(in.Detected)) + " after the incident was detected."
	}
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
