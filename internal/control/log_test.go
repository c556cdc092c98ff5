package control

import (
	"strings"
	"testing"

	"andon/api"
	"andon/internal/lib/testx/bubble"
)

func TestLog(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		w.create(stopLarge)
		w.ok(200, "POST", "/corrections/c-1/lift", `{"reason":"over"}`, nil)
		w.create(stopLarge)
		texts := func(query string) (out []string, next string) {
			t.Helper()
			var l api.Log
			w.ok(200, "GET", "/log"+query, "", &l)
			for _, e := range l.Entries {
				out = append(out, e.Text)
			}
			return out, l.Next
		}
		all, next := texts("?type=correction")
		if len(all) != 3 || !strings.Contains(all[0], " (c-2): ") || !strings.HasPrefix(all[1], "lifted correction c-1") || next != "" {
			t.Errorf("%q, next %q", all, next)
		}
		one, next := texts("?type=correction&limit=1")
		if len(one) != 1 || next == "" {
			t.Fatalf("%q, next %q", one, next)
		}
		if rest, _ := texts("?type=correction&after=" + next); len(rest) != 2 || rest[0] != all[1] {
			t.Errorf("the second page: %q", rest)
		}
		if lifted, _ := texts("?type=correction.lifted"); len(lifted) != 1 {
			t.Errorf("%q", lifted)
		}
		if found, _ := texts("?q=LIFTED+over"); len(found) != 1 || found[0] != all[1] {
			t.Errorf("both words are in %q", found)
		}
		if none, _ := texts("?actor=nobody"); len(none) != 0 {
			t.Errorf("%q", none)
		}
		if none, _ := texts("?since=2999-01-01T00:00:00Z"); len(none) != 0 {
			t.Errorf("%q", none)
		}
		w.bad(400, "invalid_query", "GET", "/log?since=today", "")
	})
}

// TestCorrectionsAreSearchedAndSorted reads lists with filters, in both orders and in pages.
func TestCorrectionsAreSearchedAndSorted(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		w.create(stopLarge)
		for _, org := range []string{"initech", "globex", "acme"} {
			w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["` + org + `"]},"reason":"Scraping"}`)
		}
		for query, want := range map[string]string{
			"": "c-1 c-2 c-3 c-4", "?order=newest": "c-4 c-3 c-2 c-1", "?order=newest&limit=2": "c-4 c-3 …", "?order=newest&limit=2&after=c-3": "c-2 c-1", "?limit=3": "c-1 c-2 c-3 …", "?limit=3&after=c-3": "c-4",
			"?kind=access&limit=3": "c-2 c-3 c-4", "?q=scraping+GLOBEX": "c-3", "?q=scraping&order=newest&limit=1&after=c-4": "c-3 …", "?q=nobody": "", "?order=newest&after=c-1": "",
		} {
			var l api.CorrectionList
			w.ok(200, "GET", "/corrections"+query, "", &l)
			var got []string
			for _, c := range l.Corrections {
				got = append(got, c.ID)
			}
			if l.Next != "" {
				got = append(got, "…")
			}
			if text := strings.Join(got, " "); text != want {
				t.Errorf("%s: %s, want %s", query, text, want)
			}
		}
		w.bad(400, "invalid_query", "GET", "/corrections?after=c-9&order=newest", "")

		w.gate("gw-1", true)
		w.create(stopLarge)
		var whole, brief api.CorrectionList
		for len(whole.Corrections) == 0 || whole.Corrections[4].Effect.Enforcing == 0 { // until the gateway has acknowledged
			whole = api.CorrectionList{}
			w.ok(200, "GET", "/corrections", "", &whole)
		}
		w.ok(200, "GET", "/corrections?brief=true", "", &brief)
		for i, c := range whole.Corrections {
			if len(c.Effect.Points) != 1 || len(brief.Corrections[i].Effect.Points) != 0 {
				t.Errorf("%s: %+v, in brief %+v", c.ID, c.Effect, brief.Corrections[i].Effect)
			}
			c.Effect.Points, brief.Corrections[i].Effect.Points = nil, nil
			if a, b := c.Effect, brief.Corrections[i].Effect; a.Desired != b.Desired || a.Enforcing != b.Enforcing || a.Stale != b.Stale || a.Refused != b.Refused {
				t.Errorf("%s: %+v, in brief %+v", c.ID, a, b)
			}
		}
	})
}

func TestLog_ActorIncludesRequester(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := clocked(t)
		tokens := w.rules(house, nil)
		w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"]},"reason":"r"}`)
		w.approve(tokens["ap1"], w.asked(tokens["com"], "/corrections/c-1/lift", `{"reason":"fixed"}`).ID)
		for actor, want := range map[string]int{"com": 1, "ap1": 1, "ap2": 0} {
			var page api.Log
			w.good(w.token, "GET", "/log?type=correction.lifted&actor="+actor, "", &page)
			if len(page.Entries) != want {
				t.Errorf("%s has %d lifts, want %d", actor, len(page.Entries), want)
			}
		}
	})
}
