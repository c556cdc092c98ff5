package filing

import (
	"slices"

	"andon/api"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// findings are the times of judgments that only a person makes. Nothing else would remind anyone to record them.
var findings = []struct{ time, condition string }{
	{"imminent_risk_found_at", "there is an imminent risk of death or serious injury"},
	{"classified_major_at", "the incident is major"},
}

// ListUnstartedDeadlines returns a step for each judgment that nobody has recorded, and that would start the deadline
// of another report. Recording the time as unknown ends the question.
func (g *Group) ListUnstartedDeadlines() (steps []api.Step) {
	if g.Root == nil {
		return nil
	}
	for _, finding := range findings {
		if g.hasAnswered(finding.time) {
			continue
		}
		var duties []waitingDuty
		for _, f := range g.Filings {
			if g.isRequired(f) {
				duties = slicesx.AppendUnique(duties, g.listWaitingDuties(f, finding.time)...)
			}
		}
		if len(duties) == 0 {
			continue
		}
		steps = append(steps, api.Step{
			Says:   "if " + finding.condition + ", record when you found that, because another report is then due " + describeDuties(duties),
			Action: words.SetTime.On(g.ID).Operand("time", finding.time).Operand("at", "now").Flag("reason", "TEXT"),
		})
	}
	return steps
}

// hasAnswered reports whether an operator has recorded a time, even as unknown.
func (g *Group) hasAnswered(name string) bool {
	for _, in := range g.Family {
		if _, isSet := in.Time(name); isSet {
			return true
		}
	}
	return false
}

// waitingDuty is a deadline that has not started, in words.
type waitingDuty struct{ period, law string }

// describeDuties names each period once: "within 24 hours under California SB 53 and Illinois SB 315".
func describeDuties(duties []waitingDuty) string {
	var periods []string
	laws := map[string][]string{}
	for _, duty := range duties {
		periods = slicesx.AppendUnique(periods, duty.period)
		laws[duty.period] = append(laws[duty.period], duty.law)
	}
	return words.And(slicesx.Map(periods, func(period string) string {
		return "within " + period + " under " + words.And(laws[period])
	}))
}

// listWaitingDuties returns the deadlines that count from a time, for the reports of a filing's regime that have no
// filing yet.
func (g *Group) listWaitingDuties(f *Filing, from string) (duties []waitingDuty) {
	for _, report := range f.Regime.Reports {
		if g.findOriginal(f.Regime.Name, report.Name, 0) != nil {
			continue
		}
		for _, rule := range report.Due {
			if rule.From == from && (rule.If == "" || slices.Contains(g.ListHarms(), rule.If)) {
				duties = append(duties, waitingDuty{DescribePeriod(rule.Within), NameLaw(f.Regime.Name)})
			}
		}
	}
	return duties
}

// ListQuotedReasons returns a step for each field of a regime's unsent filings that Andon fills with the reason why
// the regime applies.
func (g *Group) ListQuotedReasons(regime string) (steps []api.Step) {
	if g.FindDecision(regime).Answer != Yes {
		return nil
	}
	for _, f := range g.Filings {
		if f.Regime.Name != regime || f.IsSent() || !g.isRequired(f) {
			continue
		}
		for _, field := range f.Regime.Fields {
			if field.Fill == "applicability" {
				steps = append(steps, api.Step{
					Says:   "the recipient of " + f.ID + " will read your reason under \"" + field.Label + "\", unless you write that field yourself",
					Action: words.WriteFilingField.On(f.ID).Operand("field", field.Name).Operand("text", "TEXT"),
				})
			}
		}
	}
	return steps
}
