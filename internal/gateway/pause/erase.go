package pause

import (
	"slices"

	"andon/order"
)

// Erase drops the steps of the paused sessions of erased end users, who are given by their pseudonyms. The sessions
// stay paused. The control plane learns of it, and tells the other gateways.
func (t *Table) Erase(isErased func(user string) bool) {
	if t == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, p := range t.byID {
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
