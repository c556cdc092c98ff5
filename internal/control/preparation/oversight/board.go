package oversight

import (
	"andon/api"
	"andon/internal/control/state"
	"andon/internal/domain/preparation/drill"
)

// addBoardSections adds the sections of the oversight report. Andon's own sentences in them name no record, no account
// and no end user.
func (r *report) addBoardSections(actions api.CorrectiveActionList) {
	r.add(&section{Title: "Summary", Text: append([]string{r.summarizeIncidents()}, r.summarizeProblems()...)})
	r.addIncidents()
	r.View(r.addTimelyFilings)
	r.addTrends()
	s := newSection("Preparation", r.describePlanForBoard())
	r.View(func(from *state.State) { s.Text = append(s.Text, r.describeHaltForBoard(from)) })
	s.Text = append(s.Text, "The reviews of past incidents have "+formatCount(actions.Total, "open action item")+".",
		"The readiness report has the evidence for these statements. Neither report makes a claim of legal compliance.")
	r.add(s)
}

// maxBoardFilings is how many filings the report for a board lists besides the late ones.
const maxBoardFilings = 12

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
		return "The response plan is not ready. Andon's check of it found " + formatCount(r.check.Blocking, "serious gap") + "."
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
	if v := d.View(nil); v.State == drill.Passed && v.WorstMS != nil {
		return text + "halted all test traffic within " + drill.Span(*v.WorstMS) + "."
	}
	return text + "failed."
}
