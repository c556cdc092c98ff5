package fleet

import (
	"testing"
	"time"

	"andon/api"
	"andon/internal/control/state"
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
