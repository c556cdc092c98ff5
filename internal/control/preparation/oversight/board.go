package oversight

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"

	"andon/api"
	"andon/internal/control/recovery/afteractions"
	"andon/internal/control/state"
	"andon/internal/domain/preparation/drill"
	"andon/internal/domain/recovery/afteraction/draft"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/plan"
)

// addBoardSections adds the sections of the oversight report. Andon's own sentences in them name no record, no account
// and no end user.
func (r *report) addBoardSections(ctx context.Context, actions api.CorrectiveActionList) {
	summary := slices.Concat(r.tellIncidents(), []string{r.summarizeIncidents()}, r.summarizeProblems())
	if r.planned && !r.check.Ready {
		summary = append(summary, "A separate check of the response plan found "+formatCount(r.check.Blocking, "serious gap")+".")
	}
	r.add(&section{Title: "Summary", Text: append(summary, summarizeUnsent(r.timelyFilings)...)})
	r.addIncidents()
	r.addAffected(ctx)
	r.View(r.addTimelyFilings)
	r.addTrends()
	s := newSection("Preparation", r.describePlanForBoard())
	r.View(func(from *state.State) { s.Text = append(s.Text, r.describeHaltForBoard(from)) })
	s.Text = append(s.Text, "The reviews of past incidents have "+formatCount(actions.Total, "open action item")+".",
		"The readiness report has the evidence for these statements. Neither report makes a claim of legal compliance.")
	r.add(s)
	r.addSeriousGaps()
}

// addAffected says what happened in each severe or harmful incident, to whom, and why.
func (r *report) addAffected(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, afteractions.CountingTime)
	defer cancel()
	s := newSection("Who was affected", "These incidents were severe or did harm. The requests are all that the affected models answered "+
		"during an incident, whether or not they caused harm.", "Incident", "Who was harmed", "Requests answered", "Why it happened")
	all := r.listIncidents()
	for _, in := range all[:min(len(all), maxBoardIncidents)] {
		if !in.isSevere() && !in.isHarmful() {
			continue
		}
		requests := "Unknown"
		if served := r.postmortems.FindServed(ctx, r.op, in.id); served.IsCounted() {
			requests = words.Capital(draft.CountServed(served))
		}
		s.addRow(in.title, cmp.Or(in.affected, "Not recorded"), requests, cmp.Or(in.cause, "Not recorded"))
	}
	if len(s.Rows) > 0 {
		r.add(s)
	}
}

// addSeriousGaps names the requirements that keep the plan from being ready. The findings themselves name accounts.
func (r *report) addSeriousGaps() {
	s := newSection("Serious gaps in the plan", "The response plan does not meet these requirements.", "Requirement that is not met", "Gaps")
	for _, rule := range plan.Rules() {
		gaps := slicesx.Filter(r.check.Findings, func(f plan.Finding) bool { return f.Rule == rule.ID && f.Blocks() })
		if len(gaps) > 0 {
			s.addRow(rule.Title, strconv.Itoa(len(gaps)))
		}
	}
	if len(s.Rows) > 0 {
		r.add(s)
	}
}

// maxBoardFilings is how many filings the report for a board lists besides the late ones.
const maxBoardFilings = 12

// summarizeUnsent returns a paragraph that counts the open filings among those that are not late, or nil.
func summarizeUnsent(timely []api.Filing) []string {
	count := slicesx.Count(timely, func(f api.Filing) bool { return f.State != api.FilingSent && f.State != api.FilingNotRequired })
	if count == 0 {
		return nil
	}
	return []string{"The section “Reports to regulators” covers " + formatCount(count, "unsent report") + " for which there is still time."}
}

// addTimelyFilings says what has been or must be reported to regulators. The summary has the late filings.
func (r *report) addTimelyFilings(from *state.State) {
	if len(r.timelyFilings) == 0 {
		return
	}
	s := &section{Title: "Reports to regulators"}
	for _, f := range r.timelyFilings[:min(len(r.timelyFilings), maxBoardFilings)] {
		s.Text = append(s.Text, describeFiling(from, f))
	}
	if more := len(r.timelyFilings) - maxBoardFilings; more > 0 {
		s.Text = append(s.Text, "This list leaves out "+formatCount(more, "more report")+".")
	}
	r.add(s)
}

func (r *report) describePlanForBoard() string {
	switch {
	case !r.planned:
		return "There is no response plan in Andon."
	case !r.check.Ready:
		return "The response plan is not ready. The next section lists its serious gaps."
	case r.check.Waived > 0:
		return "The response plan passes Andon's check, with " + formatCount(r.check.Waived, "gap") + " accepted for a limited time."
	}
	return "The response plan passes Andon's check."
}

func (r *report) describeHaltForBoard(from *state.State) string {
	d := r.findLastHaltDrill(from)
	if d == nil {
		return "No drill in this period has tested how quickly traffic can be halted."
	}
	text := "The last emergency drill, on " + formatDay(d.EndedAt) + ", "
	v := d.View(nil)
	if v.State != drill.Passed || v.WorstMS == nil {
		return text + "failed."
	}
	return words.Join(" ", text+"halted its own test requests within "+drill.Span(*v.WorstMS)+".", describeUnmeasured(&v))
}

// describeUnmeasured says which surfaces and gateways a halt drill proves nothing about.
func describeUnmeasured(v *api.Drill) string {
	var surfaces, sentences []string
	for _, surface := range v.Surfaces {
		if surface.HaltMS == nil {
			surfaces = append(surfaces, surface.Name)
		}
	}
	if len(surfaces) > 0 {
		sentences = append(sentences, "It did not measure how quickly traffic can be halted on "+formatCount(len(surfaces), "surface")+" of "+
			strconv.Itoa(len(v.Surfaces))+": "+words.AndFew(surfaces, 5)+". A surface is a way in which callers reach a model.")
	}
	if n := len(slicesx.Filter(v.Gateways, func(g api.DrillGateway) bool { return g.HaltMS == nil })); n > 0 {
		sentences = append(sentences, "It has no result for "+formatCount(n, "gateway")+" of "+strconv.Itoa(len(v.Gateways))+".")
	}
	return strings.Join(sentences, " ")
}
