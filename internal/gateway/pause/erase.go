package pause

import (
	"slices"

	"andon/order"
)

// Erase drops the steps of the paused sessions of erased end users. The sessions stay paused.
// The control plane learns of it, and tells the other gateways.
func (t *Table) Erase(users order.ErasedUsers) {
	if t == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, p := range t.byID {
		isErased := func(user string) bool { return users.Has(p.Org, order.ParsePseudonym(user)) }
		if p.steps != nil && slices.ContainsFunc(p.steps.Users, isErased) {
			t.eraseStepsLocked(p)
			t.Wake()
		}
	}
}

// eraseStepsLocked replaces a pause's steps with a mark, so that the session's next request does not bring them back.
func (t *Table) eraseStepsLocked(p *Pause) {
	t.setStepsLocked(p, &order.PauseSteps{ID: p.ID, Detail: order.DetailErased})
}
