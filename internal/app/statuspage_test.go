package app

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/app/config"
	"andon/internal/domain/execution/statuspage"
	"andon/internal/lib/testx/bubble"
	"andon/plan"
)

func TestTheStatusPageHasOnlyWhatWasReleased(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const base = "https://status.example.com"
		in := install(t, func(c *config.Config) {
			c.Control.StatusPage.URL, c.Control.Reports.URL = base, "https://report.example.com"
		})
		token := in.a.OperatorToken
		tokens := in.team(func(p *plan.Plan) {
			for i := range p.Contacts { // so that nothing is sent anywhere
				k := &p.Contacts[i]
				if k.Channels = []plan.Channel{{Kind: "phone", Address: "+1 202 555 0100"}}; k.Name == "globex-desk" {
					k.Orgs = []string{"globex"}
				}
			}
		}, map[string]string{})
		read := func(address string) string {
			w := httptest.NewRecorder()
			statuspage.Handler(in.a.cfg.StatusPageDir(), time.Now).ServeHTTP(w, httptest.NewRequest(http.MethodGet, address, nil))
			return w.Body.String()
		}
		shows := func(address, text string) string {
			in.eventually(address+" shows "+text, func() bool { return strings.Contains(read(address), text) })
			return read(address)
		}
		lacks := func(page string, texts ...string) {
			t.Helper()
			for _, text := range texts {
				if strings.Contains(page, text) {
					t.Errorf("%q is on the page:\n%s", text, page)
				}
			}
		}
		send := func(body string) { in.command(token, http.MethodPost, "/notices", body, nil) }

		in.command(token, http.MethodPost, "/incidents", `{"title":"internal title","severity":"SEV-3"}`, nil)
		in.command(token, http.MethodPost, "/incidents", `{"title":"practice","kind":"exercise","severity":"SEV-3"}`, nil)
		in.printed("block", "org=globex,acme", "--incident", "i-1", "--reason", "internal reason", "--public-reason", "unusual traffic")
		in.printed("block", "org=initech", "--incident", "i-1", "--reason", "internal reason", "--public-reason", "only of the other org")
		send(`{"to":["public"],"incident":"i-1","text":"still held","hold":true}`)
		send(`{"to":["public"],"incident":"i-2","text":"of an exercise"}`)
		send(`{"to":["globex-desk"],"incident":"i-1","subject":"Access is blocked","text":"for {you} alone"}`)
		send(`{"to":["public"],"incident":"i-1","subject":"Some calls fail","text":"for everyone","next_update_in":"1h"}`)

		var pages api.StatusPage
		in.command(token, http.MethodGet, "/status-pages/i-1", "", &pages)
		if len(pages.Links) != 1 || pages.Links[0].Org != "globex" || pages.Over {
			t.Fatalf("%+v", pages)
		}
		own, secrets := pages.Links[0].URL, []string{"internal", "still held", "of an exercise", "initech", "the other org"}
		in.says(shows(base+"/", "for everyone"), "One incident is ongoing", "Next update by")
		for _, address := range []string{pages.URL, base + "/", base + "/history.html", base + "/feed.atom", base + "/status.json"} {
			lacks(shows(address, "Some calls fail"), append(secrets, "globex", "i-1")...)
		}
		page := shows(own, "for globex alone")
		in.says(page, "We have blocked your organization.", "unusual traffic", ">Active<", "globex-agreement", `href="https://report.example.com/appeal"`)
		lacks(page, secrets...)

		send(`{"to":["public"],"incident":"i-1","kind":"last","text":"it is over"}`)
		in.says(shows(base+"/", "No ongoing incident"), "Resolved")
		in.says(read(base+"/feed.atom"), "it is over", "for everyone")
		in.says(in.printed("notices", "pages", "show", "i-1"), own)

		in.printed("stop", "sim-large", "--incident", "i-1", "--reason", "internal reason") // with the model's own fallback
		send(`{"to":["acme-apps"],"incident":"i-1","text":"about the stop"}`)
		in.command(token, http.MethodGet, "/status-pages/i-1?org=acme", "", &pages)
		lacks(shows(pages.Links[0].URL, "We have stopped"), "Fallback model") // acme is blocked

		var asked struct {
			Approval struct {
				ID string `json:"id"`
			} `json:"approval"`
		}
		in.command(token, http.MethodPost, "/corrections/c-1/except", `{"except":{"orgs":["globex"]},"reason":"r"}`, &asked)
		in.command(tokens["lead-1"], http.MethodPost, "/approvals/"+asked.Approval.ID+"/approve", because, nil)
		in.says(shows(own, ">Ended<"), "<code>c-1</code>") // it goes on for acme
	})
}
