package oversight

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/recovery/afteractions"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery/account"
	"andon/internal/domain/recovery/afteraction"
	"andon/internal/domain/recovery/afteraction/document"
	"andon/internal/domain/recovery/afteraction/draft"
	"andon/internal/domain/recovery/measure"
	"andon/internal/lib/mention"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// incidentRow is what a report says about a real incident.
type incidentRow struct {
	id, title       string
	opened          time.Time
	entry           uint64
	severity        incident.Severity
	harms           []incident.Fact
	causes          []string
	affected, cause string // from the postmortem's findings
	isOpen          bool
	measured        *measure.Incident // nil in olderOpen

	isFalseAlarm bool // Only opened is set besides.
}

func (x *incidentRow) isSevere() bool { return x.severity.Worse(incident.Sev3) }

// isHarmful reports whether a known or suspected harm is more than a near miss or a hazard.
func (x *incidentRow) isHarmful() bool { return incident.FloorOf(x.harms).Worse(incident.Sev4) }

// period has the real incidents that were opened in a period, oldest first.
type period struct {
	incidents   []*incidentRow
	falseAlarms int
}

// readIncidents reads the incidents of both periods. It releases the lock between them, so that no command waits.
func (r *report) readIncidents() {
	earliest := r.Since.Add(-r.At.Sub(r.Since))
	var first, end int
	r.View(func(from *state.State) {
		book := from.Book()
		end = book.CountIncidents()
		first = sort.Search(end, func(i int) bool { return !book.IncidentAt(i).OpenedAt.Before(earliest) })
		for _, in := range book.Unclosed() {
			if in.OpenedAt.Before(r.Since) && in.Status != incident.StatusResolved && r.isReal(from, in) {
				r.olderOpen = append(r.olderOpen, readIncident(from, in))
			}
		}
	})
	for position := first; position < end; position++ {
		var row *incidentRow
		r.View(func(from *state.State) { row = r.recallIncident(from, position) })
		if row == nil {
			continue
		}
		its := &r.current
		if row.opened.Before(r.Since) {
			its = &r.previous
		}
		if row.isFalseAlarm {
			its.falseAlarms++
		} else {
			its.incidents = append(its.incidents, row)
		}
	}
}

// recallIncident returns the row of the incident at a position, or nil unless it is real. Reports share the row.
func (r *report) recallIncident(from *state.State, position int) *incidentRow {
	return state.RecallIncident(&r.incidentMemo, from, r.reader, position, func(in *incident.Incident) *incidentRow {
		if !r.isReal(from, in) {
			return nil
		}
		if in.Closing == incident.CloseFalsePositive || in.Closing == incident.CloseBenign {
			return &incidentRow{opened: in.OpenedAt, isFalseAlarm: true}
		}
		row := readIncident(from, in)
		row.measured = r.measures.RecallIncident(from, r.reader, position, r.At)
		return row
	})
}

// isReal reports whether the reader may see an incident, and it is neither an exercise, a test nor part of another.
func (r *report) isReal(from *state.State, in *incident.Incident) bool {
	return in.Kind == incident.Real && in.MergedInto == "" && in.Closing != incident.CloseTest && in.Closing != incident.CloseDuplicate &&
		from.Book().Sees(r.reader, in)
}

// maxQuoted is how many characters of an operator's text a cell has.
const maxQuoted = 400

func readIncident(from *state.State, in *incident.Incident) *incidentRow {
	quote := func(text, field string) string {
		switch {
		case text == "":
			return ""
		case in.NeedToKnow():
			return "Withheld (need-to-know)"
		}
		text = from.Book().Redactions(in.ID).Apply(text, field)
		return words.Shorten(document.Plain(mention.Hide(text, afteractions.ListUsers(from, in), document.HiddenUser)), maxQuoted)
	}
	title := "Title withheld (need-to-know)"
	if !in.NeedToKnow() {
		title = quote(in.Title, "title")
	}
	findings := &from.AfterActions.Get(in.ID).Findings
	return &incidentRow{
		id:       in.ID,
		title:    title,
		affected: quote(findings.Affected, "affected"),
		cause:    quote(strings.Join(draft.ListCauses(findings, in.ListConfirmedHypotheses()), " "), "root_cause"),
		opened:   in.OpenedAt,
		entry:    in.Entries[0],
		severity: in.Severity,
		harms:    slices.Clone(in.Harm),
		causes:   slicesx.Map(findings.Origins, afteraction.Origins.Says),
		isOpen:   in.Status != incident.StatusResolved && in.Status != incident.StatusClosed,
	}
}

// findOpenIncidents adds a problem for each severe incident that is not resolved.
func (r *report) findOpenIncidents() {
	for _, in := range slices.Concat(r.olderOpen, r.current.incidents) {
		if in.isOpen && in.isSevere() {
			r.addProblem("The "+string(in.severity)+" incident “"+in.title+"” of "+formatDay(in.opened)+" is not resolved yet.", in.id, in.entry)
		}
	}
}

// summarizeIncidents says how many incidents the period had, and what harm they did.
func (r *report) summarizeIncidents() string {
	all := r.current.incidents
	if len(all) == 0 {
		return "No incident was recorded in this period."
	}
	text := fmt.Sprintf("This period had %s, of which %s severe (SEV-1 or SEV-2).", formatCount(len(all), "incident"), formatWas(r.current.countSevere()))
	if len(all) == 1 && all[0].isSevere() {
		text = "This period had 1 incident, which was severe (" + string(all[0].severity) + ")."
	} else if len(all) == 1 {
		text = "This period had 1 incident, which was not severe (" + string(all[0].severity) + ")."
	}
	harms := words.Join(" ", r.current.describeHarms(incident.FactKnown, "involved"), r.current.describeHarms(incident.FactSuspected, "may have involved"))
	return text + " " + cmp.Or(harms, "No harm was recorded.")
}

func formatWas(n int) string {
	switch n {
	case 0:
		return "none was"
	case 1:
		return "1 was"
	}
	return strconv.Itoa(n) + " were"
}

// describeHarms has a sentence for each kind of harm with a status, the worst first.
func (p *period) describeHarms(status, verb string) string {
	var sentences []string
	for _, harm := range incident.Harms {
		n := p.count(func(in *incidentRow) bool {
			return slices.Contains(in.harms, incident.Fact{Harm: harm, Status: status})
		})
		subject := formatCount(n, "incident")
		if len(p.incidents) == 1 {
			subject = "It"
		} else if n == 1 {
			subject = "One incident"
		}
		if n > 0 {
			sentences = append(sentences, subject+" "+verb+" "+harm.Noun()+".")
		}
	}
	return strings.Join(sentences, " ")
}

func (p *period) count(matches func(*incidentRow) bool) int {
	return len(slicesx.Filter(p.incidents, matches))
}

func (p *period) countSevere() int { return p.count((*incidentRow).isSevere) }

func (p *period) countHarmful() int { return p.count((*incidentRow).isHarmful) }

// computeTimes returns the distributions of the response times.
func (p *period) computeTimes(now time.Time) []api.Distribution {
	facts := &measure.Facts{Incidents: slicesx.Map(p.incidents, func(in *incidentRow) *measure.Incident { return in.measured })}
	return measure.Compute(facts, measure.DefaultThresholds, time.Time{}, now).Real.Distributions
}

// findMedian returns the median of one of the response times, or nil if it has no sample.
func findMedian(all []api.Distribution, name string) *time.Duration {
	median := slicesx.Find(all, func(d api.Distribution) bool { return d.Name == name }).P50
	if median == nil {
		return nil
	}
	return new(time.Duration(*median * float64(time.Second)))
}

// maxBoardIncidents is how many incidents the report for a board lists.
const maxBoardIncidents = 20

// listIncidents returns the incidents that were opened in the period or are still open, the most severe first.
func (r *report) listIncidents() []*incidentRow {
	all := slices.Concat(r.olderOpen, r.current.incidents)
	slices.SortStableFunc(all, func(a, b *incidentRow) int { return cmp.Compare(a.severity, b.severity) })
	return all
}

func (r *report) addIncidents() {
	s := newSection("Incidents", "These incidents were opened in the period or are still open. The most severe come first, on a scale from SEV-1 to SEV-4.",
		"Opened", "Incident", "Severity", "Harm", "Root cause", "Status")
	all := r.listIncidents()
	if r.Board && len(all) > maxBoardIncidents {
		s.Text = append(s.Text, "The readiness report lists "+formatCount(len(all)-maxBoardIncidents, "more incident")+".")
		all = all[:maxBoardIncidents]
	}
	for _, in := range all {
		harms := incident.NameHarms(in.harms, incident.FactKnown)
		for _, harm := range incident.NameHarms(in.harms, incident.FactSuspected) {
			harms = append(harms, "possibly "+harm)
		}
		var entries []uint64
		if !r.Board {
			entries = []uint64{in.entry}
		}
		s.addCited(entries, formatDay(in.opened), in.title, string(in.severity), words.Capital(cmp.Or(words.And(harms), "none recorded")),
			words.Capital(cmp.Or(words.And(in.causes), in.cause, "not recorded")), r.describeStatus(in))
	}
	if len(s.Rows) > 0 {
		r.add(s)
	}
}

// describeStatus says whether the response has finished, and whether it has left restrictions behind.
func (r *report) describeStatus(in *incidentRow) string {
	if in.isOpen {
		return "Open"
	}
	if from, until := in.measured.Restricted(r.At); !from.IsZero() && until.IsZero() {
		return "Resolved, but restrictions are still active"
	}
	return "Resolved"
}

// addTrends compares the period with the equally long one before it.
func (r *report) addTrends() {
	now, before := &r.current, &r.previous
	s := newSection("Trends", "Compared with the equally long period before, "+describeChange("the number of incidents", len(before.incidents), len(now.incidents))+
		", and "+describeChange("the number of severe ones", before.countSevere(), now.countSevere())+".", "Measure", "This period", "Previous period")
	addCounts := func(label string, now, before int) { s.addRow(label, strconv.Itoa(now), strconv.Itoa(before)) }
	addCounts("Incidents", len(now.incidents), len(before.incidents))
	addCounts("Severe incidents", now.countSevere(), before.countSevere())
	addCounts("Incidents with known or suspected harm", now.countHarmful(), before.countHarmful())
	addCounts("False alarms, which are not counted above", now.falseAlarms, before.falseAlarms)
	times, timesBefore := now.computeTimes(r.At), before.computeTimes(r.At)
	for _, step := range []struct{ name, label string }{
		{"detect", "median time to detect an incident"},
		{"decide", "median time from detection to the first restriction"},
		{"restore", "median time until access was restored"},
	} {
		took, tookBefore := findMedian(times, step.name), findMedian(timesBefore, step.name)
		s.addRow(words.Capital(step.label), formatMedian(took), formatMedian(tookBefore))
		if took != nil && tookBefore != nil {
			s.Text[0] += " The " + step.label + " went from " + account.SpellDuration(*tookBefore) + " to " + account.SpellDuration(*took) + "."
		}
	}
	if repeated := now.listRepeatedCauses(); len(repeated) > 0 {
		s.Text = append(s.Text, "These root causes occurred more than once: "+words.And(repeated)+".")
	}
	r.View(func(from *state.State) {
		if from.Book().CountIncidents() > 0 && len(before.incidents)+before.falseAlarms == 0 {
			s.Text = append(s.Text, "The previous period has no recorded incident. If Andon was not in use then, the periods cannot be compared.")
		}
	})
	r.add(s)
}

func (p *period) listRepeatedCauses() (repeated []string) {
	for _, cause := range afteraction.Origins {
		if n := p.count(func(in *incidentRow) bool { return slices.Contains(in.causes, cause.Says) }); n > 1 {
			repeated = append(repeated, cause.Says+" ("+formatCount(n, "incident")+")")
		}
	}
	return repeated
}

func describeChange(subject string, before, now int) string {
	switch {
	case now > before:
		return fmt.Sprintf("%s rose from %d to %d", subject, before, now)
	case now < before:
		return fmt.Sprintf("%s fell from %d to %d", subject, before, now)
	}
	return fmt.Sprintf("%s stayed at %d", subject, now)
}

func formatMedian(d *time.Duration) string {
	if d == nil {
		return "Not measured"
	}
	return account.SpellDuration(*d)
}
