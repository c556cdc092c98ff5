package control

import (
	"slices"
	"strings"
	"testing"

	"andon/api"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

// TestADecisionSaysWhatNarrowsACorrection checks the lines on what is in force, which include
// what an option lifts even if it names no model.
func TestADecisionSaysWhatNarrowsACorrection(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for _, c := range []struct{ correction, want string }{
			{`"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"except":{"orgs":["acme"]}`, "except org acme"},
			{`"kind":"capability","params":{"clamp":{"output_tokens":5}},"scope":{"models":["sim-large"]},"share":0.01`, "1%"},
			{`"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"]}`, "Organization acme"},
			{`"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"]},"mode":"shadow"`, "Shadow mode"},
		} {
			w := clocked(t)
			w.create(`{` + c.correction + `,"reason":"x"}`)
			w.decision("POST", "/decisions", asking("", liftIt))
			if v := w.decision("GET", "/decisions/d-1", ""); len(v.Now) != 1 || !strings.Contains(v.Now[0].Says, c.want) {
				t.Errorf("want %q in %+v", c.want, v.Now)
			}
		}
	})
}

func TestAReviewNamesTheExceptionsOfItsStop(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := clocked(t)
		w.create(`{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"except":{"orgs":["acme"]},"reason":"x"}`)
		var v api.ReviewList
		if w.ok(200, "GET", "/reviews", "", &v); len(v.Reviews) != 1 || !strings.Contains(v.Reviews[0].Says, "except org acme") {
			t.Errorf("%+v", v.Reviews)
		}
	})
}

func TestAReviewDoesNotCallADependantExcepted(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for name, lift := range map[string]func(api.Correction) string{
			"both":      func(v api.Correction) string { return v.ID },
			"dependant": func(v api.Correction) string { return v.Held[0] },
		} {
			w := newWorld(t, nil)
			w.rules(anybodyAlone, holdDown)
			excepts := func() bool {
				var v api.ReviewList
				w.ok(200, "GET", "/reviews", "", &v)
				return strings.Contains(jsonText(v.Reviews), "except org")
			}
			var stop api.Correction
			if w.ok(201, "POST", "/corrections", stopLarge, &stop); excepts() {
				t.Error("a dependant with a stop of its own is called excepted")
			}
			if w.ok(200, "POST", "/corrections/"+lift(stop)+"/lift", `{"reason":"r"}`, nil); excepts() != (name == "dependant") {
				t.Errorf("after the lift of %s: excepted is %v", name, excepts())
			}
		}
	})
}

func TestWhatWaitsDoesNotCallADependantExcepted(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := clocked(t)
		w.token = w.rules(house, holdDown)["com"]
		var stop api.Correction
		w.ok(201, "POST", "/corrections", stopLarge, &stop)
		var v api.Overview
		w.ok(200, "GET", "/overview", "", &v)
		if text := jsonText(v.Waiting); len(stop.Held) == 0 || !strings.Contains(text, "ratification") || strings.Contains(text, "except org") {
			t.Error(stop.Held, text)
		}
	})
}

func TestAnOrgIsNamedOnceAmongTheDependants(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := clocked(t)
		w.gate("gw-1", true).records(order.Preview{Recorded: 6, Requests: 6, Refused: 6, Reached: 6, ByKey: []order.Reach{
			{Name: "k-1", Org: "globex", Criticality: "low", Requests: 3, Of: 3},
			{Name: "k-2", Org: "globex", Criticality: "high", Requests: 2, Of: 2},
			{Name: "k-3", Org: "acme", Requests: 1, Of: 1},
		}})
		w.open(`{"title":"t"}`)
		v := w.decision("POST", "/decisions", asking(`,"incident":"i-1"`, stopIt))
		if got := v.Options[1].Seen.Each[0].Reach.Dependants; !slices.Equal(got, []string{"globex (high)", "acme (unknown)"}) {
			t.Error(got)
		}
	})
}
