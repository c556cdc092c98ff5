package control

import (
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/control/recovery/measures"
	"andon/internal/control/state"
	"andon/internal/domain/recovery/measure"
	"andon/internal/lib/testx"
	"andon/internal/lib/testx/bubble"
)

// A trigger has counted signals before it fired, so its incident seems to be detected at once.
func TestFiguresThatCountFromAFiringSaySo(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := triggerWorld(t, nil)
		w.hits(w.key(`{"org":"acme"}`), 5)
		w.fires(1)
		var in api.Incident
		if w.ok(200, "GET", "/incidents/i-1", "", &in); !in.Fired {
			t.Error(jsonText(in))
		}
		var report map[string]any
		if w.ok(200, "GET", "/metrics", "", &report); !strings.Contains(jsonText(report), measure.SinceFiring) {
			t.Error(jsonText(report))
		}
	})
}

func TestFiguresCountFromTheFirstSignalThatATriggerCounted(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := triggerWorld(t, nil)
		k, other := w.key(`{"org":"acme"}`), w.key(`{"org":"acme"}`)
		w.hits(k, 1) // before the window
		w.clock.advance(45 * time.Minute)
		w.hits(other, 1)
		shadow := w.observed(k, 1, 0)
		shadow.Data = []byte(`{"mode":"shadow"}`)
		w.stores(shadow)
		w.clock.advance(10 * time.Minute)
		w.hits(k, 2)
		first := w.clock.Now()
		w.clock.advance(20*time.Minute - time.Second)
		w.hits(k, 3)
		var in api.Incident
		testx.WaitFor(t, "the incident has its first signal", func() bool {
			in = api.Incident{}
			w.ok(200, "GET", "/incidents/i-1", "", &in)
			return in.FirstSignal.Equal(first)
		})
		w.restart()
		var report api.Metrics
		w.ok(200, "GET", "/metrics", "", &report)
		if detect := jsonText(report.Real.Distributions[0]); in.Fired || !strings.Contains(detect, `"value":1200`) || strings.Contains(detect, measure.SinceFiring) {
			t.Errorf("fired %v, %s", in.Fired, detect)
		}
		w.c.View(func(s *state.State) {
			if x := measures.IncidentFacts(s, s.Book().Incident("i-1"), w.clock.Now()); !x.FirstSignal.Equal(first) {
				t.Errorf("the exposure counts from %s", x.FirstSignal)
			}
		})
	})
}
