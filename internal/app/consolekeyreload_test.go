//go:build slow

package app

import (
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

func TestSettings_ReloadDoesNotResendTheKeyForm(t *testing.T) {
	in := install(t)
	b := person(t, in.a.ControlURL(), in.a.control.LocalLink(firstOperator, false))
	b.open("/settings/keys")
	b.clicks("Create API key")
	b.types("#create-key [name=org]", "acme")
	b.operates("#create-key button", "Create API key")
	b.reads("API key k-2 was created")
	tries[bool](b, "the page has not loaded", `document.readyState === "complete" ? [true] : []`)
	b.do(chromedp.Reload())
	b.reads("k-2")
	if text := b.says(); strings.Contains(text, "was created") { // either a second key, or the refusal of one
		t.Errorf("the form was sent again: %s", text)
	}
}
