//go:build slow

package app

import (
	"testing"
)

// TestTheReportFormInTheBrowser uses it on a phone, and without JavaScript.
func TestTheReportFormInTheBrowser(t *testing.T) {
	in := install(t)
	for _, how := range []string{onPhone, withoutJS} {
		b := person(t, in.a.ReportsURL(), "/", how)
		at := func(text string) {
			t.Helper()
			if b.reads(text); how == onPhone {
				b.usable(text, "")
				if evaluate[bool](b, "document.documentElement.scrollWidth > 390") {
					t.Errorf("%s: the page is wider than the screen", text)
				}
			}
		}
		b.clicks("Something else")
		b.types("#text", " ")
		b.clicks("Send the report")
		at("Describe what happened.")
		b.types("#text", "what I saw")
		b.clicks("Send the report")
		at("Your report was received")
		b.clicks("Check the status")
		at("waiting for review")
	}
}
