package filing

import (
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/plan"
)

// Deadline says when a report is due. Its zero value is no deadline.
type Deadline struct {
	At          time.Time `json:"at"`
	Start       time.Time `json:"start"`
	From        string    `json:"from,omitempty"`
	Provisional bool      `json:"provisional,omitzero"`
}

// awarenessTimes are the times that a deadline does not wait for, because they may have passed without being recorded.
var awarenessTimes = []string{"aware_at", "discovered_at", "determined_at", "reasonable_belief_at", "involvement_suspected_at", "causal_link_likely_at"}

func pickEarliest(times ...time.Time) (first time.Time) {
	for _, t := range times {
		if first.IsZero() || !t.IsZero() && t.Before(first) {
			first = t
		}
	}
	return first
}

// findTime returns the earliest value that the merged incidents have for a time.
func (g *Group) findTime(name string) (first incident.TimeSet) {
	for _, in := range g.Family {
		if t, _ := in.Time(name); !pickEarliest(first.Value, t.Value).Equal(first.Value) {
			first = t
		}
	}
	return first
}

// findStart returns the time from which a deadline counts, or zero if the deadline waits for it.
func (g *Group) findStart(regime, from string) (start time.Time, provisional bool) {
	if which, report, ok := strings.Cut(from, "."); ok {
		for _, f := range g.Filings {
			if f.Regime.Name == regime && f.Report == report && f.IsSent() && (start.IsZero() || f.Receipt.At.After(start) == (which == "last")) {
				start = f.Receipt.At
			}
		}
		return start, false
	}
	if start = g.findTime(from).Value; !start.IsZero() || !slices.Contains(awarenessTimes, from) {
		return start, false
	}
	start = pickEarliest(g.findTime("first_signal_at").Value, g.findTime("aware_at").Value)
	for _, in := range g.Family {
		start = pickEarliest(start, in.OpenedAt)
	}
	return start, true
}

// FindFirstAwareness returns the earliest time at which anyone is known to have been aware of the incident. No report
// can have been sent before it. It is zero for periodic reports.
func (g *Group) FindFirstAwareness() time.Time {
	first := g.findTime("first_signal_at").Value
	for _, name := range awarenessTimes {
		first = pickEarliest(first, g.findTime(name).Value)
	}
	for _, in := range g.Family {
		first = pickEarliest(first, in.OpenedAt)
	}
	return first
}

// applyRules returns the earliest deadline that a report's rules give with these harms.
func (g *Group) applyRules(regime string, rules []plan.RegimeDeadline, harms []string) (first Deadline) {
	for _, rule := range rules {
		start, provisional := g.findStart(regime, rule.From)
		if start.IsZero() || rule.If != "" && !slices.Contains(harms, rule.If) {
			continue
		}
		at := rule.Within.AddTo(start)
		if rule.UnlessLater != "" && g.findTime(rule.UnlessLater).Value.After(at) {
			continue
		}
		if first.At.IsZero() || at.Before(first.At) || at.Equal(first.At) && !provisional {
			first = Deadline{at, start, rule.From, provisional}
		}
	}
	return first
}

// computeDeadline returns a filing's deadline. A filing never loses it, even if the harm is ruled out or the
// starting time becomes unknown.
func (g *Group) computeDeadline(f *Filing) Deadline {
	if f.Amends != "" || !f.Since.IsZero() || g.Root == nil {
		return f.Deadline
	}
	recorded := slicesx.Map(g.Root.Harm, func(fact incident.Fact) string { return string(fact.Harm) })
	for _, harms := range [][]string{g.ListHarms(), recorded} {
		if due := g.applyRules(f.Regime.Name, f.findReport().Due, harms); !due.At.IsZero() {
			return due
		}
	}
	return f.Deadline
}

// FindMissing returns the events that suggest regimes and open the filings that the group lacks. listed has the
// regimes of the plan that was applied at listedAt. recentHarms count even if they were ruled out a moment later.
func (g *Group) FindMissing(listed []plan.Regime, listedAt time.Time, recentHarms []string) (events []Event) {
	var regimes []plan.Regime
	for _, d := range g.dossiers {
		for _, x := range d.Decisions {
			if g.Root != nil && !slices.ContainsFunc(regimes, func(r plan.Regime) bool { return r.Name == x.Regime.Name }) {
				regimes = append(regimes, x.Regime)
			}
		}
	}
	for _, r := range listed {
		if g.ID == NoIncident {
			regimes = append(regimes, r)
		} else if g.isInForce(&r) && g.FindDecision(r.Name).Answer == "" && slicesx.Overlap(r.Harms, append(g.listSuggestingHarms(), recentHarms...)) {
			regimes, events = append(regimes, r), append(events, Decided{Incident: g.ID, Regime: r, Answer: Undecided})
		}
	}
	suggestions := len(events)
	for _, r := range regimes {
		for _, report := range r.Reports {
			if g.FindDecision(r.Name).Answer == No || r.IsPeriodic(&report) != (g.Root == nil) || g.hasEnded(report) {
				continue
			}
			if x, due := g.planNextRound(r, report, listedAt, append(g.ListHarms(), recentHarms...)); due {
				x.Ref = Ref{g.book.NextID(len(events) - suggestions), g.ID}
				events = append(events, x)
			}
		}
	}
	return events
}

// planNextRound returns the next filing of a report, and whether it is to be opened now.
func (g *Group) planNextRound(r plan.Regime, report plan.RegimeReport, listedAt time.Time, harms []string) (Opened, bool) {
	x := Opened{Regime: r, Report: report.Name}
	if g.Root == nil {
		x.Since = listedAt
	}
	for f := g.findOriginal(r.Name, report.Name, 0); f != nil; f = g.findOriginal(r.Name, report.Name, x.Round) {
		if !f.IsSent() || report.Every == "" {
			return x, false
		}
		x.Round, x.Since = x.Round+1, f.Receipt.At
	}
	if !x.Since.IsZero() {
		x.Deadline = Deadline{At: report.Every.AddTo(x.Since), Start: x.Since}
		return x, true
	}
	x.Deadline = g.applyRules(r.Name, report.Due, harms)
	return x, len(report.Due) == 0 || !x.Deadline.At.IsZero()
}

// DescribeDeadline says when a filing is due, for operators.
func DescribeDeadline(v api.Filing, now time.Time) string {
	text := FormatTime(v.DueAt)
	switch {
	case v.DueAt.IsZero() || v.State == api.FilingNotRequired:
		return "none"
	case v.Late && v.Open():
		text += " (overdue)"
	case v.Late:
		text += " (sent late)"
	case v.Open():
		text += " (" + words.Until(v.DueAt, now) + ")"
	}
	if v.Provisional {
		text += ", counted from the first sign of the incident"
	}
	return text
}
