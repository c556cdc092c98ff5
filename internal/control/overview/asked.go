package overview

import (
	"cmp"
	"slices"
	"time"

	"andon/api"
	"andon/authority"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/monitoring/problem"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// outcomeShown is how long an operator sees what became of their requests.
const outcomeShown = 24 * time.Hour

// answered are requests that ended lately without being carried out: those of the caller, and those
// that the caller has approved. One is left out once a later request for the same was carried out.
func (m *maker) answered() (out []api.WaitingItem, err error) {
	if m.me.ID == "" {
		return nil, nil
	}
	ends := map[string]string{"failed": "can no longer be carried out", "declined": "was declined", "lapsed": "expired before it was approved"}
	var ended []api.PendingAct
	for end := range ends { // most are carried out, and need no view
		got, err := read(m, ops.Call(ops.ListApprovals).With("state", end))
		if err != nil {
			return nil, err
		}
		ended = append(ended, slices.DeleteFunc(got.Approvals, func(a api.PendingAct) bool { return a.State != end })...)
	}
	slices.SortFunc(ended, func(a, b api.PendingAct) int { return incident.Number(b.ID) - incident.Number(a.ID) }) // the newest first
	var carried *api.ApprovalList                                                                                  // nil until it is needed
	for _, a := range ended {
		own := a.AskedBy == m.me.ID
		approved := slices.ContainsFunc(a.Answers, func(x api.Answer) bool { return x.By == m.me.ID && x.Yes })
		if !own && !approved || m.now.Sub(a.EndedAt) > outcomeShown {
			continue
		}
		if carried == nil {
			carried = new(api.ApprovalList)
			*carried, err = read(m, ops.Call(ops.ListApprovals).With("state", "carried"))
		}
		if slices.ContainsFunc(carried.Approvals, func(b api.PendingAct) bool {
			return b.State == "carried" && incident.Number(b.ID) > incident.Number(a.ID) && b.Do == a.Do && b.Subject == a.Subject && b.Says == a.Says
		}) {
			continue
		}
		whose := "Your approval request " + a.ID
		if !own {
			whose = "Approval request " + a.ID + ", which you approved,"
		}
		says := ends[a.State]
		if a.Why != "" && a.State != "lapsed" {
			says += ": " + a.Why
		}
		out = append(out, api.WaitingItem{
			Kind:    problem.Answer.Name,
			ID:      a.ID,
			Yours:   true,
			Says:    whose + " " + says,
			Details: a.Says,
			Action:  words.ShowApproval.On(a.ID),
			Route:   ops.GetApproval.Spec.RequestLine(a.ID),
		})
	}
	return out, err
}

// lapsed are corrections that ended lately because nobody ratified them: callers are not restricted
// by them, and the operators who applied them may think otherwise.
func (m *maker) lapsed() (out []api.WaitingItem, err error) {
	got, err := read(m, m.listCorrections().WithFlag("lapsed", true))
	for i := range got.Corrections {
		v := &got.Corrections[i]
		if !v.CurrentStatus.Lifted || v.With != "" {
			continue
		}
		t := api.WaitingItem{
			Kind:   problem.Lapsed.Name,
			ID:     v.ID,
			Late:   true,
			Action: words.ShowCorrection.On(v.ID),
			Route:  ops.GetCorrection.Spec.RequestLine(v.ID),
			Says:   "Correction " + v.ID + " by " + api.NameInSentences(v.CreatedBy, m.nameOf(v.CreatedBy)) + " ended " + words.Until(v.LiftedAt, m.now) + ", because nobody confirmed it in time: " + v.Title(),
		}
		t.Yours = m.me.ID != "" && v.CreatedBy == m.me.ID
		if v.Ratification != nil {
			t.Yours = t.Yours || m.has(authority.SetOf(v.Ratification.Approvers...))
		}
		out = append(out, inExercise(t, v.Exercise))
	}
	return out, err
}

// tasks are the caller's own tasks, and those that are overdue.
func (m *maker) tasks() (out []api.WaitingItem, err error) {
	got, err := read(m, ops.Call(ops.ListTasks))
	for _, t := range got.Tasks {
		own := m.me.ID != "" && (t.Owner == m.me.ID || t.Owner == m.me.Name)
		if !own && !t.Late {
			continue
		}
		x := api.WaitingItem{
			Kind:    problem.Task.Name,
			ID:      t.ID,
			Due:     t.Due,
			Late:    t.Late,
			Yours:   own,
			Says:    "Task " + t.ID + " of incident " + t.Incident + ": " + t.Text,
			Details: "Assigned to " + cmp.Or(t.Owner, "nobody yet"),
			Action:  words.CompleteTask.On(t.Incident).Flag("change", t.ID).Flag("status", incident.TaskDone),
			Route:   ops.GetIncident.Spec.RequestLine(t.Incident),
		}
		if t.Owner != "" {
			m.assign(&x, m.nameOf(t.Owner), ops.SetTask.Spec)
		}
		out = append(out, x)
	}
	return out, err
}
