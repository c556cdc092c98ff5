package filing

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/plan"
)

// law is a built-in regime in words.
type law struct{ name, appliesTo string }

const frontierDevelopers = "developers of frontier models"

var laws = map[string]law{
	"eu-ai-act":    {"the EU AI Act", "providers of high-risk AI systems"},
	"eu-cra":       {"the EU Cyber Resilience Act", "manufacturers of products with digital elements"},
	"eu-dora":      {"DORA", "financial entities in the EU"},
	"eu-gdpr":      {"the GDPR", "controllers of personal data"},
	"eu-gpai-code": {"the EU GPAI Code of Practice", "providers of models with systemic risk"},
	"eu-nis2":      {"NIS2", "essential and important entities in the EU"},
	"us-ca-sb53":   {"California SB 53", frontierDevelopers},
	"us-il-sb315":  {"Illinois SB 315", frontierDevelopers},
	"us-ny-raise":  {"the New York RAISE Act", frontierDevelopers},
}

// NameLaw returns a regime's name in a sentence, such as "the GDPR".
func NameLaw(regime string) string { return cmp.Or(laws[regime].name, regime) }

// startWords describes the times from which deadlines count.
var startWords = map[string]string{
	"aware_at":                 "you became aware of the incident",
	"discovered_at":            "you discovered the incident",
	"determined_at":            "you determined that the incident occurred",
	"reasonable_belief_at":     "you had reason to believe that the incident occurred",
	"involvement_suspected_at": "you suspected that your model was involved",
	"causal_link_likely_at":    "a causal link became likely",
	"classified_major_at":      "you classified the incident as major",
	"imminent_risk_found_at":   "you found an imminent risk",
	"resolved_at":              "the incident was resolved",
}

// DescribeStart returns the time from which a deadline counts as a clause, such as "you discovered the incident".
func DescribeStart(from string) string {
	which, report, isReport := strings.Cut(from, ".")
	switch {
	case isReport && which == "last":
		return "you sent the last " + report + " report"
	case isReport:
		return "you sent the " + report + " report"
	}
	return cmp.Or(startWords[from], words.IncidentTime(from)+" was recorded")
}

// DescribePeriod returns a period in words, such as "72 hours".
func DescribePeriod(period plan.RegimePeriod) string {
	unit := strings.TrimLeft(string(period), "0123456789")
	number := strings.TrimSuffix(string(period), unit)
	name := map[string]string{"h": "hour", "d": "day", "w": "week", "mo": "month"}[unit]
	switch {
	case name == "":
		return string(period)
	case number == "1":
		return "1 " + name
	}
	return number + " " + name + "s"
}

// DescribeRule returns a rule in words, such as "72 hours after you became aware of the incident".
func DescribeRule(rule plan.RegimeDeadline) string {
	return DescribePeriod(rule.Within) + " after " + DescribeStart(rule.From)
}

// ListReportableHarms returns the harms that suggest a built-in regime, the most common first.
func ListReportableHarms() []incident.Harm {
	harms := []incident.Harm{"personal_data", "cyber_breach", "serious_outage", "serious_health"}
	regimes := plan.BuiltInRegimes()
	for _, harm := range incident.Harms {
		if slices.ContainsFunc(regimes, func(r plan.Regime) bool { return slices.Contains(r.Harms, string(harm)) }) {
			harms = slicesx.AppendUnique(harms, harm)
		}
	}
	return harms
}

// isInForce reports whether the regime was in force when the incident was opened.
func (g *Group) isInForce(r *plan.Regime) bool {
	return slices.ContainsFunc(g.Family, func(in *incident.Incident) bool { return !in.OpenedAt.Before(r.InForce.Time) })
}

// ListPossible returns the reports that the incident's harms may require under regimes without a decision, earliest
// deadline first.
func (g *Group) ListPossible(regimes []plan.Regime) []api.PossibleFiling {
	return g.listPossible(regimes, g.listSuggestingHarms())
}

// ListUnconsidered is ListPossible for only those harms that no regime with a decision or a filing covers.
func (g *Group) ListUnconsidered(regimes []plan.Regime) []api.PossibleFiling {
	harms := g.listSuggestingHarms()
	for _, d := range g.dossiers {
		for _, decision := range d.Decisions {
			harms = slices.DeleteFunc(harms, func(harm string) bool { return slices.Contains(decision.Regime.Harms, harm) })
		}
	}
	return g.listPossible(regimes, harms)
}

func (g *Group) listPossible(regimes []plan.Regime, harms []string) (possible []api.PossibleFiling) {
	for _, r := range regimes {
		if slicesx.Overlap(r.Harms, harms) && g.isInForce(&r) && g.FindDecision(r.Name).Answer == "" {
			possible = append(possible, g.previewFiling(&r))
		}
	}
	slices.SortStableFunc(possible, func(a, b api.PossibleFiling) int {
		return CompareDeadlines(api.Filing{DueAt: a.DueAt}, api.Filing{DueAt: b.DueAt})
	})
	return possible
}

// previewFiling returns the report that would be due first under a regime.
func (g *Group) previewFiling(r *plan.Regime) api.PossibleFiling {
	v := api.PossibleFiling{Incident: g.ID, Regime: r.Name, Law: NameLaw(r.Name), AppliesTo: laws[r.Name].appliesTo, To: r.Reports[0].To}
	for _, report := range r.Reports {
		for _, rule := range report.Due {
			due := g.applyRules(r.Name, []plan.RegimeDeadline{rule}, g.ListHarms()).At
			if !due.IsZero() && (v.DueAt.IsZero() || due.Before(v.DueAt)) {
				v.To = report.To
				v.DueAt = due
				v.Deadline = DescribeRule(rule)
			}
		}
	}
	return v
}

// DescribeDuty returns a clause that says when an unsent filing is due.
func DescribeDuty(f api.Filing, now time.Time) string {
	if f.Applicability == Yes {
		return "the " + f.Report + " report under " + f.Law + " is due by " + DescribeDeadline(f, now)
	}
	return "this incident may have to be reported under " + f.Law + " by " + DescribeDeadline(f, now)
}

// ListNext returns the unsent filing with the earliest deadline under each regime, earliest first.
func (g *Group) ListNext(now time.Time) (next []api.Filing) {
	for _, f := range g.List(now) {
		isFirst := !slices.ContainsFunc(next, func(earlier api.Filing) bool { return earlier.Regime == f.Regime })
		if f.Open() && !f.DueAt.IsZero() && isFirst {
			next = append(next, f)
		}
	}
	return next
}

// DescribePossible returns a clause that names the laws and the first deadline of possible filings; "" if there are none.
func DescribePossible(possible []api.PossibleFiling) string {
	if len(possible) == 0 {
		return ""
	}
	names := slicesx.Map(possible, func(p api.PossibleFiling) string { return p.Law })
	text := "this incident may have to be reported under " + words.Either(names)
	switch due := possible[0].DueAt; {
	case due.IsZero():
		return text
	case len(possible) > 1:
		return text + ", and the first deadline is " + FormatTime(due)
	default:
		return text + " by " + FormatTime(due)
	}
}
