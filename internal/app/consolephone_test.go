//go:build slow

package app

import (
	"testing"

	"github.com/chromedp/chromedp"
)

// On a phone, the bar at the bottom has the button that approves a request, and does not cover what gets the focus.
func TestThePhonesBarCoversNoButton(t *testing.T) {
	in := install(t)
	lead := in.colleague("lead-1", "commander")
	in.colleague("lead-2", "commander")
	in.plan()
	in.post("/corrections", stopOfLarge)
	lead.opens("/corrections/c-1/lift").presses("Request approval", "reason", "the new filter is in place, and the evaluation has passed on all of its cases")
	b := person(t, in.a.ControlURL(), in.a.control.LocalLink("lead-2", false), onPhone)
	const covered = `(e) => { const r = e.getBoundingClientRect(); return document.elementFromPoint(r.x + r.width / 2, r.bottom - 2) !== e }`
	for height := int64(480); height <= 880; height += 40 {
		b.do(chromedp.EmulateViewport(375, height, chromedp.EmulateMobile, chromedp.EmulateTouch))
		b.open("/approvals/a-1")
		b.reads("Approve request")
		if evaluate[bool](b, `[...document.querySelectorAll(".confirm button")].some((e) => (`+covered+`)(e))`) {
			t.Errorf("%d pixels high: the button that approves is out of sight", height)
		}
		if evaluate[bool](b, `[...document.querySelectorAll("main button, main [name=reason]")].some((e) => (scrollTo(0, 0), e.focus(), (`+covered+`)(e)))`) {
			t.Errorf("%d pixels high: what has the focus is covered", height)
		}
	}
	b.clicks("Approve request")
	b.reads("Approved and applied")
}
