//go:build slow

package app

import (
	"testing"

	"github.com/chromedp/chromedp"
)

func TestIncident_StartsWithThePlaybooksDecisionInTheBrowser(t *testing.T) {
	in := install(t)
	lead := in.team(nil, map[string]string{"oncall-1": "responder"})["lead-1"]
	in.expect("a call", 200, in.d.CallerKey, "sim-large")
	in.recorded("model=sim-large", 1)
	in.command(lead, "POST", "/incidents", `{"title":"The model gives wrong doses","severity":"SEV-1",`+
		`"subject":{"models":["sim-large"],"threats":["harmful-answers"]}}`, nil)
	in.command(lead, "POST", "/runs", `{"playbook":"harmful-answers","incident":"i-1","reason":"reports","vars":{"pattern":"milligrams"}}`, nil)

	b := person(t, in.a.ControlURL(), in.a.control.LocalLink("lead-1", false))
	b.open("/incidents/i-1")
	b.reloadsUntil("Without a decision, “refuse new sessions” applies")
	b.look("incident-decision")

	b.do(chromedp.EmulateViewport(390, 844, chromedp.EmulateMobile, chromedp.EmulateTouch))
	b.open("/incidents/i-1")
	b.reads("Recommended action")
	const inSight = `(e) => { const r = e.getBoundingClientRect(); return e.contains(document.elementFromPoint(r.x + r.width / 2, r.bottom - 2)) }`
	if !evaluate[bool](b, `[...document.querySelectorAll("#next .button")].every(`+inSight+`)`) {
		t.Error("on a phone, the operator has to scroll to see the choices")
	}
	b.operates("#next .button", "Stop the model")
	b.reads("Your choice also confirms this step")
}
