//go:build slow

package app

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// TestRequestsInTheBrowser finds out who is refused, and opens the page that restricts the
// caller. Names that try to be markup stay text.
func TestRequestsInTheBrowser(t *testing.T) {
	in := install(t)
	org := `<img src=x onerror='document.title=1'>` + strings.Repeat("w", 80)
	key := in.key(fmt.Sprintf(`{"org":%q}`, org))
	for range 3 {
		in.expect("before the stop", 200, key, "sim-small")
	}
	in.command(in.a.OperatorToken, "POST", "/corrections", `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"reason":"wrong doses","fallback":"none"}`, nil)
	header, _ := in.expect("after it", 503, key, "sim-large")
	id := header.Get("Andon-Request-Id")
	in.recorded("", 4)
	first := in.recorded("correction=c-1&order=oldest&limit=1", 1).Requests[0]
	if first.ID != id || first.Org != org || first.Status != 503 || first.Outcome != "refused" {
		t.Errorf("%+v", first)
	}

	b := openBrowser(t, in.a.ControlURL(), 1440)
	b.open(in.a.control.LocalLink(firstOperator, false))
	b.reads("Overview")
	b.do(chromedp.WaitVisible(chromedp.CSS("#traffic .chart-plot > svg")))
	b.open("/requests?outcome=not_served")
	b.reads("Showing 1 of 1")
	b.operates("#rows a", "")
	b.reads("status 503")
	b.reads("Find related callers")
	b.clicks("Restrict this API key")
	b.reads("Impact preview")
	if at, err := chromedp.Run(b.ctx, chromedp.Location()); err != nil || !strings.Contains(at, "/corrections/new?key="+first.Key) {
		t.Errorf("the link leads to %s: %v", at, err)
	}
	b.open("/models")
	b.reads("1 with active corrections")
	b.clicks("sim-large")
	b.reads("Latest requests that were not served")
	b.clicks("24h")
	tries[bool](b, "the range has no chart", `document.querySelector(".segmented [aria-current]").innerText === "24h" && document.querySelector("#traffic .chart path") ? [true] : []`)
}
