package oversight

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/plan"
)

// report is a readiness report that is being written for an operator.
type report struct {
	api.ReadinessReport
	*Service
	op      *state.Operator
	reader  incident.Reader // op, with the teams of the plan
	plan    *plan.Plan      // empty if none is active
	planned bool
	seen    plan.Observed
	check   plan.Report

	problems          []problem
	verdicts          []verdictRow   // of the corrections that are active or were applied in the period
	bypassedStops     []string       // the IDs of the stops among the problems that were bypassed
	bypassCases       []string       // the cases about the bypassed stops among the problems
	timelyFilings     []api.Filing   // the filings that are not among the problems
	current, previous period         // the report's period, and the equally long one before it
	olderOpen         []*incidentRow // from before the period, and not resolved

	triggersAct bool // false: the plan is from before triggers could apply corrections
}

func (r *report) build(cl *core.Call) error {
	r.Title, r.plan = "Readiness report", &plan.Plan{}
	basis := "No plan is active, so the built-in approval rules apply."
	r.View(func(s *state.State) {
		r.reader = s.ReaderOf(r.op)
		r.planned = s.Plan.Current != nil
		if r.planned {
			last := s.Plan.Last()
			r.triggersAct = s.Plan.Acts
			r.plan, basis = s.Plan.Current, fmt.Sprintf("It describes version %d of the plan, applied on %s (audit log entry #%d).", last.Version, formatTime(last.AppliedAt), last.Entry.Seq)
		}
	})
	if r.planned {
		r.seen = r.readiness.Observe(cl.R.Context())
		r.check = plan.Check(r.plan, r.seen, r.seen.At)
	}
	if r.Board {
		r.Title = "Oversight report"
	}
	if r.Public {
		r.Title += ": public summary"
	} else if r.planned {
		r.Title += " for " + r.plan.Org
	}
	r.readIncidents()
	actions := r.postmortems.ListOpenActions(cl, false)
	if err := r.findProblems(cl.R.Context(), actions); err != nil {
		return err
	}
	period := "This report covers the period from " + formatTime(r.Since) + " to " + formatTime(r.At) + "."
	if r.Board {
		r.Preface = []string{period + " It leaves out exercises, and incidents that the person who requested it may not see."}
		r.addBoardSections(cl.R.Context(), actions)
		return nil
	}
	r.Preface = []string{
		period + " " + basis,
		"Measured figures cite their entries in the audit log. The report describes evidence, and makes no claim of legal compliance.",
	}
	r.addAuditSections(actions)
	return nil
}

// addAuditSections adds the sections of the readiness report, or of its public summary.
func (r *report) addAuditSections(actions api.CorrectiveActionList) {
	r.addSummary(actions)
	if !r.Public {
		r.addProblems()
		r.addIncidents()
		r.addTrends()
	}
	r.addResponseTimes()
	r.View(r.addDrills)
	r.View(r.addHaltBySurface)
	r.addVerdicts()
	r.View(r.addSourceConfirmations)
	r.View(r.addActuators)
	if r.Public {
		r.addPublicProtocol()
		return
	}
	r.addModels()
	r.addSurfaces()
	r.addAuthority()
	r.addTriggers()
	r.addPlaybooks()
	r.addDisconnection()
	r.addDeclaredDates()
	r.addFindings()
	r.addActions(actions)
}

// section is a part of the report that is being written.
type section api.ReadinessSection

func newSection(title, text string, columns ...string) *section {
	return &section{Title: title, Text: []string{text}, Columns: columns}
}

func (s *section) addRow(cells ...string) { s.addCited(nil, cells...) }

// addCited adds a row of measurements. It drops the cells beyond the section's columns.
func (s *section) addCited(entries []uint64, cells ...string) {
	s.Rows = append(s.Rows, api.ReadinessRow{Cells: cells[:len(s.Columns)], Entries: slicesx.Union(entries)})
	s.Cited = s.Cited || len(entries) > 0
}

// add adds a section. ifEmpty replaces its text if it has no rows, so that missing evidence is stated.
func (r *report) add(s *section, ifEmpty ...string) {
	if len(s.Rows) == 0 && len(ifEmpty) > 0 {
		s.Text = ifEmpty
	}
	r.Sections = append(r.Sections, api.ReadinessSection(*s))
}

// addSummary states the bad news, and only then the result of the plan check.
func (r *report) addSummary(actions api.CorrectiveActionList) {
	s := &section{Title: "Summary", Text: r.summarizeProblems()}
	if !r.Public {
		s.Text = append(s.Text, r.summarizeIncidents())
	}
	s.Text = append(s.Text, r.describePlanCheck()+" Postmortems have "+formatCount(actions.Total, "open action item")+".")
	r.add(s)
}

func (r *report) describePlanCheck() string {
	if !r.planned {
		return "Not ready: there is no plan to check."
	}
	verdict := "Not ready"
	if r.check.Ready && len(r.problems) > 0 {
		verdict = "The plan itself is ready"
	} else if r.check.Ready {
		verdict = "Ready"
	}
	text := fmt.Sprintf("%s: the plan check has %s, %s and %s.", verdict, formatCount(r.check.Blocking, "blocking finding"),
		formatCount(r.check.Warnings, "warning"), formatCount(r.check.Waived, "waived finding"))
	if n := len(r.check.NotMade); n > 0 {
		text += " " + formatCount(n, "rule") + " could not be checked."
	}
	return text
}

func (r *report) addFindings() {
	s := newSection("Open findings", "These are the findings of the plan check at the time of this report.", "Rule", "Level", "Finding")
	for _, f := range r.check.Findings {
		level := words.Capital(string(f.Level))
		if f.Waiver != nil {
			level += ", waived until " + formatTime(f.Waiver.Until)
		}
		s.addRow(f.Rule, level, words.Sentence(f.Message))
	}
	for _, skipped := range r.check.NotMade {
		s.addRow(skipped.Rule, "Not checked", words.Sentence(skipped.Title+": "+skipped.Why))
	}
	if r.planned {
		r.add(s, "The plan check has no findings.")
	}
}

func (r *report) addActions(list api.CorrectiveActionList) {
	s := newSection("Open action items", fmt.Sprintf("These are %d of the %d open action items from postmortems, earliest due date first.", len(list.Actions), list.Total),
		"Postmortem", "Action item", "Owner", "Due")
	for _, a := range list.Actions {
		due := formatTime(a.Due)
		if a.Due.IsZero() {
			due = "No date"
		} else if a.Late {
			due += " (overdue)"
		}
		r.View(func(from *state.State) { s.addRow(a.Review, a.Text, from.NameOf(a.Owner), due) })
	}
	r.add(s, "No postmortem has an open action item.")
}

func formatTime(t time.Time) string { return t.UTC().Format("2006-01-02 15:04 UTC") }

func formatCount(n int, noun string) string { return words.Plural(int64(n), noun) }

func formatList(values []string) string { return cmp.Or(strings.Join(values, ", "), "None") }
