package overview

import (
	"time"

	"andon/api"
	"andon/internal/domain/monitoring/problem"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// afterActions are the reviews to be written, and their actions and deferred disclosures once they are overdue.
func (m *maker) afterActions() (out []api.WaitingItem, err error) {
	add := func(id, owner string, operation *ops.Spec, says string, due time.Time) {
		t := api.WaitingItem{
			Kind:   problem.Postmortem.Name,
			ID:     id,
			Says:   says,
			Due:    due,
			Late:   !m.now.Before(due),
			Action: words.ShowPostmortem.On(id),
			Route:  ops.GetAfterAction.Spec.RequestLine(id),
		}
		m.assign(&t, owner, operation)
		out = append(out, t)
	}
	reviews, err := read(m, ops.Call(ops.ListAfterActions).WithFlag("waiting", true))
	if err != nil {
		return nil, err
	}
	for _, v := range reviews.Reviews {
		if !v.Due.IsZero() {
			add(v.ID, v.Owner, ops.CompleteAfterAction.Spec, "The postmortem of "+v.ID+" is a draft and needs to be completed", v.Due)
		}
		if !v.DisclosureDue.IsZero() && !m.now.Before(v.DisclosureDue) {
			add(v.ID, v.Owner, ops.DecideDisclosure.Spec, "The decision on whether to disclose incident "+v.ID+" was postponed and is now due", v.DisclosureDue)
		}
	}
	actions, err := read(m, ops.Call(ops.ListCorrectiveActions).WithFlag("late", true))
	for _, a := range actions.Actions {
		add(a.Review, a.Owner, ops.SetCorrectiveAction.Spec, "Action item "+a.ID+" from the postmortem of "+a.Review+" is overdue: "+a.Text, a.Due)
	}
	return out, err
}
