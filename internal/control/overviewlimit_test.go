package control

import (
	"fmt"
	"strings"
	"testing"

	"andon/api"
	"andon/internal/lib/testx/bubble"
	"andon/order"
	"andon/plan"
)

// TestPartsOfManyCorrections checks the short answers from which pages are made: what they leave out
// is counted, and neither an old stop nor what it waits for is missed.
func TestPartsOfManyCorrections(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		w.applyPlan(examplePlan(t, func(p *plan.Plan) {
			for i := range p.Dependants {
				p.Dependants[i].HoldDown = false // so that each stop is one correction
			}
		}), 0)
		w.create(`{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"reason":"r"}`)
		w.create(`{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-small"]},"reason":"r"}`)
		var last api.Correction
		for i := range 3 {
			last = w.create(fmt.Sprintf(`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["org-%d"],"models":["sim-large"]},"reason":"r"}`, i))
		}
		w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"]},"mode":"shadow","reason":"r"}`)
		ids := func(all []api.Correction) string {
			var out []string
			for _, c := range all {
				out = append(out, c.ID)
			}
			return strings.Join(out, " ")
		}

		var whole, short api.Overview
		w.ok(200, "GET", "/overview", "", &whole)
		w.ok(200, "GET", "/overview?limit=1", "", &short)
		if got := ids(short.Corrections); got != "c-6" || short.InForce != 5 || whole.InForce != 5 {
			t.Errorf("it lists %s of %d; without a limit there are %d", got, short.InForce, whole.InForce)
		}
		if left := short.MoreYours + short.MoreOthers; left == 0 || len(short.Waiting)+left != len(whole.Waiting) {
			t.Errorf("%d items and %d more, of %d", len(short.Waiting), left, len(whole.Waiting))
		}
		for _, x := range short.Waiting {
			if x.Kind != "ratification" && x.Kind != "review" {
				continue
			}
			if got, want := jsonText(x), jsonText(waits(t, &whole, x.Kind, x.ID)); got != want {
				t.Errorf("with a limit %s, without %s", got, want)
			}
		}

		var counts api.Overview
		w.ok(201, "POST", "/incidents", `{"title":"wrong doses"}`, nil)
		w.ok(200, "GET", "/overview?counts=true", "", &counts)
		if counts.InForce != 5 || counts.MoreIncidents != 1 || len(counts.Corrections)+len(counts.Waiting) > 0 {
			t.Error(jsonText(counts))
		}

		var by api.RestrictedModels
		w.ok(200, "GET", "/models/corrections?limit=2", "", &by)
		if len(by.Models) != 2 || by.Models[0].Total != 4 || ids(by.Models[0].Corrections) != "c-1 c-5" || ids(by.Models[1].Corrections) != "c-2" {
			t.Error(jsonText(by))
		}
		var newer api.CorrectionList
		w.ok(200, "GET", fmt.Sprintf("/corrections?changed_after=%d", last.Revision-1), "", &newer)
		if got := ids(newer.Corrections); got != "c-5 c-6" {
			t.Errorf("after revision %d: %s", last.Revision-1, got)
		}
	})
}

func TestAShortOverviewNamesEachModelOnce(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newLongLeaseWorld(t)
		served := []string{"sim-large", "sim-small"}
		for i, models := range [][]string{served[:1], served, served} {
			w.c.fleet.Heartbeat(order.Beat{Protocol: order.Protocol, Gateway: fmt.Sprint("gw-", i+1), Models: models})
		}
		for _, step := range []struct{ query, want string }{
			{"?brief=true&limit=5", "[[sim-large] [sim-small] []]"},
			{"", "[[sim-large] [sim-large sim-small] [sim-large sim-small]]"}, // The short one has not changed the state.
		} {
			var o api.Overview
			w.ok(200, "GET", "/overview"+step.query, "", &o)
			var models [][]string
			for _, p := range o.Points {
				models = append(models, p.Models)
			}
			if got := fmt.Sprint(models); got != step.want {
				t.Errorf("%q: got %s, want %s", step.query, got, step.want)
			}
		}
	})
}
