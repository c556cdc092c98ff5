//go:build slow

package app

import "testing"

// TestTheTriageQueueInTheBrowser works through a queue: it mutes a noisy source, closes its case, and
// makes one incident of two others.
func TestTheTriageQueueInTheBrowser(t *testing.T) {
	in := install(t)
	in.team(nil, map[string]string{"oncall-1": "responder"})
	for _, signal := range []string{
		`{"type":"drift","source":"monitor","title":"Answers get longer","severity":"SEV-4","count":1940}`,
		`{"type":"misuse","source":"scanner","title":"A key is in a public repository","severity":"SEV-2","group":"keys"}`,
		`{"type":"misuse","source":"provider","title":"The provider warns about a key","severity":"SEV-3"}`,
	} {
		in.command(in.a.OperatorToken, "POST", "/signals", signal, nil)
	}
	in.makeOldEnoughToMute("drift", "monitor")
	b := person(t, in.a.ControlURL(), in.a.control.LocalLink("oncall-1", false), withoutJS)
	b.open("/triage")
	b.reads("3 open cases")
	b.reads("1,940")
	b.reads("group keys")

	b.open("/triage/t-1")
	b.clicks("Mute similar cases")
	b.reads("this would have hidden 1 alert")
	b.types("#mute-reason", "being fixed")
	b.clicks("Mute alerts")
	b.reads("m-1, created by")
	b.open("/triage/t-1")
	b.reads("Muted by m-1")
	b.clicks("m-1")
	b.clicks("Unmute")
	b.reads("Nothing is muted")
	b.open("/triage/t-1?do=close")
	b.selects("#close-reason", "false_positive")
	b.clicks("Close case")
	b.reads("Closed: false positive")
	b.reads("0 of 1")

	b.open("/triage/t-2")
	b.clicks("Assess or assign")
	b.types("#assess-text", "the key is ours")
	b.clicks("Save assessment")
	b.reads("Triaged")
	b.open("/triage/t-2?do=incident")
	b.clicks("Open incident")
	b.reads("led by oncall-1")
	b.open("/triage/t-3?do=incident")
	b.clicks("Add to incident")
	b.reads("oncall-1 added case t-3 to incident i-1")
	b.open("/triage")
	b.reads("0 open cases")
}
