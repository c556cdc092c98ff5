package overview

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/authority"
	"andon/correction"
	"andon/internal/domain/monitoring/problem"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// forks returns the reports that the ledger has two histories, so that its content is uncertain.
func (m *maker) forks() (out []api.WaitingItem, err error) {
	got, err := read(m, ops.Call(ops.ListWitnesses))
	for _, f := range got.Forks {
		m.forked = append(m.forked, f.SaidBy...)
		says := f.Says
		if !f.RestoredAt.IsZero() {
			says += " (restoring the backup may have caused this)"
		}
		if len(f.SaidBy) > 0 && !slices.ContainsFunc(out, func(t api.WaitingItem) bool { return t.Says == says }) {
			out = append(out, api.WaitingItem{
				Kind:    problem.Ledger.Name,
				Late:    true,
				Says:    says,
				Details: f.Detail,
				Action:  words.ListWitnesses.With(),
				Route:   ops.ListWitnesses.Spec.RequestLine(),
			})
		}
	}
	return out, err
}

func (m *maker) approvals() (out []api.WaitingItem, err error) {
	got, err := read(m, ops.Call(ops.ListApprovals).With("state", "open"))
	for _, a := range got.Approvals {
		t := api.WaitingItem{Kind: problem.Approval.Name, ID: a.ID, Summary: a.Says, Due: a.Until, Late: a.Overdue || m.now.After(a.Until), Yours: a.YourWord == "" && m.me.ID != ""}
		m.describe(&t, a.Says, a.Subject)
		t.Says = fmt.Sprintf("Approval request %s has %d of %d approvals: %s", a.ID, a.Counted, a.Takes.Approvals, a.Says)
		t.Action = words.ShowApproval.On(a.ID)
		t.Route = ops.GetApproval.Spec.RequestLine(a.ID)
		if t.Yours {
			if !a.Final() { // that one needs a reason
				t.Action = words.Approve.On(a.ID)
			}
			t.Says = "Request " + a.ID + " needs your approval: " + a.Says
			t.Route = ops.GiveApproval.Spec.RequestLine(a.ID)
			t.OrRoute = ops.DeclineApproval.Spec.RequestLine(a.ID)
		}
		m.waitsFor(&t, a.CanAnswer, 0)
		if len(a.CanAnswer) == 0 && !t.Yours {
			t.For = words.NoApprover
			if len(a.ToEnrol) > 0 {
				t.For = words.Either(a.ToEnrol[:min(len(a.ToEnrol), mostNamed)]) + ", who must enroll first"
			}
		}
		if a.Excluded != nil && !t.Yours {
			t.For = "its approvers to be added to the need-to-know list"
		}
		if a.Act == authority.Tighten {
			m.setRank(&t, problem.RankContainment)
		}
		out = append(out, inExercise(t, a.Exercise))
	}
	return out, err
}

// inExercise marks an item that belongs to an exercise.
func inExercise(t api.WaitingItem, is bool) api.WaitingItem {
	if is {
		t.Says, t.Exercise = "EXERCISE: "+t.Says, true
		if t.Summary != "" {
			t.Summary = "EXERCISE: " + t.Summary
		}
	}
	return t
}

// ratifications are corrections that need ratification, or whose review is overdue.
func (m *maker) ratifications() (out []api.WaitingItem, _ error) {
	for i := range m.out.Corrections {
		v := &m.out.Corrections[i]
		if v.With != "" { // it is ratified together with the other one
			continue
		}
		t := api.WaitingItem{
			Kind:   problem.Confirmation.Name,
			ID:     v.ID,
			Action: words.Ratify.On(v.ID),
			Route:  ops.RatifyCorrection.Spec.RequestLine(v.ID),
		}
		stays := "stays active until it is lifted"
		if !v.ExpiresAt.IsZero() {
			stays = "ends " + v.ExpiresAt.UTC().Format("2006-01-02 15:04 UTC")
		}
		switch r := v.Ratification; {
		case r != nil && r.State != "ratified":
			t.Due, t.Late = r.Until, r.State == "overdue" || m.now.After(r.Until)
			t.Says = fmt.Sprintf("Correction %s needs %s (%s)", v.ID, words.Plural(int64(r.Approvals-len(r.By)), "more confirmation"), words.Either(authority.SetOf(r.Approvers...).Names()))
			t.Yours = m.me.ID != "" && r.YourWord == ""
			if len(r.CanAnswer) > 0 {
				m.waitsFor(&t, r.CanAnswer, 0)
			} else if !t.Yours {
				t.For = words.Any(authority.SetOf(r.Approvers...).Names())
			}
			t.SaysWho = t.For == words.Any(authority.SetOf(r.Approvers...).Names())
			if r.Then == authority.Lapse {
				stays = "ends unless it is confirmed"
				m.setRank(&t, problem.RankApproval)
			}
			if !v.ReviewBy.IsZero() && m.now.After(v.ReviewBy) { // ratifying counts as a review
				t.Due, t.Late = v.ReviewBy, true
				t.Says += ", and is overdue for a check of whether it is still needed"
				if !t.Yours && v.CreatedBy == m.me.ID { // its author cannot ratify it, but can decide that it is still needed
					t.Yours = true
					t.For = ""
					t.SaysWho = false
					t.Call = nil
					t.Action = words.Extend.On(v.ID).Flag("remind-in", "24h").Flag("reason", "still needed")
					t.Route = ops.ExtendCorrection.Spec.RequestLine(v.ID)
				}
			}
		case slices.ContainsFunc(v.Warnings, func(w api.Warning) bool { return w.Code == "revoked_advice" }):
			t.Late = true
			t.Action = words.Extend.On(v.ID).Flag("remind-in", "24h").Flag("reason", "still needed") // Its author cannot confirm it.
			t.Route = ops.ExtendCorrection.Spec.RequestLine(v.ID)
			t.Yours = m.may(ops.ExtendCorrection.Spec)
			m.waitsFor(&t, nil, ops.ExtendCorrection.Spec.Permission.Roles)
			t.Says = "Check whether correction " + v.ID + " is still needed, because the peer has revoked the warning that advised it"
			t.OrRoute = ops.LiftCorrection.Spec.RequestLine(v.ID)
		case !v.ReviewBy.IsZero() && m.now.After(v.ReviewBy):
			t.Due = v.ReviewBy
			t.Late = true
			t.Yours = m.may(ops.RatifyCorrection.Spec)
			m.waitsFor(&t, nil, ops.RatifyCorrection.Spec.Permission.Roles)
			t.Says = "Reminder: check whether correction " + v.ID + " is still needed"
			t.OrRoute = ops.LiftCorrection.Spec.RequestLine(v.ID)
		default:
			continue
		}
		t.Details = whole(m, v).Title() + "; " + stays
		if !t.Late {
			t.Summary = whole(m, v).Title()
			if v.Ratification.Then == authority.Lapse {
				t.Summary = t.Details
			}
		}
		out = append(out, inExercise(t, v.Exercise))
	}
	return out, nil
}

func (m *maker) reviews() (out []api.WaitingItem, err error) {
	got, err := read(m, ops.Call(ops.ListReviews).With("state", "open"))
	out = slices.Grow(out, len(got.Reviews))
	for _, v := range got.Reviews {
		if v.Finding != "" || v.NoReviewer { // what nobody can do does not wait
			continue
		}
		t := api.WaitingItem{
			Kind:    problem.Review.Name,
			ID:      v.ID,
			Due:     v.Due,
			Late:    m.now.After(v.Due),
			Yours:   m.me.ID != "" && v.YourWord == "",
			Says:    "Review " + v.ID + " needs a second operator to judge whether this was justified: " + v.Says,
			Summary: v.Says,
			Action:  words.ListReviews.With(),
			Route:   ops.ListReviews.Spec.RequestLine(),
		}
		m.describe(&t, v.Says, v.Subject)
		if !t.Yours {
			t.For, t.SaysWho = "another operator", true
		} else {
			t.Action = words.CompleteReview.On(v.ID).Operand("verdict", "justified")
			t.OrAction = words.CompleteReview.On(v.ID).Operand("verdict", "not-justified")
			t.Route = ops.ConcludeReview.Spec.RequestLine(v.ID)
		}
		out = append(out, t)
	}
	return out, err
}

// runOperations has the operation for each value of api.RunPending.Do.
var runOperations = map[string]*ops.Spec{
	"confirm": ops.ConfirmStep.Spec,
	"done":    ops.FinishStep.Spec,
	"skip":    ops.SkipStep.Spec,
	"retry":   ops.RetryStep.Spec,
	"decide":  ops.DecideRun.Spec,
	"resume":  ops.ResumeRun.Spec,
	"met":     ops.MeetCriterion.Spec,
	"end":     ops.EndRun.Spec,
}

func (m *maker) runs() (out []api.WaitingItem, err error) {
	got, err := read(m, ops.Call(ops.ListRuns).With("state", "live").With("limit", "1"))
	for _, p := range got.Pending {
		if p.Approval != "" { // The approval request has an item of its own.
			continue
		}
		if p.Do == "done" && m.hasDraft != nil && m.hasDraft(p.Run, p.Step) { // So has the draft, and sending it completes the step.
			continue
		}
		says := "Playbook run " + p.Run + ", step " + p.Step + ": " + p.What
		if p.Step == "" {
			says = "Playbook run " + p.Run + ": " + p.What
		}
		if p.Assignee != "" {
			says += " (" + p.Assignee + ")"
		}
		t := api.WaitingItem{
			Kind:   problem.Run.Name,
			ID:     p.Run,
			Due:    p.Due,
			Late:   p.Late || !p.Due.IsZero() && m.now.After(p.Due),
			Says:   says,
			Action: words.RunAction(p.Do, p.Run, p.Step),
			Route:  cmp.Or(runOperations[p.Do], ops.GetRun.Spec).RequestLine(p.Run),
		}
		if p.Assignee != "" {
			m.waitsFor(&t, []string{p.Assignee}, 0)
			t.SaysWho = true
		}
		out = append(out, inExercise(t, p.Exercise))
	}
	return out, err
}

func (m *maker) decisions() (out []api.WaitingItem, err error) {
	got, err := read(m, ops.Call(ops.ListDecisions).With("state", "open"))
	rules, _ := read(m, ops.Call(ops.GetAuthority)) // without them, the built-in rules say who decides
	takes := authority.Ask(rules.Rules, rules.Planned, authority.Question{Act: authority.Decide})
	for _, d := range got.Decisions {
		if d.State != "open" {
			continue
		}
		t := api.WaitingItem{
			Kind:   problem.Decision.Name,
			ID:     d.ID,
			Due:    d.Deadline,
			Late:   d.Overdue || !d.Deadline.IsZero() && m.now.After(d.Deadline),
			Says:   "Decision " + d.ID + " is open: " + d.Question,
			Yours:  takes.May(m.roles()),
			Action: words.ShowDecision.On(d.ID),
			Route:  ops.MakeDecision.Spec.RequestLine(d.ID),
		}
		m.waitsFor(&t, nil, authority.SetOf(takes.Roles...))
		if d.Default != "" {
			setEffect(&t, d.Question, "; ", "default if nobody decides in time: "+d.Default)
		}
		out = append(out, inExercise(t, d.Exercise))
	}
	return out, err
}

func (m *maker) onCall() (out []api.WaitingItem, err error) {
	got := &m.duty
	for _, r := range got.Rosters {
		if len(r.OnCall) > 0 {
			m.out.OnCall = append(m.out.OnCall, r.Name+" "+strings.Join(r.OnCall, ", "))
		}
		m.out.Rosters = append(m.out.Rosters, r)
	}
	for _, g := range got.Gaps {
		if g.Now || g.From.Sub(m.now) < 24*time.Hour {
			out = append(out, api.WaitingItem{
				Kind:   problem.OnCall.Name,
				ID:     g.Duty,
				Late:   g.Now,
				Chore:  !g.Now,
				Says:   words.Gap(g.Whom, g.From, g.To, g.Now, m.now),
				Action: words.ShowOnCall.With(),
				Route:  ops.GetOnCall.Spec.RequestLine(),
			})
		}
	}
	return append(out, m.listUnableOnCall(got.People)...), err
}

// listUnableOnCall returns one item for each reason why people who are on call now could not act.
func (m *maker) listUnableOnCall(people []api.OnCallPerson) (out []api.WaitingItem) {
	var firsts []api.OnCallPerson
	namesByTrouble := map[string][]string{}
	for _, p := range people {
		if !p.Now {
			continue
		}
		if namesByTrouble[p.Trouble] == nil {
			firsts = append(firsts, p)
		}
		namesByTrouble[p.Trouble] = slicesx.AppendUnique(namesByTrouble[p.Trouble], p.Name)
	}
	for _, p := range firsts {
		says := p.Name + " is on call for " + p.Roster + ", but " + p.Trouble
		if names := namesByTrouble[p.Trouble]; len(names) > 1 {
			says = "Each of " + words.And(names) + " is on call, but " + p.Trouble
		}
		out = append(out, m.forAdministrators(api.WaitingItem{
			Kind:   problem.OnCall.Name,
			ID:     p.Name,
			Action: words.ListOperators.With(),
			Route:  ops.ListOperators.Spec.RequestLine(),
			Says:   says,
		}))
	}
	return out
}

func (m *maker) plan() (out []api.WaitingItem, err error) {
	got := &m.current
	if got.Plan == nil {
		return nil, nil
	}
	if day := got.Plan.ReviewBy; !day.IsZero() && m.now.After(day.AddDate(0, 0, 1)) {
		out = append(out, api.WaitingItem{
			Kind:   problem.Plan.Name,
			Late:   true,
			Says:   fmt.Sprintf("Version %d of the incident response plan was due for review on %s", got.Version, day.Format(time.DateOnly)),
			Action: words.CheckPlan.With(),
			Route:  ops.ApplyPlan.Spec.RequestLine(),
		})
	}
	if changes := got.ReviewDue; len(changes) > 0 {
		says := "The incident response plan needs a review, because " + changes[0].Text
		if len(changes) > 1 {
			says += ", and " + words.Plural(int64(len(changes)-1), "other model") + " changed"
		}
		out = append(out, api.WaitingItem{
			Kind:   problem.Plan.Name,
			Says:   says,
			Action: words.CheckPlan.With(),
			Route:  ops.ApplyPlan.Spec.RequestLine(),
		})
	}
	return out, nil
}

func (m *maker) alerts() (out []api.WaitingItem, err error) {
	got, err := read(m, ops.Call(ops.ListAlerts))
	for _, e := range got.Alerts {
		t := api.WaitingItem{
			Kind:   problem.Alerts.Name,
			ID:     e.Name,
			Late:   true,
			Action: words.TestAlert.On(e.Name),
			Route:  ops.TestAlert.Spec.RequestLine(e.Name),
		}
		messages := "Alerts"
		if e.Kind == api.AlertHeartbeat {
			messages = "Heartbeats"
		}
		switch e.State {
		case "failing":
			t.Says = fmt.Sprintf("%s to destination %s started failing %s. The last error was: %s", messages, e.Name, words.Until(e.Failing, m.now), e.Error)
		case "disabled":
			t.Says = messages + " to destination " + e.Name + " are disabled, because it responded with status 410 (Gone)"
		default:
			if e.AppTrouble == "" {
				continue
			}
			t.Says = "Slack app " + e.Name + " " + e.AppTrouble
		}
		out = append(out, t)
	}
	if people := m.duty.Unpageable; err == nil && len(people) > 0 {
		summary := "Andon cannot page " + words.Either(people) + " (on call)"
		out = append(out, m.forAdministrators(api.WaitingItem{
			Kind:    problem.Alerts.Name,
			Action:  words.ListAlerts.New().Switch("help"),
			Route:   ops.ListAlerts.Spec.RequestLine(),
			Summary: summary,
			Says:    summary + ". Add them to the plan's contacts, or have an administrator set up \"page\" events in control.alerts",
			SaysWho: true,
		}))
	}
	return out, err
}

// whole returns a correction as it acts with the stops of its dependent systems, if that is known.
func whole(m *maker, v *api.Correction) *correction.Correction {
	if m.standing == nil || len(v.Held) == 0 {
		return &v.Correction
	}
	return cmp.Or(m.standing(v.ID), &v.Correction)
}
