package control

import (
	"strings"
	"testing"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/lib/testx/bubble"
	"andon/internal/lib/words/wordstest"
	"andon/order"
)

// A command and its preview warn if a fallback cannot serve callers because it uses
// another API. The stop is applied all the same.
func TestAFallbackOnAnotherAPIIsNotAnnounced(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, func(c *core.Config) { c.Models = []api.Model{{Name: "own", Wire: "openai", Fallback: "claude"}} })
		w.gate("gw-1", true).beatNames(order.ModelNames{Name: "gpt", Wire: "openai", Fallback: "claude"}, order.ModelNames{Name: "claude", Wire: "anthropic"},
			order.ModelNames{Name: "any", Wire: "all", Fallback: "claude"}, order.ModelNames{Name: "older", Fallback: "claude"}, order.ModelNames{Name: "mini", Wire: "openai"})
		const stop = `"kind":"stop","params":{"level":"L3"}`
		for _, tc := range []struct{ body, instead, warns string }{
			{stop + `,"scope":{"models":["gpt"]}`, `[{"model":"gpt"}]`, "claude cannot...gpt...refused...anthropic...gpt...openai"},
			{stop + `,"scope":{"models":["own"]}`, `[{"model":"own"}]`, "claude cannot serve callers of own"},
			{stop + `,"scope":{"models":["any"]}`, `[{"model":"any","by":"claude","apis":["anthropic"]}]`, "claude serves callers of any only on the anthropic API...other APIs will be refused"},
			{stop + `,"scope":{"models":["older"]}`, `[{"model":"older","by":"claude"}]`, ""},
			{stop + `,"scope":{"models":["gpt"]},"fallback":"mini"`, `[{"model":"gpt","by":"mini"}]`, ""},
			{stop + `,"scope":{"models":["mini"]},"fallback":"claude"`, `[{"model":"mini"}]`, "claude cannot serve callers of mini"},
			{stop + `,"scope":{"models":["gpt"]},"fallback":"none"`, `[{"model":"gpt"}]`, ""},
			{`"kind":"rate","params":{"metric":"requests","limit":5,"window":"1m"},"scope":{"models":["gpt"]},"fallback":"claude"`, "[]", "claude cannot serve callers of gpt"},
		} {
			var p api.Preview
			w.ok(200, "POST", "/corrections/preview", `{`+tc.body+`,"reason":"r"}`, &p)
			v := w.create(`{` + tc.body + `,"reason":"r"}`)
			for _, got := range []struct {
				instead  []api.Instead
				warnings []api.Warning
			}{{p.Instead, p.Warnings}, {v.Instead, v.Warnings}} {
				var said []string
				for _, x := range got.warnings {
					if x.Code == "fallback_refused" {
						said = append(said, x.Detail)
					}
				}
				if have := jsonText(got.instead); have != tc.instead || len(said) > 1 || strings.Join(said, "") == "" != (tc.warns == "") || !wordstest.Contains(strings.Join(said, ""), tc.warns) {
					t.Errorf("%s: %s, %q", tc.body, have, said)
				}
			}
			w.ok(200, "POST", "/corrections/"+v.ID+"/lift", `{"reason":"r"}`, nil)
		}
	})
}
