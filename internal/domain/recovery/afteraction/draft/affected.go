package draft

import (
	"cmp"
	"slices"
	"time"

	"andon/api"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery/account"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// This file says what happened, to whom, why and when. Filings and the oversight report share these facts.

// maxDescription is how many characters of an incident's description the first page shows.
const maxDescription = 1000

func sayUnknown(item, text string) []api.Sentence { return []api.Sentence{{Text: text, Unknown: item}} }

func (f *Facts) describeEvent() []api.Sentence {
	switch {
	case f.Review.Findings.Description != "":
		return makeSentences(words.EndSentence(f.Review.Findings.Description))
	case f.Description != "":
		return makeSentences(words.EndSentence("The incident was opened with this description: “" + words.Shorten(f.Description, maxDescription) + "”"))
	}
	return sayUnknown("description", "No description of what happened has been recorded.")
}

// ListCauses returns the cause in the postmortem's findings, or else the incident's confirmed hypotheses.
func ListCauses(findings *api.AfterActionFindings, hypotheses []string) []string {
	if findings.Cause != "" {
		return []string{findings.Cause}
	}
	return hypotheses
}

func (f *Facts) describeAffected() []api.Sentence {
	out := makeSentences(words.EndSentence(f.Review.Findings.Affected))
	if len(f.Found) > 0 { // Unless the harm is serious, these counts are enough.
		out = append(out, makeSentences(slicesx.Map(f.Found, describeFinding)...)...)
		if !incident.FloorOf(f.Harms).Worse(incident.Sev3) && len(f.Filings) == 0 {
			return append(out, makeSentences(f.describeRestricted())...)
		}
	}
	if f.Review.Findings.Affected == "" {
		out = append(out, sayUnknown("affected", "Who was harmed, and how many people, has not been recorded.")...)
	}
	text := describeServed(f.Served)
	if f.Served == nil && len(f.Orgs) > 0 {
		text += " The incident's record names " + account.NameSome("organization", f.Orgs) + ", but others may have been affected too."
	}
	return append(out, makeSentences(text, f.describeRestricted())...)
}

func (f *Facts) describeRestricted() string {
	if f.Served == nil {
		return ""
	}
	return f.Served.Restricted.Describe()
}

// CountServed returns a phrase such as "at least 18 requests from 2 organizations".
func CountServed(x *api.Served) string {
	text := x.Qualify(words.Plural(x.Requests, "request"))
	switch {
	case x.Orgs == 0:
		return text
	case x.Unattributed > 0:
		return text + " from " + words.Plural(x.Orgs, "organization") + " and from unidentified callers"
	}
	return text + " from " + words.Plural(x.Orgs, "organization")
}

func describeServed(x *api.Served) string {
	if !x.IsCounted() {
		return "The number of requests during the incident is unknown, because the gateways' records of that time are missing or incomplete."
	}
	subject := "the affected models"
	if x.IsOfAllModels {
		subject = "all models together"
	}
	period := "From " + formatPeriod(cmp.Or(x.CountedFrom, x.From), cmp.Or(x.CountedUntil, x.Until))
	text := period + ", " + subject + " answered " + CountServed(x) + "."
	if x.Of != "" {
		text = period + ", gateways served " + CountServed(x) + ", counting only " + x.Of + "."
	}
	shares := slicesx.Map(x.Largest, func(o api.ServedOrg) string { return o.Org + " (" + words.Plural(o.Requests, "request") + ")" })
	if x.Orgs > int64(len(shares)) {
		text += " The most came from " + words.And(shares) + "."
	} else if x.Orgs > 0 {
		text += " We served " + words.And(shares) + "."
	}
	if x.Requests > 0 {
		text += " This counts every request, whether or not it caused harm."
	}
	if x.IsIncomplete {
		text += " The request records do not cover the whole period."
	}
	if !x.CountedFrom.IsZero() {
		text += " This period is longer than the incident, because only totals by hour or day remain."
	}
	if x.ConfirmedFor != "" {
		text += " These counts were confirmed for the report under " + x.ConfirmedFor + "."
	}
	return text
}

// formatPeriod has seconds if whole minutes would make a short period seem much longer or shorter.
func formatPeriod(from, until time.Time) string {
	layout := timeLayouts["minute"]
	if until.Sub(from) < time.Hour {
		layout = timeLayouts["second"]
	}
	return from.UTC().Format(layout) + " to " + until.UTC().Format(layout)
}

var timeLayouts = map[string]string{"year": "2006", "month": "2006-01", "day": time.DateOnly, "hour": "2006-01-02, in the hour from 15:04 UTC",
	"minute": "2006-01-02 15:04 UTC", "second": "2006-01-02 15:04:05 UTC"}

// FormatTimeSet formats one of an incident's times as precisely as it is known.
func FormatTimeSet(t incident.TimeSet) string { return t.Value.UTC().Format(timeLayouts[t.Precision]) }

// FormatWhen returns a phrase such as "on 2026-11-20 12:00 UTC" or "in 2026-11 (estimated)".
func FormatWhen(t incident.TimeSet) string {
	if t.Precision == "second" {
		t.Precision = "minute"
	}
	text := "on " + FormatTimeSet(t)
	if t.Precision == "year" || t.Precision == "month" {
		text = "in " + FormatTimeSet(t)
	}
	if t.Status == estimated {
		text += " (estimated)"
	}
	return text
}

func (f *Facts) describePeriod() []api.Sentence {
	return slices.Concat(f.describeStart(), f.describeEnd())
}

func (f *Facts) describeStart() []api.Sentence {
	in := &f.Measured
	start, hasStart := f.Times["started_at"]
	switch {
	case in.Detected.IsZero():
		return nil
	case !hasStart && f.Served != nil && f.Served.BeganWithFirst:
		return makeSentences("The first of these requests was served on " + formatMinute(f.Served.From) +
			", and the incident was detected on " + formatMinute(in.Detected) + ".")
	case !hasStart && !f.findFirstRequest().IsZero():
		return makeSentences("The earliest request that we found was on " + formatMinute(f.findFirstRequest()) +
			", and the incident was detected on " + formatMinute(in.Detected) + ".")
	case !hasStart:
		return sayUnknown("started_at", "The incident was detected on "+formatMinute(in.Detected)+", and its start is not known.")
	}
	text := "The incident began " + FormatWhen(start) + ", and was detected on " + formatMinute(in.Detected)
	if isPrecise := start.Precision == "minute" || start.Precision == "second"; isPrecise && in.Detected.Sub(start.Value) >= time.Minute {
		text += ", " + account.SpellDuration(in.Detected.Sub(start.Value)) + " later"
	}
	return makeSentences(text + ".")
}

// describeEnd tells the end of the harm from the resolution, which ends the response.
func (f *Facts) describeEnd() []api.Sentence {
	end, hasEnd := f.Times["ended_at"]
	switch {
	case hasEnd && f.Ended.IsZero():
		return makeSentences("It ended " + FormatWhen(end) + ", but the response is not finished yet.")
	case hasEnd:
		return makeSentences("It ended " + FormatWhen(end) + ".")
	case f.Ended.IsZero():
		return sayUnknown("ended_at", "It is not resolved yet, and no end has been recorded.")
	}
	return sayUnknown("ended_at", "It was resolved on "+formatMinute(f.Ended)+". The time at which it ended has not been recorded.")
}
