package console

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"
	"time"

	"andon/api"
)

func TestBreakdown_KeepsTheFilterAndNamesGaps(t *testing.T) {
	usage := api.Usage{Total: api.UsageRow{Requests: 100}, Rows: make([]api.UsageRow, maxBreakdownRows+2)}
	usage.Rows[0] = api.UsageRow{Name: "a&b", Requests: 80, Failed: 8, Outcomes: map[string]int64{"refused": 5, "cut": 1}}
	usage.Missing = []api.MissingRecord{{Gateway: "gw-2", Why: "it is silent"}}
	s := &site{API: answers{"/usage?by=org&model=m": usage}, Now: func() time.Time { return night }}
	if err := s.listPages(); err != nil {
		t.Fatal(err)
	}
	render := func(model string) string {
		card := &trafficCard{Since: "6h", Selected: "errors", By: "org"}
		v := &visit{site: s, r: httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", nil)}
		card.addBreakdown(v, url.Values{"model": {model}, "slot": {"60"}})
		markup, err := s.render("overview", "traffic-card", card)
		if err != nil {
			t.Fatal(err)
		}
		return string(markup)
	}
	page := render("m")
	says(t, page, "/requests?model=m&amp;org=a%26b&amp;since=6h", "6 refused", "10%", `<a href="/customers?by=org&amp;model=m&amp;since=6h">2 other customers</a>`, "Missing all requests of gw-2")
	saysNone(t, page, "By model")
	page = render("unreadable")
	says(t, page, "The breakdown is unavailable.")
	saysNone(t, page, "No requests are recorded")
}
