package control

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"

	"andon/api"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

// TestACallerIsExplained checks for each model what holds a caller, and what it depends on.
func TestACallerIsExplained(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		g := w.gate("gw-1", true)
		g.beatWith(order.Beat{Protocol: order.Protocol, Gateway: "gw-1", Boot: "boot-1", Nonce: "n", Models: []string{"large", "small"}, Knows: &order.Knows{Identity: "keys", Surface: "api"},
			Names: []order.ModelNames{{Name: "large", Fallback: "small"}, {Name: "small"}}})
		w.key(`{"org":"acme","user":"mallory","tier":"free","attributes":["app=reader"]}`)
		w.key(`{"org":"acme","tier":"gold"}`)
		w.key(`{"org":"globex","user":"eve"}`)
		w.key(`{"org":"initech","user":"eve"}`)
		w.load(201, "banned?dimension=users&reason=r", "mallory\nbob\n")
		for _, body := range []string{
			`{"kind":"stop","params":{"level":"L3"},"scope":{"models":["large"],"users":["Mallory"]}`,              // c-1
			`{"kind":"rate","params":{"metric":"requests","limit":5,"window":"1m"},"scope":{"orgs":["acme"]}`,      // c-2
			`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["globex"]}`,                               // c-3
			`{"kind":"access","params":{"mode":"block"},"scope":{"lists":["banned"],"models":["small"]}`,           // c-4
			`{"kind":"capability","params":{"disable":["web_search"]},"scope":{"attributes":["app=reader"]}`,       // c-5
			`{"kind":"use","params":{"use_case":"medical"},"scope":{"tiers":["gold"]}`,                             // c-6
			`{"kind":"access","params":{"mode":"block"},"scope":{"countries":["de"],"orgs":["acme"]}`,              // c-7
			`{"kind":"access","params":{"mode":"block"},"scope":{"models":["small"]},"except":{"orgs":["globex"]}`, // c-8
			`{"kind":"access","params":{"mode":"block"},"scope":{"all":true},"mode":"shadow"`,                      // c-9
		} {
			w.create(body + `,"reason":"r"}`)
		}
		for _, tc := range []struct{ who, want string }{
			{"user=mallory&model=large&model=small", "acme mallory k-1 free · large refused c-1 c-4 c-8 +c-2 c-5 · small refused c-4 c-8 +c-2 c-5 · c-7 on countries"},
			{"org=globex&user=eve&model=large&model=small", "globex eve k-3 · large refused c-3 · small refused c-3"},
			{"user=eve&model=large&model=small", "eve · large served · small served · c-3 on orgs · c-8 on orgs"},
			{"key=k-2&country=de&model=large&model=small", "acme k-2 gold · large refused c-7 +c-2 · small refused c-7 c-8 +c-2 · c-1 on users · c-6 on use_cases · c-4 on users"},
			{"key=k-2&country=fr&use_case=medical/advice&user=ann&model=large&model=small", "acme ann k-2 gold · large refused c-6 +c-2 · small refused c-8 c-6 +c-2"},
			{"org=nobody&user=x&country=fr&tier=t&attribute=a%3Db&model=large", "nobody x t · large served · c-5 on attributes"},
			{"user=mallory&model=large&country=fr", "acme mallory k-1 free · large refused c-1 c-4 c-8 +c-2 c-5"},
		} {
			var e api.Explanation
			w.ok(200, "GET", "/explain?"+tc.who, "", &e)
			parts := []string{strings.Join(strings.Fields(fmt.Sprint(e.Caller.Org, " ", e.Caller.User, " ", e.Caller.Key, " ", e.Caller.Tier)), " ")}
			var named []string
			for _, m := range e.Models {
				text := m.Model + " " + m.Outcome
				if m.By != "" {
					text += " by " + m.By
				}
				if len(m.Refuse) > 0 {
					text += " " + strings.Join(m.Refuse, " ")
				}
				if len(m.Change) > 0 {
					text += " +" + strings.Join(m.Change, " ")
				}
				parts, named = append(parts, text), slices.Concat(named, m.Refuse, m.Change)
			}
			for _, d := range e.Depends {
				parts, named = append(parts, d.ID+" on "+strings.Join(d.On, " ")), append(named, d.ID)
			}
			if got := strings.Join(parts, " · "); got != tc.want {
				t.Errorf("%s\n got %s\nwant %s", tc.who, got, tc.want)
			}
			for _, id := range named {
				if !slices.ContainsFunc(e.Corrections, func(c api.Correction) bool { return c.ID == id }) {
					t.Errorf("%s: %s is named and not shown", tc.who, id)
				}
			}
		}
		w.bad(404, "not_found", "GET", "/explain?key=k-9", "")
		w.bad(400, "invalid_query", "GET", "/explain?ip=here", "")
		w.bad(422, "unknown_model", "GET", "/explain?user=u&model="+url.QueryEscape("no such"), "")
		w.ok(200, "DELETE", "/keys/k-1?reason=r", "", nil)
		var e api.Explanation
		if w.ok(200, "GET", "/explain?key=k-1", "", &e); len(e.Notes) != 1 || !strings.Contains(e.Notes[0], "401") {
			t.Errorf("a revoked key: %q", e.Notes)
		}
	})
}

// TestAFallbackAnswersAnExplainedCaller checks that an explanation follows fallbacks, and that they may
// be refused to the caller, too.
func TestAFallbackAnswersAnExplainedCaller(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		g := w.gate("gw-1", true)
		g.beatWith(order.Beat{Protocol: order.Protocol, Gateway: "gw-1", Boot: "boot-1", Nonce: "n", Models: []string{"large", "small"}, Names: []order.ModelNames{{Name: "large", Fallback: "small"}, {Name: "small"}}})
		w.create(`{"kind":"stop","params":{"level":"L3"},"scope":{"models":["large"]},"reason":"r"}`)
		large := func(who string) api.ExplainedModel {
			var e api.Explanation
			w.ok(200, "GET", "/explain?model=large&"+who, "", &e)
			return e.Models[0]
		}
		if m := large("user=eve"); m.Outcome != "fallback" || m.By != "small" {
			t.Errorf("%+v", m)
		}
		w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"users":["eve"],"models":["small"]},"reason":"r"}`)
		if m := large("user=eve"); m.Outcome != "refused" || !slices.Equal(m.Refuse, []string{"c-1", "c-2"}) {
			t.Errorf("%+v", m)
		}
		w.create(`{"kind":"capability","params":{"clamp":{"output_tokens":5}},"scope":{"models":["small"]},"reason":"r"}`)
		if m := large("user=bob"); m.Outcome != "fallback" || !slices.Equal(m.Change, []string{"c-3"}) {
			t.Errorf("%+v", m)
		}
		var e api.Explanation
		if w.ok(200, "GET", "/explain?model=large", "", &e); len(e.Depends) != 1 || e.Depends[0].ID != "c-2" {
			t.Errorf("the fallback is refused to some users: %+v", e.Depends)
		}
	})
}

func TestAnExplanationNamesABlockThatMayReachByALink(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		w.gate("gw-1", true).beatWith(order.Beat{Protocol: order.Protocol, Gateway: "gw-1", Boot: "boot-1", Nonce: "n", Models: []string{"large"}})
		w.key(`{"org":"acme","user":"mallory","attributes":["device=d-1"]}`)
		w.key(`{"org":"globex","user":"eve","attributes":["device=d-1"]}`)
		w.key(`{"org":"globex","user":"eve"}`)
		w.key(`{"org":"globex","user":"ann"}`)
		w.create(`{"kind":"access","params":{"mode":"block","linked":["device"]},"scope":{"users":["mallory"]},"reason":"r"}`)
		for who, want := range map[string]string{"user=eve": "served [c-1]", "key=k-2": "refused []", "key=k-3": "served []", "user=ann": "served []"} {
			var e api.Explanation
			w.ok(200, "GET", "/explain?model=large&"+who, "", &e)
			if got := fmt.Sprint(e.Models[0].Outcome, " ", e.Models[0].Depends); got != want {
				t.Errorf("%s: %s, want %s", who, got, want)
			}
		}
	})
}
