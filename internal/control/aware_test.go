package control

import (
	"testing"
	"time"

	"andon/api"
	"andon/internal/lib/testx/bubble"
)

// Whoever restricts callers is aware of the problem, also if the incident is opened later.
func TestAwarenessIsNotAfterContainment(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := clocked(t)
		aware := func(in api.Incident) time.Time {
			for _, x := range in.Times {
				if x.Name == "aware_at" {
					return x.Last().Value
				}
			}
			return time.Time{}
		}
		began := w.clock.Now().Truncate(time.Second)
		w.create(stopLarge)
		w.clock.advance(10 * time.Minute)
		in := w.open(`{"title":"leak"}`)
		if got := aware(in); !got.Equal(began.Add(10 * time.Minute)) {
			t.Errorf("opened, and aware at %s", got)
		}
		if got := aware(w.step("i-1/describe", `{"corrections":["c-1"]}`)); !got.Equal(began) {
			t.Errorf("with an earlier stop: aware at %s, want %s", got, began)
		}
		w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"]},"reason":"r"}`)
		second := w.clock.Now().Truncate(time.Second)
		w.clock.advance(time.Minute)
		if got := aware(w.open(`{"title":"misuse","corrections":["c-2"]}`)); !got.Equal(second) {
			t.Errorf("opened with its block: aware at %s, want %s", got, second)
		}
		w.step("i-2/times", `{"name":"aware_at","value":"`+second.Add(30*time.Second).UTC().Format(time.RFC3339)+`","reason":"the call"}`)
		w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["globex"]},"reason":"r"}`)
		if got := aware(w.step("i-2/describe", `{"corrections":["c-3"]}`)); !got.Equal(second.Add(30 * time.Second)) {
			t.Errorf("what an operator has set was changed to %s", got)
		}
		w.restart()
	})
}
