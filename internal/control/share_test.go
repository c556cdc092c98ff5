package control

import (
	"fmt"
	"testing"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/lib/bus"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

// inside returns the keys that a gateway refuses according to its state.
func (g *gate) inside(t *testing.T) map[string]bool {
	t.Helper()
	g.mu.Lock()
	defer g.mu.Unlock()
	var all []correction.Correction
	for _, c := range g.f.State().Corrections {
		all = append(all, *c)
	}
	p, err := correction.Compile(all)
	must(t, err)
	out := map[string]bool{}
	for i := range 1000 {
		key := fmt.Sprint("k-", i)
		var v correction.Verdict
		p.Decide(&correction.Request{Model: "sim-large", Key: key}, correction.At(time.Now()), &v)
		if !v.Allowed() {
			out[key] = true
		}
	}
	return out
}

func within(small, large map[string]bool) bool {
	for k := range small {
		if !large[k] {
			return false
		}
	}
	return true
}

// A share grows and shrinks so that the smaller share is always part of the larger one.
func TestAShareIsChangedInPlace(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		g := w.gate("gw-1", true)
		asked := make(chan string, 8)
		_, err := g.bus.Subscribe(order.SubjectLive, func(m bus.Msg) {
			c, _ := correction.Parse(m.Data)
			asked <- c.ID
			m.Respond([]byte(`{"gateway":"gw-1"}`))
		})
		must(t, err)
		must(t, g.bus.Flush(t.Context()))
		const block = `{"kind":"access","params":{"mode":"block"},"scope":{"models":["sim-large"]},"share":0.3,"reason":"r"}`
		w.ok(200, "POST", "/corrections/preview", block, nil)
		v := w.create(block)
		if id := <-asked; id != v.ID {
			t.Errorf("the preview drew by %q, the correction by %s", id, v.ID)
		}
		g.next()
		first := g.inside(t)
		set := func(share float64) api.Correction {
			t.Helper()
			var v api.Correction
			w.ok(200, "POST", "/corrections/c-1/share", fmt.Sprintf(`{"share":%g,"reason":"more"}`, share), &v)
			g.next()
			return v
		}
		v = set(0.6)
		second := g.inside(t)
		if !within(first, second) || len(first) < 200 || len(first) > 400 || len(second) < 500 || len(second) > 700 {
			t.Errorf("%d keys are in 30 %%, %d in 60 %%", len(first), len(second))
		}
		if h := v.History[len(v.History)-1]; v.Share != 0.6 || h.Action != "shared" || h.Reason != "30 % to 60 %: more" {
			t.Errorf("%s", jsonText(v))
		}
		revision := w.revision()
		w.ok(200, "POST", "/corrections/c-1/share", `{"share":0.6,"reason":"again"}`, nil)
		if w.revision() != revision {
			t.Error("the same share again made an order")
		}
		set(0.1)
		if third := g.inside(t); !within(third, first) || len(third) > 160 {
			t.Errorf("%d keys are in 10 %%, or others than before", len(third))
		}
		// The share survives a restart and can be restored.
		w.restart()
		if v := w.get("c-1"); v.Share != 0.1 {
			t.Errorf("after a restart: %g", v.Share)
		}
		w.ok(200, "POST", "/restore", fmt.Sprintf(`{"revision":%d,"reason":"r"}`, revision), nil)
		if v := w.get("c-1"); v.Share != 0.6 {
			t.Errorf("restored: %g", v.Share)
		}
		for _, bad := range []string{`{"share":0,"reason":"r"}`, `{"share":1.1,"reason":"r"}`, `{"reason":"r"}`} {
			w.bad(422, "invalid_field", "POST", "/corrections/c-1/share", bad)
		}
		w.bad(404, "not_found", "POST", "/corrections/c-9/share", `{"share":0.5,"reason":"r"}`)
	})
}

// Reducing the share needs the approvals of a lift. Increasing it takes effect at once and
// has to be reviewed again.
func TestAShareIsChangedByWhoMay(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := clocked(t)
		tok := w.rules(house, nil)
		const block, set = `{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"]},"share":0.5,"reason":"r"}`, "/corrections/c-1/share"
		if status, p, _ := w.by(tok["com"], "POST", "/corrections", block); status != 201 {
			t.Fatal(p)
		}
		for _, who := range []string{"co2", "ap1"} {
			if status, p, _ := w.by(tok[who], "POST", "/corrections/c-1/ratify", `{"reason":"r"}`); status != 200 {
				t.Fatal(who, p)
			}
		}
		if v := w.get("c-1"); v.Ratification.State != "ratified" {
			t.Fatalf("%s", jsonText(v.Ratification))
		}
		a := w.asked(tok["com"], set, `{"share":0.2,"reason":"less"}`)
		if v := w.get("c-1"); v.Share != 0.5 || a.Says != "reach 20 % instead of 50 % by c-1 (block org acme, 50 % of subjects)" && a.Subject != "c-1" {
			t.Errorf("%g %s", v.Share, jsonText(a))
		}
		if status, p, _ := w.by(tok["ap1"], "POST", "/approvals/"+a.ID+"/approve", `{"reason":"r"}`); status != 200 {
			t.Fatal(p)
		}
		if v := w.get("c-1"); v.Share != 0.2 {
			t.Fatalf("approved, and still %g", v.Share)
		}
		if _, p, _ := w.by(tok["ap1"], "POST", set, `{"share":0.9,"reason":"more"}`); p == nil || p.Status != 403 {
			t.Errorf("an approver tightens: %+v", p)
		}
		a = w.asked(tok["com"], set, `{"share":0.1,"reason":"less"}`)
		w.clock.advance(5 * time.Hour) // longer than the time to ratify the original correction
		if status, p, _ := w.by(tok["co2"], "POST", set, `{"share":0.9,"reason":"more"}`); status != 200 {
			t.Fatal(p)
		}
		v := w.get("c-1")
		if v.Share != 0.9 || v.Ratification.State != "pending" || len(v.Ratification.By) != 0 || !v.Ratification.Until.After(w.clock.Now()) {
			t.Errorf("%g %s", v.Share, jsonText(v.Ratification))
		}
		if _, p, _ := w.by(tok["co2"], "POST", "/corrections/c-1/ratify", `{"reason":"r"}`); p == nil || p.Code != "not_independent" {
			t.Errorf("who made it larger ratifies it: %+v", p)
		}
		// An earlier approval request no longer applies after the share has changed.
		w.by(tok["ap1"], "POST", "/approvals/"+a.ID+"/approve", `{"reason":"r"}`)
		if v := w.get("c-1"); v.Share != 0.9 {
			t.Errorf("an old approval made it %g", v.Share)
		}
	})
}
