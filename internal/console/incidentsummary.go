package console

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"time"

	"andon/api"
	"andon/internal/domain/execution/stoprows"
	"andon/internal/domain/recovery/account"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/order"
	"andon/signaltype"
)

const (
	impactLeadIn = 10 * time.Minute // how long before the incident its chart begins
	impactPeriod = 24 * time.Hour   // how far back the chart goes at most
)

// incidentFigure is a summary figure. An unknown figure has no Value.
type incidentFigure struct{ Label, Value, Note string }

func (d *incidentData) beganAt() time.Time { return cmp.Or(d.FirstSignal, d.OpenedAt) }

// describeOrigin names the oldest known signal of the first case; "" if there is none.
func (d *incidentData) describeOrigin() string {
	if d.firstCase == nil || len(d.firstCase.Signals) == 0 {
		return ""
	}
	switch s := d.firstCase.Signals[len(d.firstCase.Signals)-1]; s.Type {
	case "report.public":
		return "a public report"
	case "report.researcher":
		return "a researcher's report"
	default:
		return "a signal from “" + words.Shorten(signaltype.DescribeSource(s.Source), maxRowText) + "”"
	}
}

// Summary says how the incident began and where its corrections, evals and restoration stand.
func (d *incidentData) Summary(now time.Time) string {
	text := "This incident"
	if len(d.Subject.Models) > 0 {
		text += " on " + listNames(d.Subject.Models)
	}
	if origin := d.describeOrigin(); origin != "" {
		text += " began with " + origin + " at " + clock(d.beganAt(), now) + ". "
	} else {
		text += " was opened at " + clock(d.OpenedAt, now) + ". "
	}
	text += d.describeFailedEval()
	text += d.summarizeCorrections()
	if len(d.evals) > 0 {
		text += fmt.Sprintf(" The fix has passed %d of %s.", d.countPassedEvals(), words.Plural(int64(len(d.evals)), "eval"))
		text += d.describeLatestEvalRun()
	}
	if r := d.restoration; r != nil {
		text += " Restoration " + r.ID + " " + words.DescribeRestorationState(r.State) + "."
	}
	return text
}

// describeFailedEval returns the newest report of a failed eval in the first case, because its score says how serious
// the incident is. The text ends with a space, unless it is empty.
func (d *incidentData) describeFailedEval() string {
	if d.firstCase == nil {
		return ""
	}
	for _, s := range d.firstCase.Signals {
		if s.Type == signaltype.EvaluationFailed {
			return sentence(words.Shorten(s.Title, maxRowText)) + " "
		}
	}
	return ""
}

// describeLatestEvalRun returns the score of the fix in the newest eval. The text begins with a space, unless it is empty.
func (d *incidentData) describeLatestEvalRun() string {
	results := d.evals[0].Results
	if len(results) == 0 || results[0].Fix.Runs == 0 {
		return ""
	}
	latest := results[0]
	text := fmt.Sprintf(" In the latest test, %d of %s of the fix failed", latest.Fix.Failed, words.Plural(int64(latest.Fix.Runs), "run"))
	if latest.Old.Runs > 0 {
		text += fmt.Sprintf(", and %d of %d of the incident's version", latest.Old.Failed, latest.Old.Runs)
	}
	return text + "."
}

func (d *incidentData) summarizeCorrections() string {
	var active, verified, unmatched int
	for _, c := range stoprows.MergeInIncident(d.Corrections) {
		if c.Status.Active() {
			active++
			if c.Assessment.IsVerified() {
				verified++
			}
			if c.NoMatchYet {
				unmatched++
			}
		}
	}
	text := "It has " + words.Plural(int64(active), "active correction")
	switch {
	case active == 0:
		text = "No correction is active"
	case unmatched == active:
		text += ", enforced with no matching request yet"
	case unmatched > 0:
		text += fmt.Sprintf(", of which Andon has verified %d (%d with no matching request yet)", verified, unmatched)
	case verified == active:
		text += ", verified"
	default:
		text += fmt.Sprintf(", of which Andon has verified %d", verified)
	}
	if ended := len(d.Corrections) - len(d.Unended()); ended > 0 {
		text += " (" + words.Number(int64(ended)) + " ended)"
	}
	return text + "."
}

// readImpact sets the chart and the figures. Without traffic data, the figures say so and the page still works.
func (d *incidentData) readImpact(v *visit) {
	if t := d.readTraffic(v); t != nil {
		d.Chart = newTrafficChart(t, d.loaded)
		d.Chart.linkToRequests(url.Values{"model": {only(d.Subject.Models)}})
		d.Chart.Height = 152
		d.Chart.Title += " on " + cmp.Or(listNames(d.Subject.Models), "all models")
		since := timex.Later(d.beganAt(), t.Since)
		d.MissingTraffic = slices.DeleteFunc(slices.Clone(t.Missing), func(m api.MissingRecord) bool { return !m.Until.IsZero() && m.Until.Before(since) })
	}
	d.Figures = []incidentFigure{d.measureContainment(), d.countServed(v.Now()), d.countRefused(), d.countFilterMatches(v.Now())}
}

func (d *incidentData) countServed(now time.Time) incidentFigure {
	f := incidentFigure{Label: "Requests served", Note: "No traffic data"}
	if x := d.Affected; x.IsCounted() {
		f.Value = capital(x.Qualify(words.Number(x.Requests)))
		f.Note = "Matching, since " + clock(x.From, now)
	}
	return f
}

// countRefused counts only what the incident's own corrections have done.
func (d *incidentData) countRefused() incidentFigure {
	f := incidentFigure{Label: "Requests refused", Note: "No traffic data"}
	if len(d.Corrections) == 0 {
		f.Note = "No correction applied"
	}
	if d.Affected == nil || d.Affected.Restricted == nil {
		return f
	}
	counts := d.Affected.Restricted
	f.Value = words.Number(counts.Refused + counts.Ended)
	f.Note = words.Number(counts.Moved) + " more moved or changed"
	if counts.IsIncomplete {
		f.Value += "+"
		f.Note = "Incomplete data"
	}
	return f
}

// readTraffic returns the traffic of the incident's models until it was closed; nil if that is not available.
func (d *incidentData) readTraffic(v *visit) *api.Traffic {
	since := timex.Later(d.beganAt().Add(-impactLeadIn), v.Now().Add(-impactPeriod))
	closed := !d.ClosedAt.IsZero()
	if closed && d.ClosedAt.Before(since) {
		return nil
	}
	q := url.Values{"since": {since.UTC().Format(time.RFC3339)}, "max_age": {"4"}}
	if model := only(d.Subject.Models); model != "" {
		q.Set("model", model)
	}
	t, err := fetchPointer(v, ops.Call(ops.GetTraffic).WithQuery(q))
	if err != nil || t.Slots() == 0 {
		return nil
	}
	if len(d.Subject.Models) > 1 {
		t.Models = slices.DeleteFunc(t.Models, func(m order.ModelTraffic) bool { return !slices.Contains(d.Subject.Models, m.Model) })
	}
	if slot := time.Duration(t.Slot) * time.Second; closed && d.ClosedAt.Before(t.Until) {
		t.Until = timex.Later(d.ClosedAt, t.Since).Truncate(slot).Add(slot)
		for i := range t.Models {
			for _, outcome := range order.Outcomes {
				counts := t.Models[i].Of(outcome)
				*counts = (*counts)[:min(len(*counts), t.Slots())]
			}
		}
	}
	return t
}

func (d *incidentData) measureContainment() incidentFigure {
	f := incidentFigure{Label: "Time to contain", Note: "Not contained yet"}
	if !d.Status.Contained() {
		return f
	}
	f.Note = "Not recorded"
	for _, t := range d.Times {
		if t.Name != "contained_at" {
			continue
		}
		if c := account.MeasureContainment(d.FirstSignal, d.OpenedAt, t.Last().Value); c != nil {
			f.Value = words.Span(c.Took)
			if c.Took < time.Second { // The recorded times are cut to seconds.
				f.Value = "< 1 s"
			}
			f.Note = "From " + c.Origin
		}
	}
	return f
}

func (d *incidentData) countFilterMatches(now time.Time) incidentFigure {
	f := incidentFigure{Label: "Filter matches", Note: "No filter applied"}
	var matches int64
	var last time.Time
	partial := len(d.loaded) < len(d.Corrections)
	for _, c := range d.loaded {
		if c.Params.Filter == nil {
			continue
		}
		partial = partial || c.Hits == nil || c.Hits.Partial || c.Hits.Unheard > 0
		if c.Hits != nil {
			matches, last = matches+c.Hits.Calls, timex.Later(last, c.Hits.Last)
			f.Value, f.Note = words.Number(matches), "No match yet"
		}
	}
	if partial {
		f.Note = "Incomplete data"
	} else if matches > 0 {
		f.Note = "Last match at " + clock(last, now)
	}
	return f
}
