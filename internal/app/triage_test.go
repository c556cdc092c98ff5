//go:build slow

package app

import (
	"fmt"
	"testing"
	"time"
)

// TestTheTriageQueueInTheBrowser works through a queue: it mutes a noisy source, closes its case, and
// makes one incident of two others.
func TestTheTriageQueueInTheBrowser(t *testing.T) {
	in := install(t)
	in.team(nil, map[string]string{"oncall-1": "responder"})
	for _, signal := range []string{
		fmt.Sprintf(`{"type":"drift","source":"monitor","title":"Answers get longer","severity":"SEV-4","count":1940,"observed_at":%q}`, time.Now().AddDate(0, 0, -8).Format(time.RFC3339)),
		`{"type":"misuse","source":"scanner","title":"A key is in a public repository","severity":"SEV-2","group":"keys"}`,
		`{"type":"misuse","source":"provider","title":"The provider warns about a key","severity":"SEV-3"}`,
	} {
		in.command(in.a.OperatorToken, "POST", "/signals", signal, nil)
	}
	b := person(t, in.a.ControlURL(), in.a.control.LocalLink("oncall-1", false), withoutJS)
	b.open("/triage")
	b.reads("3 open cases")
	b.reads("1,940")
	b.reads("group keys")

	b.open("/triage/t-1")
	b.clicks("Mute cases like it")
	b.reads("this would have hidden 1 message")
	b.types("#mute-reason", "being fixed")
	b.clicks("Mute it")
	b.reads("muted by m-1")
	b.clicks("End now")
	b.reads("Nothing is muted")
	b.open("/triage/t-1?do=close")
	b.clicks("Close the case")
	b.reads("closed as false positive")
	b.reads("0 of 1")

	b.open("/triage/t-2")
	b.types("#assess-text", "the key is ours")
	b.clicks("Save")
	b.reads("is triaged")
	b.open("/triage/t-2?do=incident")
	b.clicks("Open it")
	b.reads("You lead")
	b.open("/triage/t-3?do=incident")
	b.clicks("Add the case")
	b.reads("added case t-3 to incident i-1")
	b.open("/triage")
	b.reads("0 open cases")
}
