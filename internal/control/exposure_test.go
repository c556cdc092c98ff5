package control

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery/measure"
	"andon/internal/lib/testx"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

// exposureWorld has a gateway that remembers which requests it was asked to count.
type exposureWorld struct {
	*world
	mu    sync.Mutex
	asked map[int64][]string // model/org/caller, by the Unix time at which the count begins
}

func newExposureWorld(t *testing.T) *exposureWorld {
	w := &exposureWorld{world: newWorld(t, func(c *core.Config) { c.Lease = time.Hour })}
	w.connectGateway()
	return w
}

func (w *exposureWorld) connectGateway() {
	w.asked = map[int64][]string{}
	w.gate("gw-1", true).recorder(func(q *order.RequestsAsk) *order.Requests {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.asked[q.Since.Unix()] = append(w.asked[q.Since.Unix()], q.Model+"/"+q.Org+"/"+q.Who)
		return &order.Requests{Gateway: "gw-1"}
	}, noTraffic)
}

// contain opens incident n with a signal that is n minutes old, and applies a correction with these JSON members.
func (w *exposureWorld) contain(n int, members string) (incidentID string) {
	w.t.Helper()
	incidentID, caseID := fmt.Sprint("i-", n), fmt.Sprint("t-", n)
	observed := w.c.Started.Add(-time.Duration(n) * time.Minute)
	signal := &incident.SignalReceived{Signal: fmt.Sprint("s-", n), Case: caseID,
		SignalSpec: incident.SignalSpec{Type: "safety.alert", Source: caseID, Title: "t", ObservedAt: observed}}
	w.writeEntry(signal.Type(), signal)
	w.open(`{"title":"t","cases":["` + caseID + `"]}`)
	w.create(`{"incident":"` + incidentID + `","reason":"r",` + members + `}`)
	return incidentID
}

// awaitQuestions returns what was counted for the exposure of an incident, and "exact" unless that is an upper bound.
func (w *exposureWorld) awaitQuestions(incidentID string) string {
	w.t.Helper()
	var x *measure.Exposure
	testx.WaitFor(w.t, "the exposure of "+incidentID+" is measured", func() bool {
		w.c.View(func(s *state.State) { x = s.Measures.Exposure(incidentID) })
		return x != nil
	})
	w.mu.Lock()
	defer w.mu.Unlock()
	got := slices.Clone(w.asked[x.From.Unix()])
	if !strings.Contains(x.Text(), "upper bound") {
		got = append(got, "exact")
	}
	return strings.Join(got, " ")
}

func TestExposure_QuestionsCoverTheScope(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newExposureWorld(t)
		w.key(`{"org":"acme"}`)
		tooMany := `"u0"`
		for i := range 16 {
			tooMany += fmt.Sprintf(`,"u%d"`, i+1)
		}
		const block = `"kind":"access","params":{"mode":"block"},`
		const allowOnly = `"kind":"access","params":{"mode":"allow_only"},`
		cases := []struct{ members, want string }{
			{block + `"scope":{"all":true}`, "// exact"},
			{block + `"scope":{"models":["sim-large","sim-small"],"orgs":["acme"]}`, "sim-large/acme/ sim-small/acme/ exact"},
			{block + `"scope":{"orgs":["acme"],"users":["u1"]}`, "/acme/u1 exact"},
			{block + `"scope":{"keys":["k-1"],"users":["u1"]}`, "//k-1"},
			{block + `"scope":{"models":["sim-large"],"countries":["DE"]}`, "sim-large//"},
			{block + `"scope":{"models":["sim-large"]},"except":{"orgs":["acme"]}`, "sim-large//"},
			{block + `"scope":{"models":["sim-large"],"users":[` + tooMany + `]}`, "sim-large//"},
			{allowOnly + `"scope":{"models":["sim-large"],"orgs":["acme"]}`, "sim-large//"},
		}
		var incidents []string
		for i, c := range cases {
			incidents = append(incidents, w.contain(i+1, c.members))
		}
		for i, c := range cases {
			if got := w.awaitQuestions(incidents[i]); got != c.want {
				t.Errorf("%s: got %q, want %q", c.members, got, c.want)
			}
		}
	})
}

func TestExposure_AStopThatWasSplitIsCountedExactly(t *testing.T) {
	t.Parallel()
	for except, want := range map[string]string{"": "sim-large// exact", `,"except":{"orgs":["initech"]}`: "sim-large//"} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			bubble.Run(t, func(t *testing.T) {
				w := newExposureWorld(t)
				w.applyPlan(examplePlan(t, nil), 0)
				id := w.contain(1, `"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]}`+except)
				if stop := w.get("c-1"); len(stop.Held) != 1 || stop.Except.Or != nil {
					t.Fatalf("the stop is not split by organization: %s", jsonText(stop))
				}
				if got := w.awaitQuestions(id); got != want {
					t.Errorf("got %q, want %q", got, want)
				}
			})
		})
	}
}

func TestExposure_IsMeasuredAgainAfterAClosedIncidentHasLeftMemory(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := &exposureWorld{world: newWorld(t, func(c *core.Config) { c.Lease = time.Hour })}
		w.stop()
		w.cached = true
		w.start()
		w.connectGateway()
		const block = `"kind":"access","params":{"mode":"block"},`
		id := w.contain(1, block+`"scope":{"orgs":["acme"]}`)
		w.awaitQuestions(id)
		w.ok(200, "POST", "/corrections/c-1/lift", `{"reason":"r"}`, nil)
		w.closesAs(id, incident.CloseResolved)
		must(t, w.state.Save())
		w.awaitQuestions(w.contain(2, block+`"scope":{"orgs":["globex"]}`)) // The job has now seen the closed incident too.

		earlier := w.c.Started.Add(-time.Hour).UTC().Truncate(time.Second)
		w.ok(200, "POST", "/incidents/"+id+"/times", `{"name":"first_signal_at","value":"`+earlier.Format(time.RFC3339)+`","reason":"r"}`, nil)
		testx.WaitFor(t, "the exposure counts from the earlier signal", func() bool {
			return core.Read(w.c.Core, func(s *state.State) bool { return s.Measures.Exposure(id).From.Equal(earlier) })
		})
	})
}
