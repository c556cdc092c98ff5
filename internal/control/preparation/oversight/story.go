package oversight

import (
	"andon/internal/control/records/incidentaccount"
	"andon/internal/control/records/publication"
	"andon/internal/control/state"
	"andon/internal/domain/execution/internalmodel"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery/account"
	"andon/internal/domain/recovery/afteraction/document"
	"andon/internal/lib/mention"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// maxStories is how many incidents the report for a board tells in full. Its table has the others.
const maxStories = 3

// tellIncidents returns a paragraph for each of the gravest severe or harmful incidents.
func (r *report) tellIncidents() (paragraphs []string) {
	grave := slicesx.Filter(r.listIncidents(), func(in *incidentRow) bool { return in.isSevere() || in.isHarmful() })
	for _, in := range grave[:min(len(grave), maxStories)] {
		r.View(func(from *state.State) { paragraphs = append(paragraphs, r.tellIncident(from, in)) })
	}
	return paragraphs
}

// tellIncident says what was found, what was done, and what callers get now. Of a need-to-know incident, it leaves out
// the title and what was found.
func (r *report) tellIncident(from *state.State, row *incidentRow) string {
	in := from.Book().Incident(row.id)
	a := incidentaccount.Read(from, r.fleet, r.registry, r.op, in.ID)
	text := "On " + formatDay(row.opened) + ", we opened "
	if in.NeedToKnow() {
		text += "a " + string(row.severity) + " incident whose details are need-to-know."
	} else {
		text = words.EndSentence(text + "the " + string(row.severity) + " incident “" + row.title + "”")
		found := a.DescribeFinding()
		if len(mention.FindInternal(found, publication.ListPrivateNames(from, []string{in.ID})...)) == 0 {
			text = words.Join(" ", text, concealNames(from, in, found))
		}
	}
	return words.Join(" ", text, concealNames(from, in, a.SummarizeResponse()))
}

// findExposedVersions adds a problem for each faulty version that callers can get, however old its incident is.
func (r *report) findExposedVersions(from *state.State) {
	for _, x := range incidentaccount.ConcealVersions(from, r.fleet.ListExposed(from, r.op, nil)) {
		text := words.Capital(account.NameVersion(x.Model, x.Version)) + " is known to be faulty, but is not stopped for all callers."
		r.addProblem(concealNames(from, from.Book().Root(x.Incident), text), x.Incident)
	}
}

// concealNames applies an incident's redactions to a text. If the incident is need-to-know, it also hides the names of
// internal models.
func concealNames(from *state.State, in *incident.Incident, text string) string {
	text = from.Book().Redactions(in.ID).Apply(text)
	if in.NeedToKnow() {
		text = internalmodel.Hide(from.Plan.Current, text)
	}
	return document.Plain(text)
}
