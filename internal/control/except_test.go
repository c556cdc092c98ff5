package control

import (
	"slices"
	"strings"
	"testing"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

const blockAll = `{"kind":"access","params":{"mode":"block"},"scope":{"all":true},"reason":"keys were stolen"}`

// TestAnExceptionLeavesTheRestInForce: one customer gets access back by one order, in which the
// correction is still there for all others. It takes the approvals of a lift.
func TestAnExceptionLeavesTheRestInForce(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		tok := w.rules(house, nil)
		w.create(blockAll)
		spare := func(scope string) *correction.Correction {
			t.Helper()
			a := w.asked(tok["com"], "/corrections/c-1/except", `{"except":`+scope+`,"reason":"their key was replaced"}`)
			if len(a.Changes) != 1 || a.Changes[0].What != api.ChangeChanges || !strings.Contains(a.Changes[0].Then, "; requests are served again for ") {
				t.Errorf("%s", jsonText(a.Changes))
			}
			before := w.revision()
			w.good(tok["ap1"], "POST", "/approvals/"+a.ID+"/approve", `{}`, nil)
			o := core.Read(w.c.Core, func(s *state.State) *order.Order {
				return s.LastOrder
			})
			if w.revision() != before+1 || len(o.Put) != 1 || len(o.Drop) != 0 || o.Put[0].ID != "c-1" {
				t.Errorf("the order has %s", jsonText(o))
			}
			c := w.get("c-1").Correction
			return &c
		}
		var p api.ChangePreview
		w.good(tok["com"], "POST", "/corrections/c-1/preview", `{"do":"except","except":{"orgs":["acme"]}}`, &p)
		if c := p.Command; c.Outcome != core.WouldWait || c.Approvals != 1 || len(p.Changes) != 1 || !strings.HasSuffix(p.Changes[0].Then, "; requests are served again for org acme") {
			t.Errorf("%s", jsonText(p))
		}
		spare(`{"orgs":["acme"]}`)
		if c := spare(`{"orgs":["globex"]}`); !slices.Equal(c.Except.Orgs, []string{"acme", "globex"}) || c.Except.Or != nil {
			t.Errorf("%s", jsonText(c))
		}
		if c := spare(`{"orgs":["initech"],"tiers":["gold"]}`); len(c.Except.Or) != 1 {
			t.Errorf("%s", jsonText(c))
		}
		if v := w.get("c-1"); v.State != "active" || v.History[len(v.History)-1].Action != "excepted" {
			t.Errorf("%s", jsonText(v))
		}
		w.restart()
		if c := w.get("c-1"); len(c.Except.Orgs) != 2 || len(c.Except.Or) != 1 {
			t.Errorf("after a restart: %s", jsonText(c))
		}
		for scope, field := range map[string]string{`{"all":true}`: "except.all", `{}`: "except", `{"lists":["nobody"]}`: "except.lists[0]"} {
			if q := w.by422(tok["com"], "/corrections/c-1/except", `{"except":`+scope+`,"reason":"r"}`); q.Field != field {
				t.Errorf("%s: %+v", scope, q)
			}
		}
		w.fails("not_authorised", tok["res"], "POST", "/corrections/c-1/except", `{"except":{"orgs":["hooli"]},"reason":"r"}`)
		w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"]},"reason":"r"}`)
		if q := w.by422(tok["com"], "/corrections/c-2/except", `{"except":{"orgs":["acme"]},"reason":"r"}`); q.Hint != "andon lift c-2" {
			t.Errorf("an exception for everybody: %+v", q)
		}
		if q := w.by422(tok["com"], "/corrections/c-2/except", `{"except":{"orgs":["globex"]},"reason":"r"}`); q.Field != "except.orgs" {
			t.Errorf("an exception for nobody: %+v", q)
		}
	})
}

// by422 sends a command that is refused for one of its fields.
func (w *world) by422(token, path, body string) *api.Problem {
	w.t.Helper()
	st, p, _ := w.by(token, "POST", path, body)
	if p == nil || st != 422 && st != 404 {
		w.t.Fatalf("%s %s: %d %+v", path, body, st, p)
	}
	return p
}

// TestAnExceptionInASplitStop: a dependent system that got a stop of its own is spared there.
func TestAnExceptionInASplitStop(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		w.applyPlan(examplePlan(t, nil), 0)
		splitStop(w, "")
		org := w.get("c-2").Scope.Orgs[0]
		w.ok(200, "POST", "/corrections/c-1/except?break_glass=true", `{"except":{"orgs":["`+org+`"]},"reason":"r"}`, nil)
		if a, b := w.get("c-1").State, w.get("c-2").State; a != "active" || b != "lifted" {
			t.Errorf("c-1 is %s, c-2 %s", a, b)
		}
		w.ok(200, "POST", "/corrections/c-1/except?break_glass=true", `{"except":{"orgs":["acme"]},"reason":"r"}`, nil)
		if c := w.get("c-1"); !slices.Equal(c.Except.Orgs, []string{org, "acme"}) {
			t.Errorf("%s", jsonText(c.Except))
		}
	})
}

// TestWhoIsRefusedStill: a new correction does not free the callers that it excepts from an older
// one, and says so.
func TestWhoIsRefusedStill(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		w.create(blockAll) // c-1
		still := func(body string) (says []string) {
			t.Helper()
			for _, x := range w.create(body).Warnings {
				if x.Code == "still_refused" {
					says = append(says, x.Detail)
				}
			}
			return says
		}
		block := `{"kind":"access","params":{"mode":"block"},"scope":{"models":["sim-large"]},"except":{"orgs":["acme"]},"reason":"r"}`
		if got := still(block); !slices.Equal(got, []string{"Correction c-1 still refuses org acme (All callers blocked). To exempt these callers from that correction too, run: andon corrections except c-1 org=acme"}) {
			t.Errorf("%q", got)
		}
		allowOneTool := `{"kind":"capability","params":{"disable":["tools"]},"scope":{"all":true},"except":{"tools":["read"]},"reason":"r"}`
		if got := still(allowOneTool); got != nil {
			t.Errorf("an allowlist of tools suggests loosening a block: %q", got)
		}
		w.ok(200, "POST", "/corrections/c-1/except", `{"except":{"orgs":["acme"]},"reason":"r"}`, nil)
		w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"users":["u-1"]},"reason":"r"}`) // refuses one user of them at most
		if got := still(block); got != nil {
			t.Errorf("%q", got)
		}
	})
}
