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
			add(v.ID, v.Owner, "after_action.complete", "the after-action review of "+v.ID+" is drafted, and has to be completed", v.Due)
		}
		if !v.DisclosureDue.IsZero() && !m.now.Before(v.DisclosureDue) {
			add(v.ID, v.Owner, "after_action.disclose", "the disclosure of "+v.ID+" was deferred, and has to be decided", v.DisclosureDue)
		}
	}
	var actions api.CorrectiveActionList
	err = m.read("/after-actions/actions?late=true", &actions)
	for _, a := range actions.Actions {
		add(a.Review, a.Owner, "after_action.action", "action "+a.ID+" of the after-action review of "+a.Review+": "+a.Text, a.Due)
	}
	return out, err
}
