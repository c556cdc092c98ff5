package oversight

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"andon/api"
	"andon/internal/control/state"
	"andon/internal/domain/execution/legalorder"
	"andon/internal/domain/monitoring/bypass/finding"
	"andon/internal/domain/recovery/afteraction/draft"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// problem is a piece of bad news.
type problem struct {
	text    string // complete sentences that name no record, no account and no end user
	record  string // where an auditor finds the details
	entries []uint64
}

// maxSummarized is how many problems a summary states.
const maxSummarized = 12

// addProblem adds a problem. An entry of 0 stands for none.
func (r *report) addProblem(text, record string, entries ...uint64) {
	entries = slices.DeleteFunc(entries, func(n uint64) bool { return n == 0 })
	r.problems = append(r.problems, problem{text, record, entries})
}

// findProblems collects the bad news, the gravest kinds first.
func (r *report) findProblems(ctx context.Context, actions api.CorrectiveActionList) error {
	r.View(r.findLeaks)
	r.View(r.findExposedVersions)
	r.findOpenIncidents()
	if err := r.readFilings(); err != nil {
		return err
	}
	for _, order := range r.legalOrders.ListActive(ctx) {
		if text := describeShortfall(&order); text != "" {
			r.addProblem("A legal order from "+order.Issuer+" "+text, order.ID, order.Entry)
		}
	}
	r.View(r.findActuatorProblems)
	r.findFailedCorrections()
	r.findBypassedSources()
	if names := r.listUnservedSurfaces(); len(names) > 0 {
		text := "The plan lists the surface " + names[0] + ", but no gateway or API key serves it. A correction for that surface would restrict nothing."
		if len(names) > 1 {
			text += " The same is true of " + words.And(names[1:]) + "."
		}
		r.addProblem(text, "The plan")
	}
	if n := len(slicesx.Filter(actions.Actions, func(a api.CorrectiveAction) bool { return a.Late })); n > 0 {
		r.addProblem("Postmortems have "+formatCount(n, "overdue action item")+".", "Open action items")
	}
	return nil
}

func (r *report) findLeaks(from *state.State) {
	add := func(models string, since time.Time, record string) {
		r.addProblem("A copy of the model "+models+" has leaked, and has been outside the organization's control since "+formatDay(since)+
			". No correction can restrict that copy.", record)
	}
	listed := map[string]bool{} // by location, because a custody record repeats the leaks of its models
	for _, leak := range from.Leaks.All {
		if leak.Withdrawn == "" {
			listed[leak.Location] = true
			add(leak.Model, leak.Since, leak.ID)
		}
	}
	for _, id := range from.CaseList {
		record := from.Cases[id]
		for _, one := range record.Copies {
			if one.Out != nil && !record.Exercise && !listed[one.Location] {
				add(words.Either(record.Models), one.Out.Since, record.ID)
			}
		}
	}
}

// readFilings adds a problem for each late filing, and keeps the others.
func (r *report) readFilings() error {
	all, err := r.filings.ListOpenOrSent(r.op, r.Since)
	for _, f := range all {
		if !f.Late {
			r.timelyFilings = append(r.timelyFilings, f)
			continue
		}
		r.View(func(from *state.State) {
			r.addProblem(describeFiling(from, f), f.ID, from.Filings.Find(f.ID).Entry)
		})
	}
	return err
}

func describeFiling(from *state.State, f api.Filing) string {
	text := draft.DescribeFiling(f)
	if in := from.Book().Incident(f.Incident); in != nil {
		text += " It concerns the incident of " + formatDay(in.OpenedAt) + "."
	}
	return text
}

// describeShortfall says how a legal order is not carried out, or returns "" if nothing is known against it.
func describeShortfall(o *api.LegalOrder) string {
	enforceable := legalorder.Unknown
	if o.Feasibility != nil {
		enforceable = o.Feasibility.Enforceable
	}
	var late string
	if o.Late {
		late = "It was due on " + formatTime(o.Deadline) + ", and has not been carried out."
	}
	switch {
	case enforceable == legalorder.Not:
		return words.Join(" ", "cannot be enforced by Andon.", late)
	case len(o.Beyond) > 0:
		return words.Join(" ", "cannot be fully enforced by Andon, because gateways cannot check this requirement: "+words.Few(o.Beyond, 3)+".", late)
	case enforceable == legalorder.Partly, len(o.Gaps) > 0:
		return words.Join(" ", "cannot be fully enforced by Andon.", late)
	case o.Late:
		return "is overdue. " + late
	case o.Differs:
		return "is not carried out as it is written."
	}
	return ""
}

func (r *report) findActuatorProblems(from *state.State) {
	for _, name := range slices.Sorted(maps.Keys(from.Actuators.Records)) {
		record := from.Actuators.Records[name]
		for i, x := range record.Results {
			isLast := i == len(record.Results)-1
			stillApplies := isLast && x.Desired == api.ActuatorDisabled
			if x.At.Before(r.Since) && !stillApplies || from.HiddenFrom(r.op, x.Incident) {
				continue
			}
			switch {
			case x.Comebacks > 0:
				text := fmt.Sprintf("The system that the actuator %s switched off on %s came back %s without a command.", name, formatDay(x.At), formatTimes(x.Comebacks))
				if stillApplies && !record.Pending.IsZero() {
					text += " It is not confirmed to be off again."
				}
				r.addProblem(text, name, x.Command, x.CameBack)
			case stillApplies && record.Overdue:
				r.addProblem("The actuator "+name+" was told to switch off a system on "+formatDay(x.At)+", but the system is not confirmed to be off.", name, x.Command)
			}
		}
	}
}

// findBypassedSources adds the usage sources that have counted traffic that avoided the gateways. It leaves out the
// bypasses that findFailedCorrections has already reported.
func (r *report) findBypassedSources() {
	r.View(func(from *state.State) {
		for _, source := range r.fleet.UsageSources().List(from, r.Since) {
			var others []finding.Record
			for _, found := range from.Bypasses.Latest {
				isCurrent := found.Until.After(r.Since) || found.Case == source.Case
				if found.Source == source.Name && isCurrent && !slices.Contains(r.bypassCases, found.Case) {
					others = append(others, found)
				}
			}
			if len(others) > 0 {
				text := "The usage source " + source.Name + " has counted traffic that avoided the gateways, where no correction applies. "
				r.addProblem(text+describeBypassEnd(from, others), source.Name)
			}
		}
	})
}

// summarizeProblems returns the paragraphs with which a report begins. The public summary only counts the problems.
func (r *report) summarizeProblems() []string {
	count := formatCount(len(r.problems), "problem")
	switch {
	case len(r.problems) == 0:
		return []string{"Andon knows of no late filing, unenforceable legal order, leaked model or failed correction."}
	case r.Public:
		return []string{"The full report describes " + count + " that this summary leaves out."}
	}
	var texts []string
	repeats := map[string]int{}
	for _, p := range r.problems {
		repeats[p.text]++
		if repeats[p.text] == 1 {
			texts = append(texts, p.text)
		}
	}
	paragraphs := []string{"Andon knows of " + count + ":"}
	for i, text := range texts[:min(len(texts), maxSummarized)] {
		if n := repeats[text]; n > 1 {
			text += " There are " + formatCount(n, "such case") + "."
		}
		paragraphs = append(paragraphs, strconv.Itoa(i+1)+". "+text)
	}
	if len(texts) > maxSummarized {
		paragraphs = append(paragraphs, "The readiness report lists all of them under “Records of the problems”.")
	}
	return paragraphs
}

// addProblems tells an auditor where each problem is recorded.
func (r *report) addProblems() {
	s := newSection("Records of the problems", "These are the records behind the problems in the summary.", "Problem", "Record")
	for _, p := range r.problems {
		s.addCited(p.entries, p.text, p.record)
	}
	if len(s.Rows) > 0 {
		r.add(s)
	}
}

func formatDay(t time.Time) string { return t.UTC().Format(time.DateOnly) }

func formatTimes(n int) string {
	if n == 1 {
		return "once"
	}
	return formatCount(n, "time")
}
