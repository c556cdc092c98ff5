//go:build slow

package app

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// chromium is the one browser of all tests, since it takes seconds to start. Each test gets windows of
// its own in it, with their own cookies.
var chromium struct {
	sync.Once
	ctx context.Context
	err error
}

func startChromium() {
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath("chromium"),
		chromedp.Flag("disable-background-networking", true), chromedp.Flag("disable-component-update", true), chromedp.Flag("disable-sync", true),
		chromedp.Flag("disable-gpu", true), // an emulated one takes most of the time
		chromedp.Flag("disable-features", "Translate,BackForwardCache,SpareRendererForSitePerProcess,InitialWebUI,WebUIReloadButton,WebUIOmniboxPopup,WebUIOmniboxAimPopup"), // processes for each window, which tests do not use
		chromedp.WSURLReadTimeout(2*patience))
	if os.Geteuid() == 0 {
		options = append(options, chromedp.NoSandbox)
	}
	alloc, stop := chromedp.NewExecAllocator(context.Background(), options...)
	ctx, end := chromedp.NewContext(alloc)
	chromium.ctx, chromium.err = ctx, chromedp.Do(ctx) // it lives as long as this context
	stopBrowser = func() {
		end()
		stop()
		chromedp.FromContext(alloc).Allocator.Wait()
	}
}

// browser is a window of Chromium, as a person uses it.
type browser struct {
	t   testing.TB
	ctx context.Context
	url string // of the control plane
	how string // it is used in one of the ways below
}

// The ways in which people use the console.
const (
	withMouse    = "mouse"
	withKeyboard = "keyboard"
	onPhone      = "phone"
	withoutJS    = "without JavaScript"
)

// patience is how long a test waits for the browser. It only passes if the test fails.
const patience = time.Minute

// openBrowser opens a window of a width in pixels. Tests that need one are skipped where there is no
// browser.
func openBrowser(t testing.TB, url string, width int64) *browser {
	t.Helper()
	if _, err := exec.LookPath("chromium"); err != nil {
		t.Skip("the console's tests need chromium (Debian: apt-get install chromium)")
	}
	chromium.Do(startChromium)
	if chromium.err != nil {
		t.Fatal(chromium.err)
	}
	ctx, end := chromedp.NewContext(chromium.ctx, chromedp.WithNewBrowserContext())
	t.Cleanup(end)
	if err := chromedp.Do(ctx); err != nil {
		t.Fatal(err)
	}
	if _, err := chromedp.Call(ctx, emulation.SetFocusEmulationEnabled, emulation.SetFocusEmulationEnabledParams{Enabled: true}); err != nil { // as if each window was in front
		t.Fatal(err)
	}
	b := &browser{t: t, ctx: ctx, url: url, how: withMouse}
	b.size(width)
	return b
}

// person opens a window and logs in with a link. how is one of the ways above.
func person(t testing.TB, url, link string, how ...string) *browser {
	t.Helper()
	b := openBrowser(t, url, 1440)
	for _, how := range how {
		switch b.how = how; how {
		case onPhone:
			b.do(chromedp.EmulateViewport(390, 844, chromedp.EmulateMobile, chromedp.EmulateTouch))
		case withoutJS:
			if _, err := chromedp.Call(b.ctx, emulation.SetScriptExecutionDisabled, emulation.SetScriptExecutionDisabledParams{Value: true}); err != nil {
				t.Fatal(err)
			}
		}
	}
	b.open(link)
	return b
}

func (b *browser) size(width int64) { b.t.Helper(); b.do(chromedp.EmulateViewport(width, 900)) }

// do acts as a person does, and waits for what it needs.
func (b *browser) do(steps ...chromedp.Action[chromedp.Void]) {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, patience)
	defer cancel()
	if err := chromedp.Do(ctx, steps...); err != nil {
		b.t.Fatalf("%v; %s", err, b.describePage())
	}
}

// open opens a page.
func (b *browser) open(path string) {
	b.t.Helper()
	if strings.HasPrefix(path, "/") {
		path = b.url + path
	}
	b.do(chromedp.Navigate(path))
}

// tries runs a script on the page until it returns something. A page that
// is being replaced cannot answer.
func tries[T any](b *browser, what, script string) (out []T) {
	b.t.Helper()
	for deadline := time.Now().Add(patience); ; time.Sleep(10 * time.Millisecond) {
		ctx, cancel := context.WithDeadline(b.ctx, deadline)
		out, err := chromedp.Run(ctx, chromedp.Evaluate[[]T](script))
		cancel()
		if err == nil && len(out) > 0 {
			return out
		}
		if time.Now().After(deadline) {
			b.t.Fatalf("%s: %v; %s", what, err, b.describePage())
		}
	}
}

// reads waits until the page is loaded, with its scripts, and says a text.
func (b *browser) reads(text string) {
	b.t.Helper()
	tries[bool](b, "it does not say "+text, "document.readyState === 'complete' && document.querySelector('main').innerText.replace(/\\s+/g, ' ').includes("+quoted(text)+") ? [true] : []")
}

// reloadsUntil reads a text that may come later. Without JavaScript, that takes loading the page again.
func (b *browser) reloadsUntil(text string) {
	b.t.Helper()
	for deadline := time.Now().Add(patience); b.how == withoutJS && !strings.Contains(b.says(), text) && time.Now().Before(deadline); {
		b.do(chromedp.Reload())
	}
	b.reads(text)
}

// live waits until the page follows what happens.
func (b *browser) live() {
	b.t.Helper()
	tries[bool](b, "the page is not live", "document.querySelector('#live').textContent.startsWith('Live') ? [true] : []")
}

// clicks operates a link, a button or a label that is seen and has a text: with the mouse, a finger, or
// Tab and Enter.
func (b *browser) clicks(text string) {
	b.t.Helper()
	b.operates("a[href], button, summary, label", text)
}

// acceptsWideEffect selects the checkbox of a correction that would refuse most traffic.
func (b *browser) acceptsWideEffect() {
	b.t.Helper()
	b.operates("#question label", "Apply it although it would have refused")
}

// operates is like clicks, for the elements that match a selector. Labels come last.
func (b *browser) operates(selector, text string) {
	b.t.Helper()
	find := `[...document.querySelectorAll(` + quoted(selector) + `)].sort((a, b) => a.matches("label") - b.matches("label"))
		.find((e) => e.checkVisibility() && !e.disabled && !e.ariaHidden && e.innerText.replace(/\s+/g, " ").includes(` + quoted(text) + `))`
	if b.how != withKeyboard {
		b.clickControl(find, selector+" "+text)
		return
	}
	b.locateControl(find, selector+" "+text)
	for tabs := 0; !evaluate[bool](b, find+" === document.activeElement"); tabs++ {
		if tabs == 100 {
			b.t.Fatal("Tab does not reach ", text)
		}
		b.do(chromedp.KeyEvent(kb.Tab))
	}
	b.do(chromedp.KeyEvent(kb.Enter))
}

// types enters text into the field that matches a selector, once the page has loaded. It finds the field with a script,
// because the node IDs of chromedp's queries become invalid while a page loads.
func (b *browser) types(into, text string) {
	b.t.Helper()
	tries[bool](b, "cannot type into "+into, `(() => {
		const e = [...document.querySelectorAll(`+quoted(into)+`)].find((e) => e.checkVisibility());
		if (!e || document.readyState !== "complete") return [];
		e.focus();
		return e === document.activeElement ? [true] : [];
	})()`)
	b.do(chromedp.KeyEvent(text))
}

// selects picks an option of a select.
func (b *browser) selects(in, value string) {
	b.t.Helper()
	tries[bool](b, in+" has no option "+value, `(() => {
		const e = document.querySelector(`+quoted(in)+`);
		e.value = `+quoted(value)+`;
		return e.selectedIndex < 0 ? [] : ["input", "change"].map((type) => e.dispatchEvent(new Event(type, {bubbles: true})));
	})()`)
}

// says returns what the page says.
func (b *browser) says() string {
	b.t.Helper()
	return tries[string](b, "the page has not loaded", `document.readyState === "loading" ? [] : [document.body.innerText]`)[0]
}

// describePage returns the address and the text of the page for the message of a failure, as far as the page responds.
func (b *browser) describePage() string {
	ctx, cancel := context.WithTimeout(b.ctx, patience)
	defer cancel()
	at, _ := chromedp.Run(ctx, chromedp.Location())
	text, _ := chromedp.Run(ctx, chromedp.Evaluate[string]("document.body.innerText"))
	return fmt.Sprintf("the page at %s says %.1500q", at, text)
}

// evaluate runs a script on the page, as the developer tools do.
func evaluate[T any](b *browser, script string) T {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, patience)
	defer cancel()
	out, err := chromedp.Run(ctx, chromedp.Evaluate[T](script, chromedp.EvalAwaitPromise))
	if err != nil {
		b.t.Fatal(err)
	}
	return out
}
