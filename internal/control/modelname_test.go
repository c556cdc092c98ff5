package control

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/execution/custody"
	"andon/internal/lib/bus"
	"andon/internal/lib/testx/bubble"
	"andon/internal/lib/words/wordstest"
	"andon/order"
)

// beatNames sends a heartbeat of a gateway that serves big under several names.
func (g *gate) beatNames(names ...order.ModelNames) {
	g.w.t.Helper()
	b := order.Beat{Protocol: order.Protocol, Gateway: g.name, Boot: "boot-1", Nonce: "n", Revision: g.state().Revision, Head: g.state().Head, Names: names}
	for _, n := range names {
		b.Models = append(b.Models, n.Name)
	}
	g.beatWith(b)
}

var bigNames = []order.ModelNames{
	{Name: "big", Fallback: "mid", Aliases: []string{"best", "deploy-7"}, Versions: map[string]string{"big-1": "big-1", "big-2": "big-2"}},
	{Name: "mid", Others: true},
	{Name: "big-med", Base: "big", Aliases: []string{"medical"}},
}

// A scope that looks effective but matches no caller is corrected to what was meant, or a
// warning says what to write.
func TestAScopeThatReachesNobodyIsSaid(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, func(c *core.Config) { c.Models = nil })
		w.makeKey(`{"org":"acme","tier":"gold"}`)
		w.gate("gw-1", true).beatNames(order.ModelNames{Name: "big", Aliases: []string{"best"}, Versions: map[string]string{"big-1": "big-1", "big-2026-10-01": "big-2026-10-01", "big-v2-eu": "big-v2-eu", "big-v3-eu": "big-v3-eu"}},
			order.ModelNames{Name: "big-med", Base: "big"}, order.ModelNames{Name: "mid", Versions: map[string]string{"mid-1": "mid-1"}})
		for scope, want := range map[string]string{ // accepted versions
			`{"models":["big"],"versions":["2026-10-01"]}`:             "[big-2026-10-01]",
			`{"models":["best"],"versions":["2026-11-05"]}`:            "[big-2026-11-05]", // an alias of the provider
			`{"versions":["2026-10-01"]}`:                              "[big-2026-10-01]",
			`{"models":["big"],"versions":["BIG-1"]}`:                  "[big-1]",
			`{"models":["big"],"versions":["big-1","2026-10-01"]}`:     "[big-1 big-2026-10-01]",
			`{"models":["big","mid"],"versions":["1"]}`:                "[big-1 mid-1]",
			`{"versions":["1"]}`:                                       "[1]", // the model is missing
			`{"models":["big"],"versions":["eu"]}`:                     "[eu]",
			`{"models":["big"],"versions":["ft:big:acme::x","big-1"]}`: "[ft:big:acme::x big-1]",
		} {
			var v api.Correction
			w.ok(201, "POST", "/corrections", `{"kind":"stop","params":{"level":"L3"},"scope":`+scope+`,"reason":"r"}`, &v)
			unsaid := !slices.ContainsFunc(v.Warnings, func(x api.Warning) bool { return x.Code == "unknown_version" })
			if got := fmt.Sprint(v.Scope.Versions); got != want || unsaid != strings.Contains(want, "big-") {
				t.Errorf("%s: %s, want %s; %+v", scope, got, want, v.Warnings)
			}
		}
		for scope, want := range map[string]string{
			`"scope":{"when":"model == \"best\""}`:                                    `model never equals "best"...alias...write "big"`,
			`"scope":{"when":"model in [\"big\", \"big-med\"]"}`:                      `model never equals "big-med"...derived from big...write derivative == "big-med"`,
			`"scope":{"when":"model == \"big-1\""}`:                                   `model never equals "big-1"...a version of big...write version == "big-1"`,
			`"scope":{"when":"model != \"bgi\""}`:                                     `model never equals "bgi". No model has this name`,
			`"scope":{"when":"version == \"2026-10-01\""}`:                            `version never equals "2026-10-01". Write "big-2026-10-01"`,
			`"scope":{"when":"org == \"Acme\""}`:                                      `No API key was issued to organization "Acme" (...keys have "acme")`,
			`"scope":{"all":true},"except":{"when":"tier in [\"Gold\", \"gold\"]"}`:   `No API key was issued with tier "Gold" (...keys have "gold")`,
			`"scope":{"when":"country == \"de\""}`:                                    `country never equals "de"...capitals..."DE"`,
			`"scope":{"models":["big"]},"except":{"models":["best"]}`:                 `affects no callers...exception (model big) covers the whole scope`,
			`"scope":{"models":["big"]},"except":{"users":["vip"]}`:                   `exempts a user only if...verifies...not enough`,
			`"scope":{"models":["big"]},"except":{"models":["best"],"orgs":["acme"]}`: "",
			`"scope":{"when":"model == \"big\" && org == \"acme\""}`:                  "",
		} {
			for _, path := range []string{"/corrections/preview", "/corrections"} {
				var v struct {
					Warnings []api.Warning `json:"warnings"`
				}
				w.ok(map[string]int{"/corrections": 201}[path]+map[string]int{"/corrections/preview": 200}[path], "POST", path, `{"kind":"access","params":{"mode":"block"},`+scope+`,"reason":"r"}`, &v)
				said := slices.ContainsFunc(v.Warnings, func(x api.Warning) bool { return want != "" && wordstest.Contains(x.Detail, want) })
				if said == (want == "") || want == "" && len(v.Warnings) > 0 {
					t.Errorf("%s %s: %+v", path, scope, v.Warnings)
				}
			}
		}
	})
}

func TestStop_AddedConditionCausesNoWarning(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, func(c *core.Config) { c.Models = nil })
		w.gate("gw-1", true).beatNames(order.ModelNames{Name: "big", Versions: map[string]string{"big-2407": "big-2407"}}, order.ModelNames{Name: "mid"})
		var v api.Correction
		w.ok(201, "POST", "/corrections", `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["mid","big-2407"]},"reason":"r"}`, &v)
		if v.Scope.When == "" || len(v.Warnings) > 0 || !strings.HasSuffix(v.Scope.String(), "big only in version big-2407") {
			t.Errorf("the scope is %s, with the warnings %+v", v.Scope.String(), v.Warnings)
		}
	})
}

// Operators can use the same names for models as callers do.
func TestACorrectionNamesModelsAsCallersDo(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, func(c *core.Config) { c.Models = nil })
		w.gate("gw-1", true).beatNames(bigNames...)
		for name, want := range map[string]struct{ scope, named string }{
			"big":                     {`{"models":["big"]}`, `null`},
			"best":                    {`{"models":["big"]}`, `[{"name":"best","model":"big"}]`},
			"deploy-7":                {`{"models":["big"]}`, `[{"name":"deploy-7","model":"big"}]`},
			"openai/best":             {`{"models":["big"]}`, `[{"name":"openai/best","model":"big"}]`},
			"big-1":                   {`{"models":["big"],"versions":["big-1"]}`, `[{"name":"big-1","model":"big","version":"big-1"}]`},
			"big-2026-10-01":          {`{"models":["big"],"versions":["big-2026-10-01"]}`, `[{"name":"big-2026-10-01","model":"big","version":"big-2026-10-01"}]`},
			"ft:big:acme::x":          {`{"models":["big"],"versions":["ft:big:acme::x"]}`, `[{"name":"ft:big:acme::x","model":"big","version":"ft:big:acme::x"}]`},
			"azure/ft:best:acme::x":   {`{"models":["big"],"versions":["ft:best:acme::x"]}`, `[{"name":"azure/ft:best:acme::x","model":"big","version":"ft:best:acme::x"}]`},
			"big-med":                 {`{"models":["big-med"]}`, `null`},
			"medical":                 {`{"models":["big-med"]}`, `[{"name":"medical","model":"big-med"}]`},
			"openai/ft:big-med:org:x": {`{"models":["big"],"versions":["ft:big-med:org:x"]}`, `[{"name":"openai/ft:big-med:org:x","model":"big","version":"ft:big-med:org:x"}]`},
		} {
			for _, path := range []string{"/corrections", "/corrections/preview"} {
				var v map[string]any
				status := map[string]int{"/corrections": 201}[path]
				w.ok(max(status, 200), "POST", path, fmt.Sprintf(`{"kind":"stop","params":{"level":"L3"},"scope":{"models":[%q]},"reason":"r"}`, name), &v)
				named, _ := json.Marshal(v["named"])
				if scope, _ := json.Marshal(v["scope"]); path == "/corrections" && string(scope) != want.scope || string(named) != sorted(want.named) {
					t.Errorf("%s %s: %s %s", path, name, scope, named)
				}
			}
		}
		v := w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"]},"except":{"models":["best"]},"fallback":"openai/mid","reason":"r"}`)
		if v.Except.Models[0] != "big" || v.Fallback != "mid" || len(v.Named) != 2 {
			t.Errorf("%s", jsonText(v))
		}
		// A version can be replaced by its model, and no model by itself.
		w.create(`{"kind":"stop","params":{"level":"L3"},"scope":{"models":["big-1"]},"fallback":"best","reason":"r"}`)
		w.bad(422, "invalid_field", "POST", "/corrections", `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["big"]},"fallback":"best","reason":"r"}`)
		w.bad(422, "invalid_field", "POST", "/corrections", `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["mid"]},"fallback":"big-1","reason":"r"}`)
		// A model that the stop also covers cannot be the fallback.
		const derived = `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["big"]},"fallback":"medical"%s,"reason":"r"}`
		if p := w.bad(422, "invalid_field", "POST", "/corrections", fmt.Sprintf(derived, "")); p.Field != "fallback" || !strings.Contains(p.Detail, `"big-med" cannot be the fallback, because it is derived from big`) {
			t.Errorf("%+v", p)
		}
		w.create(fmt.Sprintf(derived, `,"except":{"models":["big-med"]}`))
		// A typing error is refused, also if a gateway serves any model name.
		p := w.bad(422, "unknown_model", "POST", "/corrections", `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["bgi"]},"reason":"r"}`)
		if !strings.Contains(p.Hint, "model=mid and version=bgi") || p.Field != "scope.models[0]" {
			t.Errorf("%+v", p)
		}
		for typed, meant := range map[string]string{"BIG": "big", "bgi": "big", "Best": "best", "deploy-8": "deploy-7", "other": ""} {
			p := w.bad(422, "unknown_model", "POST", "/corrections", `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["`+typed+`"]},"reason":"r"}`)
			if said := strings.Contains(p.Detail, `Did you mean "`+meant); said != (meant != "") {
				t.Errorf("%s: %s", typed, p.Detail)
			}
		}
		// A name is ambiguous if gateways do not agree on its model.
		w.gate("gw-2", true).beatNames(order.ModelNames{Name: "mid", Aliases: []string{"best"}})
		p = w.bad(422, "unknown_model", "POST", "/corrections", `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["best"]},"reason":"r"}`)
		if !strings.Contains(p.Detail, "big on gateway gw-1, mid on gateway gw-2") || fmt.Sprint(p.Allowed) != "[big mid]" {
			t.Errorf("%+v", p)
		}
	})
}

// sorted returns a JSON text with its members in the order of encoding/json's maps.
func sorted(text string) string {
	var v any
	json.Unmarshal([]byte(text), &v)
	out, _ := json.Marshal(v)
	return string(out)
}

// Other commands that take a model accept its other names, too.
func TestOtherCommandsNameModelsAsCallersDo(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, func(c *core.Config) { c.Models = nil; c.Evidence = true })
		g := w.gate("gw-1", true)
		g.beatNames(bigNames...)
		type about struct {
			Models []string `json:"models"`
		}
		var in struct {
			Subject about `json:"subject"`
		}
		w.ok(201, "POST", "/incidents", `{"title":"x","subject":{"models":["best","mid-1","ft:big:acme::x"]}}`, &in)
		if fmt.Sprint(in.Subject.Models) != "[big mid-1 ft:big:acme::x]" {
			t.Errorf("an incident is about %v", in.Subject.Models)
		}
		var found struct {
			Total int `json:"total"`
		}
		if w.ok(200, "GET", "/incidents?model=deploy-7", "", &found); found.Total != 1 {
			t.Errorf("%d incidents of deploy-7", found.Total)
		}
		var kept about
		if w.ok(201, "POST", "/evidence", `{"models":["big-1"],"reason":"r"}`, &kept); fmt.Sprint(kept.Models) != "[big]" {
			t.Errorf("evidence of %v", kept.Models)
		}
		w.bad(422, "unknown_model", "POST", "/evidence", `{"models":["bgi"],"reason":"r"}`)
		var held custody.CaseView
		if w.ok(201, "POST", "/custody", `{"level":"L5","models":["medical","best"],"reason":"r","legal_basis":"l"}`, &held); fmt.Sprint(held.Models) != "[big big-med]" {
			t.Errorf("custody of %v", held.Models)
		}
		w.bad(422, "invalid_field", "POST", "/custody", `{"level":"L5","models":["big-1"],"reason":"r","legal_basis":"l"}`)
		// Names that a gateway reports later apply from then on.
		w.bad(422, "unknown_model", "POST", "/corrections", `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["newest"]},"reason":"r"}`)
		g.beatNames(order.ModelNames{Name: "big", Aliases: []string{"newest"}})
		if v := w.create(`{"kind":"stop","params":{"level":"L3"},"scope":{"models":["newest"]},"reason":"r"}`); v.Scope.Models[0] != "big" {
			t.Errorf("newest is %v", v.Scope.Models)
		}
	})
}

// Versions are recorded under the name that gateways use, whichever name the operator
// wrote.
func TestAVersionIsNamedAsGatewaysKnowIt(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, func(c *core.Config) { c.Models = nil })
		g := w.gate("gw-1", true)
		b := order.Beat{Protocol: order.Protocol, Gateway: g.name, Boot: "boot-1", Nonce: "n", Revision: g.state().Revision, Head: g.state().Head, Models: []string{"any", "big", "mid"},
			Versions: map[string][]string{"big": {"big-2026-11-01", "big-2026-10-01"}},
			Names: []order.ModelNames{{Name: "big", Current: "big-2026-11-01", Aliases: []string{"best"}, Versions: map[string]string{"big-2026-11-01": "big-2026-11-01", "big-2026-10-01": "big-2026-10-01"}},
				{Name: "mid"}, {Name: "any", Others: true}}}
		g.beatWith(b)
		const now, before = `{"models":["big"],"versions":["big-2026-11-01"]}`, `{"models":["big"],"versions":["big-2026-10-01"]}`
		for scope, want := range map[string]string{
			`{"models":["big-1101"]}`: now, `{"models":["big-latest"]}`: now, `{"models":["openai/big@20261101"]}`: now, `{"models":["best-latest"]}`: now,
			`{"models":["big-1001"]}`: before, `{"models":["big"],"versions":["big-1001"]}`: before, `{"models":["big"],"versions":["latest"]}`: now,
			`{"models":["best-0901"]}`:  `{"models":["big"],"versions":["big-0901","best-0901"]}`,
			`{"versions":["big-1101"]}`: `{"versions":["big-2026-11-01"]}`, `{"models":["mid-latest"]}`: `{"models":["mid"],"versions":["mid-latest"]}`,
		} {
			v := w.create(`{"kind":"stop","params":{"level":"L3"},"scope":` + scope + `,"reason":"r"}`)
			if got, _ := json.Marshal(v.Scope); string(got) != want {
				t.Errorf("%s became %s, want %s", scope, got, want)
			}
		}
		for pin, want := range map[string]string{"big-1001": "big-2026-10-01", "latest": "big-2026-11-01", "previous": "big-2026-10-01"} {
			if v := w.create(`{"kind":"capability","params":{"pin":"` + pin + `"},"scope":{"models":["big"]},"reason":"r"}`); v.Params.Pin != want {
				t.Errorf("pin %s became %s", pin, v.Params.Pin)
			}
		}
	})
}

// An emergency order that is adopted by the ledger must not restrict less than it did at
// the gateways.
func TestAnAdoptedEmergencyOrderMeansWhatItDidAtTheGateways(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, func(c *core.Config) { c.Models = nil })
		g := w.gate("gw-1", true)
		g.beatNames(bigNames...)
		offer := func(name string) {
			e, err := order.NewEmergency("ops", time.Now(), time.Hour, correction.Correction{Kind: correction.Stop, Params: correction.Params{Level: "L3"}, Scope: correction.Scope{Models: []string{name}}, Reason: "r"})
			must(t, err)
			signed, err := order.Sign(e, w.emergency)
			must(t, err)
			must(t, g.bus.Publish(order.SubjectEmergency, signed))
		}
		reaches := func(scope string) bool {
			g.mu.Lock()
			defer g.mu.Unlock()
			return slices.ContainsFunc(g.f.State().Corrections, func(c *correction.Correction) bool { return c.Scope.String() == scope })
		}
		for name, want := range map[string]string{"best": "model big", "brand-new": "model mid, version brand-new"} {
			offer(name)
			for !reaches(want) { // an earlier order may be repeated to older gateways in between
				g.next()
			}
		}
		// After a restart, names are unknown until their gateway has reported them.
		w.eventually(func() bool {
			return core.Read(w.c.Core, func(s *state.State) bool {
				return s.Points["gw-1"] != nil
			})
		})
		w.restart()
		offer("medical")
		must(t, g.bus.Flush(t.Context()))
		w.eventually(func() bool { return strings.Contains(w.logs.String(), "some gateways have not reported") })
		g.beatNames(bigNames...)
		offer("medical")
		for !reaches("model big-med") {
			g.next()
		}
	})
}

// Corrections show what callers get instead, as reported by the gateways.
func TestACorrectionSaysWhatCallersGetInstead(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, func(c *core.Config) { c.Models = nil })
		g := w.gate("gw-1", true)
		g.beatNames(order.ModelNames{Name: "big", Fallback: "mid"}, order.ModelNames{Name: "mid", Fallback: "small"}, order.ModelNames{Name: "small"},
			order.ModelNames{Name: "big-med", Base: "big", Fallback: "mid"})
		_, err := g.bus.Subscribe(order.SubjectLive, func(m bus.Msg) {
			data, _ := json.Marshal(order.Preview{Gateway: "gw-1", Recorded: 10, Requests: 6, Reached: 6, Refused: 6, Since: time.Now(), Until: time.Now(),
				Models: []order.Reach{{Name: "big", Requests: 4, Of: 4}, {Name: "small", Requests: 2, Of: 2}}})
			m.Respond(data)
		})
		must(t, err)
		must(t, g.bus.Flush(t.Context()))
		got := func(kind, scope, rest string) string {
			t.Helper()
			body := fmt.Sprintf(`{"kind":%s,"scope":%s%s,"reason":"r"}`, kind, scope, rest)
			var p api.Preview
			w.ok(200, "POST", "/corrections/preview", body, &p)
			v := w.create(body)
			if jsonText(p.Instead) != jsonText(v.Instead) {
				t.Errorf("%s: previewed %s, made %s", body, jsonText(p.Instead), jsonText(v.Instead))
			}
			w.ok(200, "POST", "/corrections/"+v.ID+"/lift", `{"reason":"r"}`, nil)
			words := ""
			for _, i := range v.Instead {
				words += strings.Join(append([]string{i.Model}, i.Versions...), "/") + ">" + i.By + " "
				if i.FallbackOf != "" {
					words += "from " + i.FallbackOf + " "
				}
			}
			if p.Substituted != nil {
				words += fmt.Sprint(*p.Substituted, "+") // plus those that are refused
			}
			return words + fmt.Sprint(*p.Refused)
		}
		const stop, block = `"stop","params":{"level":"L3"}`, `"access","params":{"mode":"block"}`
		for _, tc := range []struct{ kind, scope, rest, want string }{
			{stop, `{"models":["big"]}`, "", "big>mid big-med>mid 4+2"},
			{stop, `{"models":["big"]}`, `,"fallback":"none"`, "big> big-med> 6"},
			{stop, `{"models":["big"]}`, `,"fallback":"small"`, "big>small big-med>small 4+2"},
			{stop, `{"models":["big","mid"]}`, "", "big>small big-med>small mid>small 4+2"},
			{stop, `{"models":["small"]}`, "", "small> 6"},
			{stop, `{"all":true}`, "", "big> big-med> mid> small> 6"},
			{stop, `{"models":["big"]}`, `,"mode":"shadow"`, "6"},
			{stop, `{"models":["big"],"versions":["big-2"]}`, "", "big/big-2>mid 4+2"},
			{stop, `{"models":["big-med"]}`, "", "big-med>mid from big 4+2"},
			{`"rate","params":{"metric":"requests","limit":5,"window":"1m"}`, `{"models":["big"]}`, `,"fallback":"small"`, "6"},
			{block, `{"orgs":["acme"],"models":["big"]}`, "", "6"},
			{block, `{"orgs":["acme"],"models":["big"]}`, `,"fallback":"small"`, "big>small big-med>small 4+2"},
		} {
			if have := got(tc.kind, tc.scope, tc.rest); have != tc.want {
				t.Errorf("%s %s%s: %s, want %s", tc.kind, tc.scope, tc.rest, have, tc.want)
			}
		}
		w.create(`{"kind":"stop","params":{"level":"L3"},"scope":{"models":["mid"]},"reason":"r"}`)
		if have := got(stop, `{"models":["big"]}`, ""); have != "big>small big-med>small 4+2" {
			t.Errorf("while mid is stopped: %s", have)
		}
		w.create(`{"kind":"stop","params":{"level":"L3"},"scope":{"models":["mid"]},"fallback":"none","reason":"r"}`)
		if have := got(stop, `{"models":["big"]}`, ""); have != "big> big-med> 6" {
			t.Errorf("while mid is stopped without a fallback: %s", have)
		}
	})
}
