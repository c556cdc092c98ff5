//go:build slow

package app

import (
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// TestChart_BarShowsValuesAndLeadsToRequests uses the bar of one refused request in each way that people can.
func TestChart_BarShowsValuesAndLeadsToRequests(t *testing.T) {
	in := install(t)
	in.command(in.a.OperatorToken, "POST", "/corrections?wait=10s", `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"reason":"wrong doses","fallback":"none"}`, nil)
	in.expect("a refused request", 503, in.d.CallerKey, "sim-large")
	in.expect("a request outside the filter", 200, in.d.CallerKey, "sim-small")
	in.recorded("", 2)

	const bar = `.chart-slots a[aria-label*="Refused 1"]`
	for _, how := range []string{withMouse, withKeyboard, onPhone, withoutJS} {
		b := person(t, in.a.ControlURL(), in.a.control.LocalLink(firstOperator, false), how)
		b.open("/requests?model=sim-large&since=24h") // In a short period, the bars would move during the test.
		if stops := evaluate[int](b, `[...document.querySelectorAll(".chart a")].filter((a) => a.tabIndex >= 0).length`); stops != 1 {
			t.Errorf("%s: the chart has %d tab stops, want 1", how, stops)
		}
		switch how {
		case withMouse:
			at := evaluate[[]float64](b, `(({x, y, width}) => [x + width / 2, y + 10])(document.querySelector(`+quoted(bar)+`).getBoundingClientRect())`)
			b.do(chromedp.MouseEvent("mouseMoved", at[0], at[1]))
			b.reads("Refused 1 Failed 0")
			b.operates(bar, "")
		case withKeyboard:
			evaluate[bool](b, `(document.querySelector("#traffic .stat:last-child").focus(), true)`)
			b.do(chromedp.KeyEvent(kb.Tab), chromedp.KeyEvent(kb.Home), chromedp.KeyEvent(kb.ArrowRight))
			b.reads("Refused 1 Failed 0")
			b.do(chromedp.KeyEvent(kb.Enter))
		case onPhone:
			b.operates(bar, "")
			b.reads("Refused 1 Failed 0")
			b.clicks("View requests")
		case withoutJS:
			b.operates(bar, "")
		}
		tries[bool](b, how+": the bar does not lead to its period", `location.search.includes("until=") ? [true] : []`)
		b.reads("Showing 1 of 1")
	}
}
