package control

import (
	"testing"
	"time"

	"andon/api"
	"andon/authority"
	"andon/internal/lib/testx/bubble"
)

func TestAContainmentThatIsLetGoEndsAtItsDeadline(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for passed, state := range map[time.Duration]string{time.Hour: "active", 3 * time.Hour: "lifted"} {
			w := newWorld(t, nil)
			w.stop()
			w.clock = &clock{now: time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)}
			w.start()
			p := w.plan(book)
			p.Authority = []authority.Rule{{Name: "alone", Acts: []authority.Act{authority.Tighten, authority.Loosen}, Roles: []authority.Role{authority.Administrator}}}
			w.applyPlan(p, 0)
			var v api.Run
			w.ok(201, "POST", "/playbooks/leak/stop-gap", `{"vars":{"org":"acme"},"reason":"seen"}`, &v)
			deadline := v.StopGap.DecideBy
			w.clock.advance(passed)
			w.ok(200, "POST", "/runs/r-1/decide", `{"choice":"lapse","reason":"r"}`, nil)
			w.restart()
			for _, id := range v.StopGap.Corrections {
				if k := w.get(id); k.State != state || state == "active" && !k.ExpiresAt.Equal(deadline) {
					t.Errorf("after %s, %s is %s until %s; the deadline is %s", passed, id, k.State, k.ExpiresAt, deadline)
				}
			}
			if end := w.run("r-1").StopGap.ExpiresAt; state == "active" && !end.Equal(deadline) {
				t.Error("the run says that it ends at", end)
			}
		}
	})
}
