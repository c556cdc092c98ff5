package overview

import (
	"time"

	"andon/api"
	"andon/internal/lib/words"
)

// afterActions are the reviews to be written, and their actions and deferred disclosures once they are overdue.
func (m *maker) afterActions() (out []api.WaitingItem, err error) {
	add := func(id, owner, action, says string, due time.Time) {
		t := api.WaitingItem{Kind: "after-action", ID: id, Says: says, Due: due, Late: !m.now.Before(due),
			Action: words.ShowPostmortem.On(id), Route: "GET /api/v1/after-actions/" + id}
		m.assign(&t, owner, action)
		out = append(out, t)
	}
	var reviews api.AfterActionList
	if err := m.read("/after-actions?waiting=true", &reviews); err != nil {
		return nil, err
	}
	for _, v := range reviews.Reviews {
		if !v.Due.IsZero() {
			add(v.ID, v.Owner, "after_action.complete", "The postmortem of "+v.ID+" is a draft and needs to be completed", v.Due)
		}
		if !v.DisclosureDue.IsZero() && !m.now.Before(v.DisclosureDue) {
			add(v.ID, v.Owner, "after_action.disclose", "The decision on whether to disclose incident "+v.ID+" was postponed and is now due", v.DisclosureDue)
		}
	}
	var actions api.CorrectiveActionList
	err = m.read("/after-actions/actions?late=true", &actions)
	for _, a := range actions.Actions {
		add(a.Review, a.Owner, "after_action.action", "Action item "+a.ID+" from the postmortem of "+a.Review+" is overdue: "+a.Text, a.Due)
	}
	return out, err
}
