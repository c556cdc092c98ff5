package control

import (
	"context"
	"testing"
	"time"

	"andon/api"
	"andon/authority"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/lib/testx/bubble"
	"andon/ledger"
	"andon/plan"
)

// splitStop creates a stop that consists of two corrections: c-2 gives a dependant its
// fallback, and c-1 stops the model for all others.
func splitStop(w *world, more string) api.Correction {
	w.t.Helper()
	v := w.create(`{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"reason":"drill"` + more + `}`)
	if len(v.Held) != 1 || v.Held[0] != "c-2" || w.get("c-2").With != "c-1" {
		w.t.Fatalf("the stop is not split: %s", jsonText(v))
	}
	return v
}

// TestASplitStopIsOneAct checks that a stop of several corrections has one alert, one
// review, one ratification, one extension and one approval.
func TestASplitStopIsOneAct(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		tok := w.rules(house, func(p *plan.Plan) {
			p.Dependants[0].HoldDown = true
			p.Limits = []authority.Limit{{Name: "often", Count: 2, Per: anHour}}
		})
		w.token = tok["com"]
		from := w.log.Size()
		splitStop(w, `,"expires_at":"`+in(t, "1h")+`"`)

		list := 0
		must(t, w.log.Read(context.Background(), from, w.log.Size(), func(e ledger.Entry) error {
			return core.Read(w.c.Core, func(s *state.State) error {
				if alertOf(s, e).Event != "" {
					list++
				}
				return nil
			})
		}))
		var reviews api.ReviewList
		w.ok(200, "GET", "/reviews", "", &reviews)
		if list != 1 || len(reviews.Reviews) != 1 || reviews.Reviews[0].Subject != "c-1" {
			t.Errorf("%d alerts, reviews %s", list, jsonText(reviews.Reviews))
		}

		// Either id ratifies both, and each operator only has to ratify once.
		w.ok(200, "POST", "/corrections/c-1/extend", `{"for":"3h","reason":"r"}`, nil)
		if a, b := w.get("c-1").ExpiresAt, w.get("c-2").ExpiresAt; !a.Equal(b) || time.Until(a) < 2*time.Hour {
			t.Errorf("it ends at %s, and what was made with it at %s", a, b)
		}
		if r := w.get("c-2").Ratification; r == nil || r.State != "pending" {
			t.Errorf("%s", jsonText(r))
		}
		for who, id := range map[string]string{"ap1": "c-1", "ap2": "c-2"} {
			w.token = tok[who]
			w.ok(200, "POST", "/corrections/"+id+"/ratify", `{"reason":"r"}`, nil)
			w.ok(200, "POST", "/corrections/c-2/ratify", `{"reason":"again, since it is listed"}`, nil)
		}
		for _, id := range []string{"c-1", "c-2"} {
			if r := w.get(id).Ratification; r.State != "ratified" || len(r.By) != 2 {
				t.Errorf("%s: %s", id, jsonText(r))
			}
		}

		// One act lifts both. Asking with the other id returns the same pending act.
		w.token = tok["com"]
		for _, id := range []string{"c-1", "c-2"} {
			var asked api.Waiting
			w.ok(202, "POST", "/corrections/"+id+"/lift", `{"reason":"over"}`, &asked)
			if asked.Approval.ID != "a-1" || asked.Approval.Says != "lift c-1 with c-2 (Model sim-large stopped, except org globex)" {
				t.Errorf("%s: %s", id, jsonText(asked))
			}
		}
		for _, who := range []string{"ap1", "ap2"} {
			w.token = tok[who]
			w.ok(200, "POST", "/approvals/a-1/approve", `{"reason":"yes"}`, nil)
		}
		for _, id := range []string{"c-1", "c-2"} {
			if v := w.get(id); v.State != "lifted" {
				t.Errorf("%s is %s", id, v.State)
			}
		}
		w.token = tok["com"]
		w.ok(200, "POST", "/corrections/c-2/lift", `{"reason":"over"}`, nil) // with the id that earlier releases printed
		w.bad(409, "not_in_force", "POST", "/corrections/c-1/lift", `{"reason":"over"}`)
		w.restart()
		if w.get("c-2").State != "lifted" {
			t.Error("after a restart")
		}
	})
}

// TestOneOfASplitStop checks that a correction that was created with a stop can be lifted
// alone, and expires with the stop.
func TestOneOfASplitStop(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		w.rules([]authority.Rule{
			{Name: "lapses", Acts: []authority.Act{authority.Tighten}, Roles: []authority.Role{authority.Administrator}, Approvals: 1, Within: anHour, Then: authority.Lapse},
			{Name: "loosen", Acts: []authority.Act{authority.Loosen}, Roles: []authority.Role{authority.Administrator}},
			house[4],
		}, func(p *plan.Plan) { p.Dependants[0].HoldDown = true })
		splitStop(w, "")
		var early []core.Draft
		var late []core.Draft
		w.c.View(func(s *state.State) {
			early = w.c.approvals.AuthorityClock(s, time.Now().Add(30*time.Minute))
			late = w.c.approvals.AuthorityClock(s, time.Now().Add(2*time.Hour))
		})
		lifted := ""
		for _, d := range late {
			if b, ok := d.Body.(entry.ChangedBody); ok && d.Kind == entry.TypeLifted {
				lifted += b.ID + " "
			}
		}
		if len(early) != 0 || lifted != "c-2 c-1 " {
			t.Errorf("%d drafts before the time is over; then it lifts %s", len(early), lifted)
		}
		w.ok(200, "POST", "/corrections/c-2/lift", `{"reason":"the dependant may have it back"}`, nil)
		if a, b := w.get("c-1").State, w.get("c-2").State; a != "active" || b != "lifted" {
			t.Errorf("c-1 is %s, c-2 %s", a, b)
		}
	})
}
