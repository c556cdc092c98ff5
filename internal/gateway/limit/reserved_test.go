package limit

import (
	"testing"
	"time"
)

// If a bucket is only full because of reservations, callers should try again soon; if it is
// used up, only after the window. Other gateways know the difference.
func TestReservedAndUsedAreToldApart(t *testing.T) {
	spec, k := Spec{5000, time.Hour}, Key{Rule: "c-1", Value: "u"}
	for _, n := range []int{1, 3} {
		w := newWorld(t, n, 1)
		w.pass(3*time.Second, nil)
		var grants []*Grant
		for range 200 {
			for _, g := range w.gws {
				if got, _, ok := g.l.Take(k, spec, g.l.Now(w.now), Ask{N: 1000, AtMost: true}); ok {
					grants = append(grants, &got)
				}
			}
			w.pass(20*time.Millisecond, nil)
		}
		w.pass(2*time.Second, nil)
		refused := func(when string, held bool) {
			t.Helper()
			for i, g := range w.gws {
				_, no, ok := g.l.Take(k, spec, g.l.Now(w.now), Ask{N: 1, AtMost: true, Last: true})
				if ok || no.Held != held || held != (no.Wait <= 2*time.Second) {
					t.Errorf("%d gateways, %s: gateway %d says %v %+v", n, when, i, ok, no)
				}
			}
		}
		refused("reserved", true)
		for _, g := range grants {
			g.Keep(g.l.Now(w.now)) // all of it was used
		}
		w.pass(2*time.Second, nil)
		refused("used", false)
	}
}
