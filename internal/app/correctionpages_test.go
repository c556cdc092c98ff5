package app

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/recovery/evaluation/casefile"
	"andon/internal/lib/testx/bubble"
)

func (in *installation) readFirstCorrection() (c api.Correction) {
	in.t.Helper()
	in.command(in.a.OperatorToken, "GET", "/corrections/c-1", "", &c)
	return c
}

func TestCorrectionPage_Extend(t *testing.T) {
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.printed("block", "org=initech", "--for", "1h", "--reason", "scraping")
		want := in.readFirstCorrection().ExpiresAt.Add(2 * time.Hour)
		v := in.visitor(in.a.control.LocalLink(firstOperator, false)).opens("/corrections/c-1").follows("Extend")
		v.presses("Extend until", "by", "soon", "reason", "no fix yet").reads("not a valid duration").keeps("by", "soon").keeps("reason", "no fix yet")
		v.presses("Preview", "by", "3h", "remind", "30m")
		v.presses("Extend until", "by", "2h").reads("differ from your preview", want.UTC().Format("15:04 UTC"))
		v.reads("andon corrections extend c-1 --remind-in 30m --for ")
		again := *v
		v.presses("Extend until").reads("Extended by", "no fix yet")
		again.presses("Extend until").reads("Extended by") // It is not extended a second time.
		if c := in.readFirstCorrection(); !c.ExpiresAt.Equal(want) || c.ReviewBy.Sub(c.History[1].At).Round(time.Minute) != 30*time.Minute {
			t.Errorf("expiry %s, want %s; reminder %s", c.ExpiresAt, want, c.ReviewBy)
		}
		in.printed("block", "org=acme", "--reason", "scraping")
		v.opens("/corrections/c-2/extend").reads("only its reminder").presses("Set the reminder", "reason", "still needed").reads("Extended by", "Until lifted")
	})
}

func TestCorrectionPage_ExceptAndLift(t *testing.T) {
	bubble.Run(t, func(t *testing.T) {
		in := install(t, keepNames)
		in.key(`{"org":"initech"}`)
		in.printed("block", "org=initech", "user=ann", "user=bob", "--reason", "scraping")
		in.colleague("cem", "responder").opens("/corrections/c-1/except").reads("Only a commander")
		v := in.visitor(in.a.control.LocalLink(firstOperator, false)).opens("/corrections/c-1").follows("Add exception")
		v.presses("Preview", "org", "initech").reads("would exempt everyone").keeps("org", "initech")
		v.presses("Preview", "org", "", "key", "k-99").reads(`"k-99"`) // only a warning quotes it
		v.presses("Preview", "key", "k-1").presses("Exempt").reads("Enter a reason")
		v.presses("Exempt", "key", "k-1, k-2", "app", "desk", "reason", "internal").reads("differ from your preview")
		v.presses("Exempt").reads("Exceptions", "internal")
		v.follows("Add exception").presses("Preview", "user", "bob", "from_scope", "1").presses("Remove user bob", "reason", "a mistake")
		want := &correction.Scope{Keys: []string{"k-1", "k-2"}, Attributes: []string{"app=desk"}}
		if c := in.readFirstCorrection(); !reflect.DeepEqual(c.Except, want) || !reflect.DeepEqual(c.Scope.Users, []string{"ann"}) {
			t.Errorf("scope %v, except %v", &c.Scope, c.Except)
		}
		v.follows("Lift correction").presses("Lift c-1", "what_changed", "New limits").reads("Enter a reason").keeps("what_changed", "New limits")
		v.presses("Lift c-1", "reason", "over").reads("no longer restricts anyone")
		v.opens("/corrections/c-1/except").reads("has ended")
		v.runs(in)
	})
}

func TestApprovalPages_ShowAllValues(t *testing.T) {
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		requester, lead := in.visitor(in.a.control.LocalLink(firstOperator, false)), in.colleague("lead-1", "commander")
		in.plan()
		in.post("/incidents", `{"title":"Leak","severity":"SEV-3"}`)
		in.post("/corrections", `{"kind":"capability","scope":{"models":["sim-large"]},"incident":"i-1","reason":"leak","params":{"filter":
		{"direction":"output","detector":"patterns","patterns":["<b>NOTE","MANGO"],"regexps":["id-[0-9]{4}"],"action":"redact"}}}`)
		values := []string{"Checks Responses", "Patterns <b>NOTE MANGO", "id-[0-9]{4}", "On a match Redact", "Scope model sim-large"}

		lead.opens("/approvals").reads("No pending approval requests").follows("View c-1").reads(values...).presses("Confirm c-1")
		if lead.at.Path != "/incidents/i-1" {
			t.Errorf("confirming leads to %s", lead.at)
		}

		requester.opens("/corrections/c-1/except?org=acme").presses("Request approval", "reason", "internal").reads("Waiting for approval from lead-1")
		if requester.misses("Approve request").follows("Back to incident").at.Path != "/incidents/i-1" {
			t.Errorf("the requester returns to %s", requester.at)
		}
		requester.opens("/corrections/c-1/except?org=globex").presses("Request approval", "reason", "internal too")
		lead.opens("/approvals").follows("View a-1").reads(values...).reads("org acme").presses("Approve request").reads("Approved and applied")
		lead.follows("View request").reads("org globex").presses("Approve request").misses("Next to approve")

		requester.opens("/corrections/c-1/lift").reads(values...).presses("Request approval", "reason", "fixed", "what_changed", "A new prompt")
		lead.opens(requester.at.Path).reads(values...).reads("A new prompt")
		requester.presses("Withdraw request", "reason", "stages are safer").reads("Withdrawn", "Nothing was changed")

		in.post("/restorations", `{"corrections":["c-1"],"reason":"fixed",`+slowStages+`}`)
		lead.opens("/approvals/a-4").reads(values...).reads("in 2 stages", "acme", "Soak time 1h", "Error rate is below 5%", "Filter matches reach 5", "Impact preview")
		lead.opens("/approvals?state=all").reads("Pending", "Withdrawn", "Approved")
		lead.runs(in)
	})
}

func TestApprovalPages_EvalShowsBypassedCorrections(t *testing.T) {
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		tokens := in.team(nil, map[string]string{})
		in.stoppedForIncident(tokens["lead-1"])
		in.addCase()
		in.runCase(tokens["lead-2"], "moon", 202)
		file, err := casefile.Read("", []byte(casefile.Example))
		if err != nil {
			t.Fatal(err)
		}
		prompt := file.Requests[0].Prompt
		in.visitor(in.a.control.LocalLink("lead-1", false)).opens("/approvals/a-1").reads("Eval moon", "Action Stop", "Level Hard stop (L3)", "wrong facts", "Prompt 1 "+strings.Join(strings.Fields(prompt), " "), "Fails on")
		in.says(in.printed("approvals", "show", "a-1"), "Prompt 1: "+quoted(prompt), "Fails on", "Level: Hard stop (L3)")
	})
}
