package triage

import (
	"slices"
	"time"

	"andon/correction"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/paged"
	"andon/internal/lib/timex"
	"andon/plan"
)

// Deadline is the time by which an operator must have triaged a case. It is a threat's detect_within, counted from
// when the first signal was observed.
type Deadline struct {
	Threat string              `json:"threat"`
	Within correction.Duration `json:"within"`
	Due    time.Time           `json:"due"`
}

func (d *Deadline) computeHalfway() time.Time { return d.Due.Add(-time.Duration(d.Within) / 2) }

// Detection says whether a case was triaged before its deadline.
type Detection struct {
	Deadline
	Took     time.Duration // Took is the time until an operator triaged the case, or until now.
	Breached bool
}

// Detection compares a case with its deadline in the plan p, which may be nil. A breach that the ledger has recorded
// stays a breach, whatever later plans say. ok is false if no threat with detect_within matches the case.
func (s *State) Detection(p *plan.Plan, k *incident.Case, now time.Time) (d Detection, ok bool) {
	cs := paged.Get(&s.cases, k.ID)
	if cs == nil {
		return d, false
	}
	if cs.breach != nil {
		d.Deadline = *cs.breach
	} else {
		d.Deadline, _ = cs.findDeadline(p)
		if d.Threat == "" {
			return d, false
		}
	}
	end := timex.EarlierNonZero(k.LookedAt, now)
	d.Took = max(0, end.Sub(d.Due.Add(-time.Duration(d.Within))))
	d.Breached = cs.breach != nil || end.After(d.Due)
	return d, true
}

// findDeadline returns the earliest deadline among the threats that the case indicates, and that threat. The threat
// is nil if there is no deadline.
func (cs *caseState) findDeadline(p *plan.Plan) (d Deadline, threat *plan.Threat) {
	if p == nil || cs.firstObserved.IsZero() {
		return d, nil
	}
	for i := range p.Threats {
		if t := &p.Threats[i]; t.Detect > 0 && (threat == nil || t.Detect < threat.Detect) && cs.indicatesThreat(t) {
			threat = t
			d = Deadline{Threat: t.Name, Within: t.Detect, Due: cs.firstObserved.Add(time.Duration(t.Detect))}
		}
	}
	return d, threat
}

// indicatesThreat reports whether the case's signals name a threat, or are an indicator of it for one of the threat's
// models.
func (cs *caseState) indicatesThreat(t *plan.Threat) bool {
	if slices.Contains(cs.subject.Threats, t.Name) {
		return true
	}
	if len(t.Models) > 0 && len(cs.subject.Models) > 0 &&
		!slices.ContainsFunc(cs.subject.Models, func(m string) bool { return slices.Contains(t.Models, m) }) {
		return false
	}
	return slices.ContainsFunc(cs.kinds, func(k Kind) bool { return k.indicatesThreat(t) })
}

func (k Kind) indicatesThreat(t *plan.Threat) bool {
	return k.Trigger() != "" && slices.Contains(t.Triggers, k.Trigger()) ||
		slices.ContainsFunc(t.Indicators, func(i plan.Indicator) bool {
			return i.Matches(k.Type, k.Source)
		})
}

// findOwner returns the team that is responsible for signals of a kind, or "" if there is none. It tries the trigger
// that sends the signals, then the most severe threat that they indicate, and then a trigger that counts them.
func (k Kind) findOwner(p *plan.Plan) string {
	if p == nil {
		return ""
	}
	if t := p.Trigger(k.Trigger()); t != nil {
		return t.Owner
	}
	if team := findOwnerOfWorstThreat(p, k.indicatesThreat); team != "" {
		return team
	}
	for i := range p.Triggers {
		if p.Triggers[i].Signal == k.Type {
			return p.Triggers[i].Owner
		}
	}
	return ""
}

// findOwner returns the team that is responsible for a case, or "" if there is none.
func (cs *caseState) findOwner(p *plan.Plan) string {
	if p == nil || len(cs.kinds) == 0 {
		return ""
	}
	if team := findOwnerOfWorstThreat(p, cs.indicatesThreat); team != "" && cs.kinds[0].Trigger() == "" {
		return team
	}
	return cs.kinds[0].findOwner(p)
}

func findOwnerOfWorstThreat(p *plan.Plan, fits func(*plan.Threat) bool) string {
	var worst *plan.Threat
	for i := range p.Threats {
		if t := &p.Threats[i]; (worst == nil || t.Severity < worst.Severity) && fits(t) {
			worst = t
		}
	}
	if worst == nil {
		return ""
	}
	return worst.Owner
}
