package control

import (
	"strings"
	"testing"

	"andon/api"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

// A new pin replaces the previous one in one order. A pin to a version that no gateway can
// serve is refused unless it is confirmed.
func TestPinsReplaceAndHaveToBeServed(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		g := w.gate("gw-1", false)
		g.beatWith(order.Beat{Protocol: order.Protocol, Gateway: "gw-1", Boot: "boot-1", Nonce: "n", Revision: g.revision(), Head: g.state().Head,
			Models: []string{"sim-large", "sim-small"}, Version: "test", Versions: map[string][]string{"sim-large": {"v1", "v2"}}})
		pin := func(version, more string) string {
			return `{"kind":"capability","params":{"pin":"` + version + `"},"scope":{"models":["sim-large"]` + more + `},"reason":"r"}`
		}
		w.create(pin("v1", ""))
		g.next()
		w.create(pin("v1", `,"orgs":["acme"]`))
		g.next()
		var v api.Correction
		w.ok(201, "POST", "/corrections", pin("v2", ""), &v)
		g.next()
		if s := g.state(); s.Revision != 3 || len(s.Corrections) != 2 || s.Corrections[1].Params.Pin != "v2" {
			t.Errorf("the gateway has %+v", s)
		}
		if !strings.Contains(jsonText(v.Warnings), "replaces correction c-1") {
			t.Errorf("the answer says %s", jsonText(v.Warnings))
		}
		if old := w.get("c-1"); old.State != "lifted" || old.History[len(old.History)-1].Reason != "replaced by c-3" {
			t.Errorf("%s", jsonText(old))
		}
		w.bad(422, "unknown_version", "POST", "/corrections", pin("v0", ""))
		var p api.Preview
		w.ok(200, "POST", "/corrections/preview", pin("v0", ""), &p)
		if text := jsonText(p.Warnings); !strings.Contains(text, "refused_as_it_is") || strings.Contains(text, `"unknown_version"`) {
			t.Errorf("the preview of what is refused says %s", text)
		}
		w.ok(201, "POST", "/corrections?unknown_version=accept", pin("v0", ""), nil)
		w.restart()
		if old := w.get("c-3"); old.State != "lifted" {
			t.Errorf("after a restart: %s", jsonText(old))
		}
	})
}

// "previous" is the version before the current one, and is refused if that is unknown.
func TestAPinToThePreviousVersion(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		g := w.gate("gw-1", false)
		serve := func(versions ...string) {
			g.beatWith(order.Beat{Protocol: order.Protocol, Gateway: "gw-1", Boot: "boot-1", Nonce: "n", Revision: g.revision(), Head: g.state().Head,
				Models: []string{"sim-large"}, Version: "test", Versions: map[string][]string{"sim-large": versions}})
		}
		const body = `{"kind":"capability","params":{"pin":"previous"},"scope":{"models":["sim-large"]},"reason":"r"}`
		for _, tc := range []struct{ versions, want string }{
			{"m-2 m-1", "m-1"}, {"blue green", "green"}, {"m-2026-10-01 m-2026-09-30 m-2025-12-31", "m-2026-09-30"}, {"m-10 m-9 m-11 m-2", "m-9"},
			{"m-2 m-1 m-beta", ""}, {"m-1 m-2 m-3", ""}, {"m-1", ""}, {"m-1 previous", "previous"},
		} {
			serve(strings.Fields(tc.versions)...)
			if tc.want == "" {
				w.bad(422, "invalid_field", "POST", "/corrections/preview", body)
				continue
			}
			var v api.Correction
			w.ok(201, "POST", "/corrections", body, &v)
			g.next()
			if got := g.state().Corrections[len(g.state().Corrections)-1].Params.Pin; got != tc.want || v.Params.Pin != tc.want {
				t.Errorf("%s: pinned to %q, and the answer says %q; want %q", tc.versions, got, v.Params.Pin, tc.want)
			}
			if tc.want != "previous" && (len(v.Named) != 1 || v.Named[0].Version != tc.want) {
				t.Errorf("%s: the answer says %s", tc.versions, jsonText(v.Named))
			}
		}
	})
}

// A pin and its preview also say what happens to calls that another pin applies to.
func TestAPinBesideAnother(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		w.create(`{"kind":"capability","params":{"pin":"v1"},"scope":{"models":["sim-large"]},"reason":"r"}`)
		for scope, want := range map[string]string{
			`"orgs":["acme"]`:    "Callers that match both pins get version v2",
			`"users":["user-1"]`: "Callers that match both pins are refused",
		} {
			body := `{"kind":"capability","params":{"pin":"v2"},"scope":{"models":["sim-large"],` + scope + `},"reason":"r"}`
			var p api.Preview
			var v api.Correction
			w.ok(200, "POST", "/corrections/preview", body, &p)
			w.ok(201, "POST", "/corrections", body, &v)
			if !strings.Contains(jsonText(p.Warnings), want) || !strings.Contains(jsonText(v.Warnings), want) {
				t.Errorf("%s: %s\n%s", scope, jsonText(p.Warnings), jsonText(v.Warnings))
			}
			w.ok(200, "POST", "/corrections/"+v.ID+"/lift", `{"reason":"r"}`, nil)
		}
	})
}
