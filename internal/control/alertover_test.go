package control

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"andon/internal/lib/testx/bubble"
)

// Endpoints that were alerted to a hard stop are told when it ends, under the same
// key. Endpoints for other events are not, and the end of a stop that alerted nobody is not
// sent.
func TestTheEndIsToldUnderTheKeyOfTheBeginning(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		pulls, glass := newReceived(t, "pulls", "pull"), newReceived(t, "glass", "glass")
		w := alerted(t, pulls, glass)
		w.create(stopL2)
		w.create(stopLarge)
		w.ok(200, "POST", "/corrections/c-1/lift", `{"reason":"drilled"}`, nil)
		w.ok(200, "POST", "/corrections/c-2/lift", `{"reason":"repaired"}`, nil)
		got := pulls.wait(t, 2)
		if len(got) != 2 || !strings.HasPrefix(got[1], "alert.pull.over ") || !strings.Contains(got[1], "c-2") || strings.Contains(got[1], "repaired") {
			t.Fatalf("%q", got)
		}
		begun, ended := payload(t, pulls.Taken()[0]).Data, payload(t, pulls.Taken()[1]).Data
		if begun.Key == "" || begun.Key != ended.Key || begun.Over || !ended.Over || ended.Correction != "c-2" {
			t.Errorf("%+v\n%+v", begun, ended)
		}
		if a, b := pulls.Taken()[0].ID, pulls.Taken()[1].ID; a == b {
			t.Errorf("both are %s: the second would be taken for a repetition", a)
		}
		if got := glass.told(t); len(got) != 0 {
			t.Errorf("somebody else was told %q", got)
		}

		// A browser opens the link without a session.
		req, err := http.NewRequest("GET", ended.Link, nil)
		must(t, err)
		req.Header.Set("Accept", "text/html,application/xhtml+xml")
		resp, err := bubble.Client(t).Do(req)
		must(t, err)
		defer resp.Body.Close()
		page, err := io.ReadAll(resp.Body)
		must(t, err)
		if resp.StatusCode != 401 || !strings.HasPrefix(resp.Header.Get("Content-Type"), "text/html") || !strings.Contains(string(page), "andon corrections c-2") || strings.Contains(string(page), "sim-large") {
			t.Errorf("%d %s", resp.StatusCode, page)
		}
		req.Header.Set("Authorization", "Bearer "+w.token)
		if resp, err = bubble.Client(t).Do(req); err != nil || resp.StatusCode != 200 {
			t.Errorf("with a token: %v %v", resp, err)
		}
		resp.Body.Close()
	})
}

// The link of an alert leads to the page on which a person can act.
func TestAlerts_LinkToPage(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, withConsole)
		for about, want := range map[string]string{
			"task i-3 k-1": "/incidents/i-3", "decision d-2": "/decisions/d-2", "a-7": "/approvals/a-7", "review v-1": "/reviews", "ratification c-4": "/corrections/c-4",
			"t-2": "/triage/t-2", "entry 309": "/", "": "/", "roster on-call": "/"} {
			if got := w.c.alerts.Page(about); got != w.c.alerts.Base()+want {
				t.Errorf("%q: %s, want %s", about, got, want)
			}
		}
	})
}
