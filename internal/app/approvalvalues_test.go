package app

import (
	"strings"
	"testing"

	"andon/internal/lib/testx/bubble"
)

func TestApprovalPages_RevertShowsRestoredValues(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		requester, lead := in.visitor(in.a.control.LocalLink(firstOperator, false)), in.colleague("lead-1", "commander")
		in.post("/corrections", `{"kind":"capability","scope":{"models":["sim-large"]},"reason":"leak","params":{"filter":
		{"direction":"output","detector":"patterns","patterns":["MANGO"],"action":"redact"}}}`)
		in.post("/corrections", `{"kind":"access","scope":{"orgs":["initech"]},"reason":"abuse","params":{"mode":"block"}}`)
		in.post("/corrections/c-1/except", `{"except":{"orgs":["acme"]},"reason":"internal"}`)
		in.plan()
		restored := []string{"Values of c-1 after this change", "Patterns MANGO", "Scope org initech"}
		requester.opens("/corrections/c-1").reads("Exceptions org acme")
		requester.opens("/restore?before=c-2").reads(restored...).misses("Exceptions org acme").presses("Request approval", "reason", "a mistake")
		lead.opens(requester.at.Path).reads(restored...).misses("Exceptions org acme")
		for _, command := range []string{"approvals show a-1", "corrections revert --before c-2 --preview"} {
			if out := in.printed(strings.Fields(command)...); !strings.Contains(out, `Patterns: "MANGO"`) || strings.Contains(out, "Exceptions:") {
				t.Errorf("andon %s prints:\n%s", command, out)
			}
		}
		in.says(in.printed("corrections", "confirm", "c-1", "--preview"), `Patterns: "MANGO"`, "Exceptions: org acme")
	})
}

func TestApprovalPages_ResumeShowsRequestedStages(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		tokens := in.team(nil, map[string]string{})
		in.post("/corrections?hold_down=override", stopOfLarge)
		in.restoresWithApproval(tokens["lead-1"], `{"corrections":["c-1"],"reason":"fixed",`+slowStages+`}`)
		in.post("/restorations/rs-1/tighten", because)
		id := in.post("/restorations/rs-1/resume", `{"reason":"again","steps":[{"share":0.5,"by":"org","soak":"2h","pass":"error_rate < 0.02"},{"share":1}]}`).Approval.ID
		in.visitor(in.a.control.LocalLink("lead-1", false)).opens("/approvals/"+id).
			reads("Soak time 2h", "Error rate is below 2%", "Selected by Organization").misses("error_rate")
		in.says(in.printed("approvals", "show", id), "errors stay below 2%", "Selected by: org", "Level: Hard stop (L3)")
	})
}

func TestCorrectionPage_NamesTheStopOfADependentSystem(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.withHeldDependant()
		in.post("/corrections", stopOfLarge)
		main := in.readFirstCorrection()
		if main.With != "" {
			main.ID = main.With
		}
		v := in.visitor(in.a.control.LocalLink("lead-1", false))
		v.opens("/corrections/" + main.ID).reads("Also: Model sim-large stopped for organization globex")
		v.opens("/corrections/" + main.ID + "/ratify").reads("Andon stopped them separately")
	})
}
