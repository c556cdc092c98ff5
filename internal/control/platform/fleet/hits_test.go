package fleet

import (
	"testing"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/order"
)

func TestHitsArePartialAfterWhateverResetsThem(t *testing.T) {
	at := func(minute int) time.Time { return time.Date(2026, 1, 1, 0, minute, 0, 0, time.UTC) }
	created := api.Change{Action: "created", At: at(10)}
	for name, c := range map[string]struct {
		history                []api.Change
		started, backup, since int
		partial                bool
	}{
		"nothing":                    {[]api.Change{created}, 5, 0, 5, false},
		"a backup restored before":   {[]api.Change{created}, 5, 7, 5, false},
		"a gateway's restart":        {[]api.Change{created}, 20, 0, 20, true},
		"a backup restored since":    {[]api.Change{created}, 5, 30, 30, true},
		"recovered from a gateway":   {[]api.Change{{Action: "recovered", At: at(10)}}, 5, 7, 10, true},
		"lifted, and restored again": {[]api.Change{created, {Action: "lifted", At: at(15)}, {Action: "restored", At: at(25)}}, 5, 0, 25, true},
	} {
		var s state.State
		s.Restored.Reserved = at(c.backup)
		h := api.Hits{Since: at(c.started)}
		if markPartial(&s, &state.Record{History: c.history}, &h); h.Partial != c.partial || !h.Since.Equal(at(c.since)) {
			t.Errorf("%s: %+v", name, h)
		}
	}
}

func TestGroup_InheritsProofsAndPinMismatches(t *testing.T) {
	now := time.Date(2026, 1, 5, 9, 0, 0, 0, time.UTC)
	s := state.New()
	pin := &state.Record{ID: "c-1", Params: correction.Params{Pin: "v1"}}
	s.Insert(pin)
	c := New(&core.Core{}, nil, registry.New(nil))
	c.Started = now
	c.Cfg.Now = func() time.Time { return now }
	c.noteHits(s, &registry.Point{Group: "usual"}, &order.Beat{
		Gateway:       "pod-1",
		IsFinal:       true,
		Hits:          map[string]order.Hits{"c-1": {Calls: 1, Endpoints: []string{order.EndpointExtProc}}},
		PinMismatches: []order.PinMismatch{{Pin: "c-1", Answered: "v2"}},
	}, now)
	for group, want := range map[string]bool{"usual": true, "changed": false, "": false} {
		c.registry.Add(&registry.Point{Gateway: "pod-2", Group: group})
		hasActed := c.HasActed(c.registry.Ordered()[0], pin)
		if mismatch := c.PinMismatch(&pin.Correction); hasActed != want || (mismatch != "") != want {
			t.Errorf("group %q: has acted: %t; mismatch: %q", group, hasActed, mismatch)
		}
	}
}
