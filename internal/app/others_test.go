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

func TestNobodyHasRatifiedWhatNeedsNoRatification(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.team(nil, map[string]string{})
		for range 3 {
			in.expect("recorded", 200, in.d.CallerKey, "sim-large")
		}
		in.recorded("model=sim-large", 3)
		in.printed("block", "org=initech", "--reason", "r")
		in.eventually("its share is measured", func() bool {
			var v api.Correction
			in.command(in.a.OperatorToken, "GET", "/corrections/c-1", "", &v)
			return v.Ratification != nil && v.Ratification.Approvals == 0
		})
		v := in.visitor(in.a.control.LocalLink(firstOperator, false))
		v.opens("/corrections/c-1").reads("Confirmation Not required", "not known to refuse or change any recorded request").misses("Confirmed")
		v.opens("/ledger").reads("Confirmation of correction c-1 was not required")
		in.says(in.printed("corrections", "show", "c-1"), "not required", "not known to refuse or change any recorded request")
	})
}

func TestAPreviewDoesNotCallAFallbackARefusal(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		globex, _ := in.withHeldDependant()
		in.expect("recorded", 200, globex, "sim-large")
		in.recorded("model=sim-large", 1)
		in.post("/corrections", stopOfLarge) // c-2 gives globex its fallback
		in.printed("block", "org=globex", "--reason", "r")
		in.expect("blocked", 503, globex, "sim-large")
		in.recorded("model=sim-large", 2)

		v := in.visitor(in.a.control.LocalLink(firstOperator, false))
		v.opens("/corrections/c-3").reads("status 503", "c-2 also applied to this request")
		v.opens("/corrections/c-3/lift").reads("fallback", "c-2 to sim-small").misses("corrections refuse").misses("refused by")
		out := in.printed("lift", "c-3", "--preview")
		if in.says(out, "c-2 to sim-small"); strings.Contains(out, "refused by") {
			t.Error(out)
		}
		in.printed("block", "org=globex", "--model", "sim-small", "--reason", "r")
		v.opens("/corrections/c-3/lift").reads("refused by").misses("c-2 to sim-small")
	})
}

func TestCustomersArePromisedNothingThatAnotherCorrectionWithholds(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t, func(c *config.Config) { c.Control.StatusPage.URL = "https://status.example.com" })
		lead := in.team(func(p *plan.Plan) {
			p.Dependants[0].HoldDown = true
			for i := range p.Contacts { // so that nothing is sent anywhere
				p.Contacts[i].Channels = []plan.Channel{{Kind: "phone", Address: "+1 202 555 0100"}}
			}
		}, map[string]string{})["lead-1"]
		token := in.a.OperatorToken
		in.command(token, "POST", "/incidents", `{"title":"t","severity":"SEV-3"}`, nil)
		in.printed("stop", "sim-large", "--fallback", "none", "--incident", "i-1", "--reason", "r")
		shows := func(org, what string, met func(page string) bool) {
			t.Helper()
			var pages api.StatusPage
			in.command(token, "GET", "/status-pages/i-1?org="+org, "", &pages)
			in.eventually(what, func() bool {
				w := httptest.NewRecorder()
				statuspage.Handler(in.a.cfg.StatusPageDir(), time.Now).ServeHTTP(w, httptest.NewRequest(http.MethodGet, pages.Links[0].URL, nil))
				return met(w.Body.String())
			})
		}
		in.command(token, "POST", "/notices", `{"to":["dependants","acme-apps"],"incident":"i-1","text":"stopped"}`, nil)
		const offered = "<dt>Fallback model</dt><dd>sim-small"
		shows("globex", "the fallback is named", func(page string) bool { return strings.Contains(page, offered) })
		var n api.Notice
		written := func() string {
			in.command(token, "POST", "/notices", `{"to":["dependants"],"incident":"i-1","hold":true}`, &n)
			return n.Text
		}
		in.says(written(), "sim-small answers your requests")

		in.printed("block", "org=globex,acme", "--reason", "r") // of no incident
		shows("globex", "the fallback is gone", func(page string) bool { return !strings.Contains(page, offered) })
		if text := written(); strings.Contains(text, "sim-small") {
			t.Error(text)
		}
		in.restoresWithApproval(lead, `{"corrections":["c-1"],"reason":"fixed","steps":[{"share":1,"soak":"1h"}]}`)
		shows("acme", "only the stop is suspended", func(page string) bool {
			return strings.Contains(page, "restriction is suspended") && !strings.Contains(page, "fully restored")
		})
	})
}

func TestAViewerGetsNoLinkToAnApproval(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		viewer := in.colleague("bea", "viewer")
		in.team(nil, map[string]string{})
		in.command(in.a.OperatorToken, "POST", "/incidents", `{"title":"t","severity":"SEV-3"}`, nil)
		in.printed("stop", "sim-large", "--incident", "i-1", "--reason", "r")
		in.printed("block", "org=initech", "--reason", "r")
		in.post("/restorations", `{"corrections":["c-1"],"reason":"fixed",`+slowStages+`}`)
		for _, a := range elements(viewer.opens("/").main(), "a") {
			if textOf(a) == "View" && viewer.opens(attr(a, "href")).status != http.StatusOK {
				t.Errorf("%s: %d", attr(a, "href"), viewer.status)
			}
		}
		for _, path := range []string{"/", "/restorations/rs-1", "/corrections/c-1"} {
			for _, a := range elements(viewer.opens(path).main(), "a") {
				if strings.HasPrefix(attr(a, "href"), "/approvals/") {
					t.Errorf("%s links to %s", path, attr(a, "href"))
				}
			}
		}
	})
}
