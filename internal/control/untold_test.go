package control

import (
	"strings"
	"testing"

	"andon/api"
	"andon/internal/lib/testx/bubble"
	"andon/internal/lib/words/wordstest"
	"andon/order"
)

// A correction by a property that no gateway can know of callers causes a warning.
func TestACorrectionByWhatNobodyCanTellIsWarnedOf(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		know := func(name string, k *order.Knows) {
			g := w.gate(name, true)
			g.beatWith(order.Beat{Protocol: order.Protocol, Gateway: name, Boot: "boot-1", Nonce: "n", Models: []string{"sim-large"}, Knows: k})
		}
		know("gw-1", &order.Knows{Identity: "keys", Surface: "api"})
		said := func(kind, rest string) string {
			t.Helper()
			body := `{"kind":"access","params":{"mode":"` + kind + `"},` + rest + `,"reason":"r"}`
			var p api.Preview
			w.ok(200, "POST", "/corrections/preview", body, &p)
			var texts, previewed []string
			for _, one := range w.create(body).Warnings {
				if one.Code == "value_unknown" || one.IsMistake() {
					texts = append(texts, one.Field+": "+one.Detail)
				}
			}
			for _, one := range p.Warnings {
				if one.Code == "value_unknown" || one.IsMistake() {
					previewed = append(previewed, one.Field+": "+one.Detail)
				}
			}
			if strings.Join(texts, "|") != strings.Join(previewed, "|") {
				t.Errorf("%s: previewed %v, made %v", rest, previewed, texts)
			}
			return strings.Join(texts, "|")
		}
		for _, tc := range []struct{ kind, rest, want string }{
			{"block", `"scope":{"countries":["de"]}`, "scope.countries: This correction matches nobody...the country of a caller...set gateway.geoip"},
			{"block", `"scope":{"countries":["de"],"unknown":"include"}`, "affects every caller"},
			{"allow_only", `"scope":{"countries":["de"]}`, "refuses every caller"},
			{"block", `"scope":{"all":true},"except":{"countries":["de"]}`, "except.countries: No connected gateway...the country of a caller...exception applies to no callers"},
			{"block", `"scope":{"attributes":["region=eu"]}`, "the attribute region of a caller...affects no callers...no active API key"},
			{"block", `"scope":{"tiers":["free"]}`, "the tier of a caller"},
			{"block", `"scope":{"surfaces":["web"]}`, `surface "web", so no requests match...: api.`},
			{"block", `"scope":{"surfaces":["api","apii"]}`, `scope.surfaces: No...has the surface "apii"`},
			{"block", `"scope":{"surfaces":["api"]}`, ""},
			{"block", `"scope":{"all":true},"except":{"surfaces":["apii"]}`, `except.surfaces: No...has the surface "apii"`},
			{"block", `"scope":{"users":["u-1"]}`, ""},
			{"allow_only", `"scope":{"users":["u-1"]}`, "a verified user, so every caller loses access"},
			{"block", `"scope":{"orgs":["acme"]}`, ""},
		} {
			if got := said(tc.kind, tc.rest); !wordstest.Contains(got, tc.want) || tc.want == "" && got != "" {
				t.Errorf("%s %s: %q, want %q", tc.kind, tc.rest, got, tc.want)
			}
		}
		w.ok(201, "POST", "/keys", `{"org":"acme","user":"u-1","tier":"free","surface":"web","attributes":["region=eu"]}`, nil)
		for _, scope := range []string{`{"attributes":["region=eu"]}`, `{"tiers":["free"]}`, `{"surfaces":["web"]}`} {
			if got := said("block", `"scope":`+scope); got != "" {
				t.Errorf("%s with a key that has one: %s", scope, got)
			}
		}
		// Another gateway may know it, and one of an earlier release does not report what it
		// knows.
		know("gw-2", &order.Knows{Identity: "open", Countries: true, Surface: "api"})
		if got := said("block", `"scope":{"countries":["de"]}`); !strings.Contains(got, "(gw-1) cannot identify the country of a caller, so this correction affects no callers there") {
			t.Error(got)
		}
		if got := said("block", `"scope":{"orgs":["acme"]}`); !strings.Contains(got, "(gw-2) cannot identify the organization of a caller") || !strings.Contains(got, "identity is open") {
			t.Error(got)
		}
		know("gw-1", nil)
		if got := said("block", `"scope":{"countries":["de"]}`); got != "" {
			t.Errorf("of a gateway that does not say what it knows: %s", got)
		}
	})
}

// A limit on the spending of sessions refuses models without a price, with a warning
// before.
func TestABoundOnSpendingWarnsOfModelsWithoutAPrice(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		g := w.gate("gw-1", true)
		g.beatWith(order.Beat{Protocol: order.Protocol, Gateway: "gw-1", Boot: "boot-1", Nonce: "n", Models: []string{"sim-large", "sim-small"}, Unpriced: []string{"sim-small"}})
		for _, tc := range []struct {
			clamp, scope string
			want         bool
		}{
			{"session_spend", `{"all":true}`, true}, {"session_spend", `{"models":["sim-small"]}`, true}, {"session_spend", `{"models":["sim-large"]}`, false}, {"session_steps", `{"all":true}`, false},
		} {
			got := false
			for _, one := range w.create(`{"kind":"capability","params":{"clamp":{"` + tc.clamp + `":2}},"scope":` + tc.scope + `,"reason":"r"}`).Warnings {
				got = got || (one.Code == "no_price" || one.IsMistake()) && strings.Contains(one.Detail, "sim-small") && !strings.Contains(one.Detail, "sim-large")
			}
			if got != tc.want {
				t.Errorf("%s of %s: warned %v, want %v", tc.clamp, tc.scope, got, tc.want)
			}
		}
	})
}
