package core

import (
	"fmt"
	"slices"
	"time"

	"andon/api"
	"andon/authority"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/alertevent"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/ledger"
)

// MaxGlass is how many unreviewed uses of break-glass an operator may have within a day.
const MaxGlass = 5

// breakGlassAllows reports whether break-glass can be used for an act.
func breakGlassAllows(act authority.Act) bool {
	return api.TakesBreakGlass(act, "")
}

// BreakGlass drafts the use of break-glass by an operator who lacks a role or approvals. It
// never works for irreversible acts, or for those that concern accounts and personal data.
func BreakGlass(s *state.State, op *state.Operator, w *Wanted, a authority.Answer, now time.Time) ([]Draft, error) {
	if !breakGlassAllows(w.Question.Act) {
		return nil, api.NewProblem("not_authorised", fmt.Sprintf("You cannot skip approvals with break-glass to %s. Repeat the command without break-glass to request approval from %s.", actWords(w.Question), words.Plural(int64(max(1, a.Approvals)), "other operator")))
	}
	if !op.Roles.Meets(ops.Actors | authority.SetOf(authority.Administrator)) {
		p := api.NewProblem("not_authorised", "To skip approvals with break-glass, you need the role responder, commander or administrator. Your roles: "+op.Roles.String()+".")
		p.Allowed = (ops.Actors | authority.SetOf(authority.Administrator)).Names()
		return nil, p
	}
	n := 0
	for _, id := range s.Open[state.OpenReview].IDs() {
		if v := s.Authority.Reviews[id]; v.Of == "break-glass" && v.By == op.ID && v.At.After(now.Add(-24*time.Hour)) {
			n++
		}
	}
	if n >= MaxGlass {
		return nil, api.NewProblem("limit_reached", fmt.Sprintf("You have skipped approvals with break-glass %d times within a day, which is the limit. Ask another operator to review those uses first.", n))
	}
	return []Draft{{entry.TypeGlass, entry.BreakGlassBody{Act: w.Question.Act, Do: w.Do, Subject: w.Subject, Subjects: w.Subjects,
		Says: w.Says, Reason: w.Reason, Takes: a, Skips: w.Skips}}}, nil
}

// alert logs an alert. A hard stop is logged as a warning; an alarm is also counted.
func (c *Core) alert(e ledger.Entry, a state.Alert) {
	switch {
	case a.Over:
	case a.Alarm && a.Detail != "":
		c.Sound(a.Text, "detail", a.Detail, "entry", e.Seq, "by", e.Actor)
	case a.Alarm:
		c.Sound(a.Text, "entry", e.Seq, "by", e.Actor)
	case a.Event == alertevent.Pull:
		c.Log.Warn("ALERT: "+a.Text, "entry", e.Seq, "by", e.Actor)
	}
}

// SeverityOfIncident returns an incident's severity from 1 to 4; 0 if there is no such
// incident.
func SeverityOfIncident(s *state.State, id string) int {
	in := s.Book().Root(id)
	if in == nil {
		return 0
	}
	return slices.Index(incident.Severities, in.Severity) + 1
}
