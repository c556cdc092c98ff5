package filing

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"andon/api"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery/account"
	"andon/internal/domain/recovery/afteraction/document"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
)

// Period is the time in which an incident's requests are counted.
type Period struct {
	From, Until time.Time

	start          string // what From is, in a sentence
	end            string // the same for Until
	hasStart       bool   // the incident's start is recorded
	isInexact      bool
	beganWithFirst bool // From is when the first matching request was served
}

// FindPeriod returns the time from the incident's start until its end or containment. While the start is not
// recorded, the first sign of the incident takes its place. While the incident goes on, the period ends now.
func (h *Header) FindPeriod(now time.Time) Period {
	p := Period{From: h.openedAt, Until: now, start: "when we first noticed the incident", end: "the time of writing", isInexact: true}
	for _, name := range []string{"first_signal_at", "detected_at", "aware_at"} {
		p.From = pickEarliest(p.From, h.times[name].Value)
	}
	if t, isSet := h.times["started_at"]; isSet {
		p.From, p.start = t.Value, "the start of the incident"
		p.hasStart, p.isInexact = true, !isExact(t)
	}
	if slices.Contains([]incident.Status{incident.StatusContained, incident.StatusRecovering, incident.StatusResolved, incident.StatusClosed}, h.status) {
		p.endAt(h.times["resolved_at"], "its resolution", now)
		p.endAt(h.findContainment(), "its containment", now)
	}
	p.endAt(h.times["ended_at"], "its end", now)
	p.Until = timex.Later(p.Until, p.From.Add(time.Second))
	return p
}

// HasStart reports whether an operator has recorded the incident's start.
func (p *Period) HasStart() bool { return p.hasStart }

// BeginWith moves the start of the period back to the first matching request, unless the incident's start is recorded.
func (p *Period) BeginWith(first time.Time) {
	if !p.hasStart && !first.IsZero() && first.Before(p.From) {
		p.From = first.Truncate(time.Second)
		p.start = "when the first of these requests was served"
		p.beganWithFirst = true
	}
}

// IsCountedBy reports whether earlier counts were made for this period.
func (p *Period) IsCountedBy(x *api.Served) bool {
	return x.Until.Equal(p.Until) && (x.From.Equal(p.From) || x.BeganWithFirst && !p.hasStart)
}

// findContainment returns when the incident was declared contained. A time that was inferred from its first
// correction is too early, because requests may have been served until a later one.
func (h *Header) findContainment() incident.TimeSet {
	t := h.times["contained_at"]
	if (t.Inferred || t.Auto) && t.At.After(t.Value) {
		t.Value, t.Precision = t.At.Truncate(time.Second), "second"
	}
	return t
}

// endAt ends the period with the last moment that a time can stand for. It ignores a time before the start.
func (p *Period) endAt(t incident.TimeSet, name string, now time.Time) {
	if end := findEnd(t); !t.Value.IsZero() && end.After(p.From) {
		p.Until, p.end = pickEarliest(end, now), name
		p.isInexact = p.isInexact || !isExact(t)
	}
}

func isExact(t incident.TimeSet) bool {
	return t.Status == known && (t.Precision == "minute" || t.Precision == "second")
}

func findEnd(t incident.TimeSet) time.Time {
	switch t.Precision {
	case "year":
		return t.Value.AddDate(1, 0, 0)
	case "month":
		return t.Value.AddDate(0, 1, 0)
	case "day":
		return t.Value.AddDate(0, 0, 1)
	case "hour":
		return t.Value.Add(time.Hour)
	case "minute":
		return t.Value.Add(time.Minute)
	}
	return t.Value.Add(time.Second)
}

// Exposure says whose requests an incident has affected in a period.
type Exposure struct {
	Period
	ByOrg        map[string]int64 // "" has the requests without an organization; nil: no records could be read
	CompleteFrom time.Time
	HasGaps      bool
	Of           string // as in api.Served
	Restricted   *api.RestrictedRequests

	// These are set if ByOrg counts the whole hours or days around the period.
	CountedFrom  time.Time
	CountedUntil time.Time
}

// startsLate reports whether the records lack the beginning of the period.
func (x *Exposure) startsLate() bool { return x.CompleteFrom.After(x.From) }

func (x *Exposure) isIncomplete() bool { return x.HasGaps || x.startsLate() }

// formatTime formats a time of the period. It gives seconds if the period's records would otherwise seem empty.
func (x *Exposure) formatTime(t time.Time) string {
	if x.Until.Sub(timex.Later(x.From, x.CompleteFrom)) < 2*time.Minute {
		return t.UTC().Format("2006-01-02 15:04:05 UTC")
	}
	return FormatTime(t)
}

func (x *Exposure) describePeriod() string {
	text := "from " + x.formatTime(x.From) + " (" + x.start + ") to " + x.formatTime(x.Until) + " (" + x.end + ")"
	if !x.CountedFrom.IsZero() {
		text += ", and also the other requests between " + FormatTime(x.CountedFrom) + " and " + FormatTime(x.CountedUntil) + ", because only totals by hour or day remain"
	}
	return text
}

func (x *Exposure) describeCoverage() string {
	switch {
	case x.startsLate() && !x.CompleteFrom.Before(x.Until):
		return "Our request records are incomplete for this whole period, so the number of further requests is unknown."
	case x.startsLate():
		text := "Our request records cover only the time from " + x.formatTime(x.CompleteFrom) + " onward"
		if x.HasGaps {
			text += ", and may have gaps"
		}
		return text + ". The number of earlier requests is unknown."
	case x.HasGaps:
		return "Our request records for this period may have gaps, so the number of further requests is unknown."
	}
	return "Our request records cover this whole period."
}

// listOrgs returns the organizations that were served, the most requests first.
func (x *Exposure) listOrgs() []string {
	orgs := slices.DeleteFunc(slices.Collect(maps.Keys(x.ByOrg)), func(org string) bool { return org == "" })
	slices.SortFunc(orgs, func(a, b string) int { return cmp.Or(cmp.Compare(x.ByOrg[b], x.ByOrg[a]), cmp.Compare(a, b)) })
	return orgs
}

// maxLargest is how many organizations the sums of an exposure name.
const maxLargest = 5

// Sum returns the totals that every document states, or nil if no records could be read.
func (x *Exposure) Sum(models []string) *api.Served {
	if x.ByOrg == nil {
		return nil
	}
	orgs := x.listOrgs()
	sum := &api.Served{From: x.From.UTC(), Until: x.Until.UTC(), Orgs: int64(len(orgs)), Unattributed: x.ByOrg[""],
		IsIncomplete: x.isIncomplete(), IsOfAllModels: len(models) == 0 && x.Of == "",
		Of: x.Of, BeganWithFirst: x.beganWithFirst, Restricted: x.Restricted}
	sum.CountedFrom = x.CountedFrom.UTC()
	sum.CountedUntil = x.CountedUntil.UTC()
	sum.IsEstimated = !x.CountedFrom.IsZero() || x.isInexact || sum.IsIncomplete || sum.IsOfAllModels
	for _, n := range x.ByOrg {
		sum.Requests += n
	}
	for _, org := range orgs[:min(len(orgs), maxLargest)] {
		sum.Largest = append(sum.Largest, api.ServedOrg{Org: org, Requests: x.ByOrg[org]})
	}
	return sum
}

// FindConfirmed returns the counts that an operator has confirmed in the newest filing that has any, or nil. A later
// text for the same field of the same regime replaces them.
func (g *Group) FindConfirmed() *api.Served {
	for _, f := range slices.Backward(g.Filings) {
		if f.Confirmed != nil && g.findLastText(f) == f.Confirmed.Commitment {
			served := *f.Confirmed.Served
			served.IsEstimated = false
			served.ConfirmedFor = NameLaw(f.Regime.Name)
			return &served
		}
	}
	return nil
}

// findLastText returns the commitment of the newest text for the field in which a filing's counts were confirmed.
func (g *Group) findLastText(confirmed *Filing) (commitment string) {
	for _, f := range g.Filings {
		if text, isWritten := f.Texts[confirmed.Confirmed.Field]; isWritten && f.Regime.Name == confirmed.Regime.Name {
			commitment = text
		}
	}
	return commitment
}

// namesCustomers reports whether the recipient may learn who the customers are. The recipient of a regime that a plan
// defines is often a customer itself.
func (w writer) namesCustomers() bool { return w.Regime.IsBuiltIn() && !w.Regime.Public }

func (w writer) writeExposure() {
	x := &w.Exposure
	harmed := ""
	if text := w.Facts.Review.Findings.Affected; w.mayQuote("affected", text) {
		harmed = words.EndSentence(document.Plain(text))
	}
	fill := Fill{Text: harmed, Certainty: known, Served: x.Sum(w.Facts.Models), Notes: w.fills["affected"].Notes}
	if !x.hasStart && !x.beganWithFirst {
		fill.Notes = append(fill.Notes, "The incident's start is not recorded, so earlier requests are not counted. To record it: "+w.suggestTime("started_at"))
	}
	if fill.Served == nil {
		fill.Certainty = unknown
		fill.Notes = append(fill.Notes, "No gateway has answered with request records. Try again when the gateways are connected, or write the field yourself.")
		w.fills["affected"] = fill
		return
	}
	if fill.Served.IsEstimated {
		fill.Certainty = estimated
	}
	if fill.Served.IsOfAllModels {
		fill.Notes = append(fill.Notes, "The incident names no model, so the requests of all models are counted.")
	}
	if orgs := x.listOrgs(); len(orgs) > 0 && !w.namesCustomers() {
		fill.Notes = append(fill.Notes, "This recipient is not told which organizations were served: "+words.Few(orgs, 20)+".")
	}
	fill.Notes = append(fill.Notes, "Gateways delete old records, so confirm the counts to keep them.")
	fill.Text = words.Join("\n", harmed, w.describeExposure(fill.Certainty))
	fill.Confirmed = words.Join("\n", harmed, w.describeExposure(known))
	w.fills["affected"] = fill
}

func (w writer) describeExposure(certainty string) string {
	x := &w.Exposure
	total := x.Sum(w.Facts.Models).Requests
	count := func(n int64) string {
		switch {
		case x.isIncomplete() && n == 0:
			return "none in our records (the true number is unknown)"
		case x.isIncomplete():
			return "at least " + words.Number(n) + " (" + certainty + ")"
		case !x.CountedFrom.IsZero():
			return "at most " + words.Number(n) + " (" + certainty + ")"
		}
		return words.Number(n) + " (" + certainty + ")"
	}
	orgs := x.listOrgs()
	var lines []string
	if len(orgs) > 0 || total == 0 {
		lines = append(lines, "Organizations served during the incident: "+count(int64(len(orgs)))+".")
	}
	lines = append(lines, "Requests answered during the incident: "+count(total)+".")
	if len(orgs) > 0 && w.namesCustomers() {
		var shares []string
		for _, org := range orgs {
			shares = append(shares, document.Plain(org)+" ("+words.Plural(x.ByOrg[org], "request")+")")
		}
		lines = append(lines, "Our records show that we served "+words.And(shares)+".")
	}
	if n := x.ByOrg[""]; n > 0 {
		lines = append(lines, "We cannot attribute "+words.Plural(n, "request")+" to an organization.")
	}
	method := "These figures count every request answered by " + account.NameModels(w.Facts.Models) + ", whether or not it caused harm, " + x.describePeriod() + "."
	if x.Of != "" {
		method = "These figures count " + document.Plain(x.Of) + ", whether or not they caused harm, " + x.describePeriod() + "."
	}
	return words.Join("\n", append(lines, method+" "+x.describeCoverage(), x.Restricted.Describe())...)
}
