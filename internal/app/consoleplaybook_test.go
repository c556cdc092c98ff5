//go:build slow

package app

import (
	"strings"
	"testing"

	"andon/api"
)

// TestAPlaybookInTheBrowser works through the playbook that the plan proposes for an incident. Each
// restriction is shown with its reach before it is put in force.
func TestAPlaybookInTheBrowser(t *testing.T) {
	in := install(t)
	lead := in.team(nil, map[string]string{"oncall-1": "responder"})["lead-1"]
	in.expect("a call", 200, in.d.CallerKey, "sim-large")
	in.recorded("model=sim-large", 1)
	in.command(lead, "POST", "/incidents", `{"title":"Wrong doses","subject":{"models":["sim-large"],"threats":["harmful-answers"]}}`, nil)
	in.command(lead, "POST", "/incidents", `{"title":"Something else"}`, nil)
	b := person(t, in.a.ControlURL(), in.a.control.LocalLink("lead-1", false))
	confirms := func(reason, button string) {
		t.Helper()
		b.types("#why", reason)
		b.clicks(button)
	}

	b.open("/incidents/i-1")
	b.reads("Mitigates the threat harmful-answers")
	b.clicks("Contain now, decide within 2h")
	b.reads("Text that identifies the harmful responses")
	b.types("#var-pattern", "milligrams")
	b.clicks("Preview impact")
	b.reads("Counted on 1 of 1 gateways")
	b.clicks("Contain now, decide within 2h")

	b.reads("Decide how to continue")
	b.clicks("Extend containment")
	b.reads("you decide again later")
	confirms("we are still looking", "Extend containment")
	b.reads("Decide how to continue")
	b.clicks("Start the playbook")
	b.reads("An operator has to confirm this step first")
	b.reads("2h and one more day")
	confirms("there are more reports", "Start the playbook")

	b.reads("Without a decision, “refuse new sessions” applies")
	b.open("/decisions/r-2.2") // as alerts name it
	b.reads("Run r-2 of harmful-answers")
	b.clicks("Stop the model")
	b.reads("Your choice also confirms this step")
	b.reads("recorded request")
	in.expect("a call before the confirmation", 200, in.d.CallerKey, "sim-large")
	confirms("the filter misses words", "Stop the model")

	b.reads("Step 5 of 6")
	b.types(".run [aria-current=step] input[name=reason]", "the status page says it")
	b.clicks("Mark as done")
	b.reads("Step 6 of 6")
	b.types(".run [aria-current=step] input[name=reason]", "they know already")
	b.operates("button[value=skip]", "") // not "Skip to content"
	b.reads("Skipped by lead-1 at")
	b.reads(". they know already")

	var list api.RunList
	in.command(lead, "GET", "/runs?incident=i-1", "", &list)
	if len(list.Runs) != 2 || list.Runs[1].StopGap.Extended != 1 || list.Runs[0].Steps[3].Correction == "" || list.Runs[0].Steps[4].Note != "the status page says it" {
		t.Errorf("the runs of i-1: %+v", list.Runs)
	}
	b.open("/runs/r-2?step=stop") // a link that is out of date
	b.reads("is not waiting for this step")
	b.open("/incidents/i-2")
	b.reads("Run a playbook")
	if says := b.says(); strings.Contains(says, "Playbook “") || strings.Contains(says, "Suggested playbooks") {
		t.Errorf("another incident has a run or a proposal: %s", says)
	}
}
