//go:build slow

package app

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/chromedp/chromedp"
)

// clickControl clicks the element that a script finds, with the mouse or a finger. A live update can move or replace
// the element at the last moment, so a click that misses it is canceled and repeated.
func (b *browser) clickControl(find, name string) {
	b.t.Helper()
	for range 5 {
		x, y := b.locateControl(find, name)
		b.watchNextClick(find)
		if b.how == onPhone {
			b.do(chromedp.TapXY(x, y))
			// The browser turns the tap into a click later, which would take the focus from the next step.
			tries[bool](b, "the tap on "+name+" is no click", `window.aim === "pending" ? [] : [true]`)
		} else {
			b.do(chromedp.MouseClickXY(x, y))
		}
		if b.how == withoutJS { // Nothing moves, and nothing watches the click.
			return
		}
		if tries[bool](b, "the page does not respond after "+name, `[!window.aim || window.aim === "hit"]`)[0] {
			return
		}
	}
	b.t.Fatalf("every click missed %s; %s", name, b.describePage())
}

// locateControl scrolls to the element that a script finds, waits until it stands still, and returns its center.
func (b *browser) locateControl(find, name string) (x, y float64) {
	b.t.Helper()
	at := tries[float64](b, "cannot reach "+name, `(() => {
		const e = `+find+`;
		if (!e || document.readyState !== "complete" || e.closest("[aria-busy]")) return []; // A new preview may move it.
		e.scrollIntoView({block: "center", behavior: "instant"});
		const r = e.getClientRects()[0], x = r.x + r.width / 2, y = r.y + r.height / 2;
		if (document.fonts.status !== "loaded") return []; // The font can break lines elsewhere.
		if (!e.contains(document.elementFromPoint(x, y))) return [];
		const at = [x - visualViewport.offsetLeft, y - visualViewport.offsetTop];
		const still = window.lookedAt === String(at); // A phone scrolls a field into view after it got the focus.
		window.lookedAt = String(at);
		return still ? at : [];
	})()`)
	return at[0], at[1]
}

// watchNextClick cancels the next click unless it hits the element that a script finds. It sets window.aim to
// "pending", and the click sets it to "hit" or "missed". A newly loaded page has no window.aim.
func (b *browser) watchNextClick(find string) {
	b.t.Helper()
	tries[bool](b, "cannot watch for a click", `(() => {
		removeEventListener("click", window.checkAim, {capture: true});
		window.aim = "pending";
		window.checkAim = (event) => {
			window.aim = (`+find+` || null)?.contains(event.target) ? "hit" : "missed";
			if (window.aim === "hit") return;
			event.preventDefault();
			event.stopPropagation();
			// The missed tap has already selected a chart's nearest bar, so the next one would count as a second tap.
			if (event.target.closest(".chart-slots")) document.body.dispatchEvent(new PointerEvent("pointerdown", {bubbles: true}));
		};
		addEventListener("click", window.checkAim, {once: true, capture: true});
		return [true];
	})()`)
}

func TestBrowser_ClicksOnceAlthoughThePageChanges(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, `<!doctype html><body onclick="document.title += event.target.tagName"><button id="send">Send</button>`)
	}))
	defer server.Close()
	for name, update := range map[string]string{
		"moved":    `send.style.marginTop = "200px"`,
		"replaced": `send.replaceWith(send.cloneNode(true))`,
	} {
		t.Run(name, func(t *testing.T) {
			b := person(t, server.URL, "/")
			evaluate[bool](b, `(addEventListener("mousedown", () => {`+update+`}, {once: true}), true)`)
			b.clicks("Send")
			if got := evaluate[string](b, "document.title"); got != "BUTTON" {
				t.Errorf("the page got clicks on %q, want one on the button", got)
			}
		})
	}
}
