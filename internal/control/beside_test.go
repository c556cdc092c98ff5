package control

import (
	"strings"
	"testing"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/lib/testx/bubble"
	"andon/internal/lib/words/wordstest"
	"andon/order"
	"andon/plan"
)

// A command warns about callers that it refuses only in combination with other corrections
// in force, and about values that no caller has.
func TestACommandWarnsOfCallersThatItRefusesUnasked(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, func(c *core.Config) { c.Models = nil })
		w.gate("gw-1", true).beatNames(order.ModelNames{Name: "big", Fallback: "mid"}, order.ModelNames{Name: "mid"}, order.ModelNames{Name: "small"})
		for _, key := range []string{`{"org":"acme","tier":"free","attributes":["region=eu"]}`, `{"org":"globex","tier":"gold","attributes":["region=us"]}`} {
			w.ok(201, "POST", "/keys", key, nil)
		}
		// says creates a correction and compares its warnings with those of its preview.
		says := func(body, want string) (id string) {
			t.Helper()
			body = `{` + body + `,"reason":"r"}`
			var p api.Preview
			w.ok(200, "POST", "/corrections/preview", body, &p)
			v := w.create(body)
			for _, list := range [][]api.Warning{p.Warnings, v.Warnings} {
				var all []string
				for _, x := range list {
					if x.Code == "unknown_caller" || x.Code == "fallback_refused" || x.Code == "allow_only" {
						all = append(all, x.Detail)
					}
				}
				if have := strings.Join(all, "; "); have != want && (want == "" || !wordstest.Contains(have, want)) {
					t.Errorf("%s: %q, want %q", body, have, want)
				}
			}
			return v.ID
		}
		lift := func(ids ...string) {
			for _, id := range ids {
				w.ok(200, "POST", "/corrections/"+id+"/lift", `{"reason":"r"}`, nil)
			}
		}
		const stop, only, block = `"kind":"stop","params":{"level":"L3"},`, `"kind":"access","params":{"mode":"allow_only"},`, `"kind":"access","params":{"mode":"block"},`
		big := says(stop+`"scope":{"models":["big"]}`, "")
		lift(says(stop+`"scope":{"models":["small"]}`, ""))
		mid := says(stop+`"scope":{"models":["mid"]}`, "Callers of big currently get...mid, and will be refused")
		lift(big, says(stop+`"scope":{"models":["small"]},"fallback":"mid"`, "Callers of small will be refused...fallback model mid is also restricted"), mid)

		// So do callers whom a stop reaches that spares others, but not those of another org.
		some := says(stop+`"scope":{"models":["big"],"orgs":["globex"]}`, "")
		lift(says(stop+`"scope":{"models":["mid"]}`, "Callers of big (org globex) currently get...mid, and will be refused"), says(stop+`"scope":{"models":["mid"],"orgs":["acme"]}`, ""), some)

		// A stopped session says nothing about other callers, and a stop of the fallback for some callers names them.
		some = says(stop+`"scope":{"sessions":["run-17"],"orgs":["acme"]}`, "")
		lift(says(stop+`"scope":{"models":["big"]}`, ""), some)
		some = says(stop+`"scope":{"models":["mid"],"orgs":["globex"]}`, "")
		lift(says(stop+`"scope":{"models":["big"]}`, "Callers of big (org globex) will be refused"), some)

		// The fallback refuses some callers.
		at := says(block+`"scope":{"models":["mid"],"orgs":["acme"]}`, "")
		lift(says(stop+`"scope":{"models":["big"]}`, "Callers of big get the fallback model mid, but correction "+at+" denies that model to org acme...will be refused"))
		lift(says(stop+`"scope":{"models":["big"],"orgs":["globex"]}`, ""), says(stop+`"scope":{"models":["small"]}`, ""), at)
		at = says(only+`"scope":{"models":["mid"],"orgs":["acme"]}`, "")
		lift(says(block+`"scope":{"models":["big"],"tiers":["free"]},"fallback":"mid"`, at+" denies that model to everyone except org acme...will be refused"), at)

		acme := says(only+`"scope":{"orgs":["acme"]}`, "")
		lift(says(only+`"scope":{"orgs":["globex"]}`, acme+" already allows only org acme...both allowlists"))
		lift(says(only+`"scope":{"orgs":["acme"],"tiers":["free"]}`, ""), acme) // the other correction allows all of these callers, too
		one := says(only+`"scope":{"orgs":["acme"],"models":["big"]}`, "")
		lift(says(only+`"scope":{"orgs":["globex"],"models":["small"]}`, ""), one)

		says(block+`"scope":{"attributes":["region=EU"]}`, `No API key...attribute "region=EU"..."region=eu"...trusted proxy`)
		says(block+`"scope":{"tiers":["Free"]}`, `No API key was issued with tier "Free" (existing API keys have "free")`)
		says(block+`"scope":{"attributes":["region=asia"]}`, `(existing API keys have "region=eu", "region=us")`)
		says(block+`"scope":{"tiers":["free"],"attributes":["region=eu"]}`, "")
		says(only+`"scope":{"orgs":["acmee"]}`, `No API key was issued to organization "acmee" (existing API keys have "acme", "globex")...admits nobody`)
	})
}

// TestWhoLosesTheFallback: with a hold-down list, stopping the model that serves instead of another
// one names whom it hits, in the preview and in the answer.
func TestWhoLosesTheFallback(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		w.gate("gw-1", true)
		w.applyPlan(examplePlan(t, func(p *plan.Plan) { p.Authority, p.Limits = nil, nil }), 0)
		splitStop(w, "")
		held := w.get("c-2")
		const stopSmall = `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-small"]},"reason":"r"}`
		var p api.Preview
		w.ok(200, "POST", "/corrections/preview", stopSmall, &p)
		for how, list := range map[string][]api.Warning{"preview": p.Warnings, "answer": w.create(stopSmall).Warnings} {
			var all []string
			for _, x := range list {
				if x.Code == "fallback_refused" {
					all = append(all, x.Detail)
				}
			}
			if text := strings.Join(all, "; "); len(all) == 0 || !strings.Contains(text, "Callers of sim-large (org "+held.Scope.Orgs[0]+", dependent system ") || !strings.Contains(text, "currently get the fallback model sim-small, and will be refused") {
				t.Errorf("%s: %q", how, text)
			}
		}
	})
}
