package control

import (
	"slices"
	"testing"

	"andon/internal/lib/testx/bubble"
)

// TestARefusedRatificationNamesTheRolesOfTheRule checks that an operator who may never ratify is
// told the same roles as one whom only the rule refuses.
func TestARefusedRatificationNamesTheRolesOfTheRule(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := clocked(t)
		tok := w.rules(house, nil)
		w.token = tok["com"]
		w.create(stopLarge)
		_, responder, _ := w.by(tok["res"], "POST", "/corrections/c-1/ratify", `{"reason":"looked"}`)
		status, auditor, _ := w.by(tok["aud"], "POST", "/corrections/c-1/ratify", `{"reason":"looked"}`)
		if status != 403 || !slices.Equal(auditor.Allowed, responder.Allowed) {
			t.Errorf("%d %+v; the rule has %v", status, auditor, responder.Allowed)
		}
	})
}
