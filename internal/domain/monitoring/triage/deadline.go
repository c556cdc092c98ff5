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

// Deadline is by when an operator has to have looked at a case: detect_within of a threat, from when
// the first signal was observed.
type Deadline struct {
	Threat string              `json:"threat"`
	Within correction.Duration `json:"within"`
	Due    time.Time           `json:"due"`
}

func (d *Deadline) half() time.Time { return d.Due.Add(-time.Duration(d.Within) / 2) }

// Detection says how a case stands against its deadline.
type Detection struct {
	Deadline
	Took     time.Duration // until an operator looked at the case, or until now
	Breached bool
}

// Detection measures a case by the plan p, which may be nil. A breach that the ledger has recorded
// stays, whatever later plans say. ok is false if no threat with detect_within fits the case.
func (s *State) Detection(p *plan.Plan, k *incident.Case, now time.Time) (d Detection, ok bool) {
	w := paged.Get(&s.cases, k.ID)
	if w == nil {
		return d, false
	}
	if w.breach != nil {
		d.Deadline = *w.breach
	} else if d.Deadline, _ = w.deadline(p); d.Threat == "" {
		return d, false
	}
	end := timex.EarlierNonZero(k.LookedAt, now)
	d.Took = max(0, end.Sub(d.Due.Add(-time.Duration(d.Within))))
	d.Breached = w.breach != nil || end.After(d.Due)
	return d, true
}

// deadline returns the nearest deadline of the threats that the case indicates, with that threat; nil
// if there is none.
func (w *watch) deadline(p *plan.Plan) (d Deadline, threat *plan.Threat) {
	if p == nil || w.first.IsZero() {
		return d, nil
	}
	for i := range p.Threats {
		if t := &p.Threats[i]; t.Detect > 0 && (threat == nil || t.Detect < threat.Detect) && w.indicates(t) {
			threat, d = t, Deadline{Threat: t.Name, Within: t.Detect, Due: w.first.Add(time.Duration(t.Detect))}
		}
	}
	return d, threat
}

// indicates reports whether the case's signals name a threat, or are a sign of it for one of its models.
func (w *watch) indicates(t *plan.Threat) bool {
	if slices.Contains(w.subject.Threats, t.Name) {
		return true
	}
	if len(t.Models) > 0 && len(w.subject.Models) > 0 && !slices.ContainsFunc(w.subject.Models, func(m string) bool { return slices.Contains(t.Models, m) }) {
		return false
	}
	return slices.ContainsFunc(w.kinds, func(k Kind) bool { return k.indicates(t) })
}

func (k Kind) indicates(t *plan.Threat) bool {
	return k.Trigger() != "" && slices.Contains(t.Triggers, k.Trigger()) ||
		slices.ContainsFunc(t.Indicators, func(i plan.Indicator) bool { return i.Signal == k.Type && (i.Source == "" || i.Source == k.Source) })
}

// owner returns the team that answers for signals of a kind: that of the trigger that sends them, else
// that of the most severe threat that they indicate, else that of a trigger that counts them; "" if
// there is none.
func (k Kind) owner(p *plan.Plan) string {
	if p == nil {
		return ""
	}
	if t := p.Trigger(k.Trigger()); t != nil {
		return t.Owner
	}
	if team := ownerOfWorst(p, k.indicates); team != "" {
		return team
	}
	for i := range p.Triggers {
		if p.Triggers[i].Signal == k.Type {
			return p.Triggers[i].Owner
		}
	}
	return ""
}

// owner returns the team that answers for a case; "" if there is none.
func (w *watch) owner(p *plan.Plan) string {
	if p == nil || len(w.kinds) == 0 {
		return ""
	}
	if team := ownerOfWorst(p, w.indicates); team != "" && w.kinds[0].Trigger() == "" {
		return team
	}
	return w.kinds[0].owner(p)
}

func ownerOfWorst(p *plan.Plan, fits func(*plan.Threat) bool) string {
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
