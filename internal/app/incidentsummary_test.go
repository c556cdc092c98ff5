package app

import (
	"fmt"
	"strings"
	"testing"

	"andon/internal/lib/testx/bubble"
)

const incidentWithHarm = `{"title":"Leaked notes","severity":"SEV-2","subject":{"models":["sim-large"]}}`

func TestIncidentSummary_StepsTakeOneClick(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		key := in.key(`{"org":"initech"}`)
		v := in.visitor(in.a.control.LocalLink(firstOperator, false))
		in.command(in.a.OperatorToken, "POST", "/incidents", incidentWithHarm, nil)
		in.command(in.a.OperatorToken, "POST", "/corrections", `{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["initech"]},"incident":"i-1","reason":"leak"}`, nil)
		in.expect("a blocked request", 403, key, "sim-large")
		v.opens("/incidents/i-1?applied=c-9").misses("View affected requests")
		v.opens("/incidents/i-1?applied=c-1").reads("View affected requests", "applied c-1: Organization initech blocked", "Not contained yet")
		v.presses("Mark as contained").reads("Done: Mark as contained", "Test the fix").misses("Not contained yet")
		v.follows("Add a task").presses("Add task", "text", "call the provider")
		v.follows("Back to summary").presses("Complete task").reads("Next steps").misses("Finish task")
		in.command(in.a.OperatorToken, "POST", "/corrections/c-1/lift", `{"reason":"fixed"}`, nil)
		v.opens("/incidents/i-1").presses("Resolve").reads("Done: Restore access", "Done: Resolve the incident").follows("Open postmortem")
		in.colleague("bea", "auditor").opens("/incidents/i-1/details").reads("Only a responder or a commander").misses("Save details")
	})
}

func TestIncidentSummary_TimelinePagesLongNotes(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		v := in.visitor(in.a.control.LocalLink(firstOperator, false))
		in.command(in.a.OperatorToken, "POST", "/incidents", incidentWithHarm, nil)
		for i := range 3 {
			in.command(in.a.OperatorToken, "POST", "/incidents/i-1/notes", fmt.Sprintf(`{"text":"note-%d %s"}`, i, strings.Repeat("x", 20000)), nil)
		}
		v.opens("/incidents/i-1").reads("note-2").misses("note-1")
		v.follows("Older events").reads("note-1").misses("note-2")
		v.follows("Older events").reads("note-0", "opened incident").misses("Older events")
	})
}

func TestIncidentDetails_RejectedFormsKeepTheirValues(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		v := in.visitor(in.a.control.LocalLink(firstOperator, false))
		v.opens("/incidents").presses("Open incident", "title", "Leaked notes")
		if v.at.Path != "/incidents/i-1/investigation" {
			t.Error("a new incident opens on ", v.at.Path)
		}
		v.presses("Save status", "to", "resolved", "reason", "too early").reads("not contained yet").keeps("reason", "too early")
		v.follows("Investigation").presses("Add cause", "text", "a new version")
		v.presses("Save cause", "confidence", "high", "reason", "the logs").reads("from 0 to 100").keeps("confidence", "high").keeps("reason", "the logs")
	})
}

func TestIncidentSummary_SaysWhenNoRequestHasMatched(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		key := in.key(`{"org":"initech"}`)
		in.command(in.a.OperatorToken, "POST", "/incidents", incidentWithHarm, nil)
		in.command(in.a.OperatorToken, "POST", "/corrections", `{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["initech"]},"incident":"i-1","reason":"leak"}`, nil)
		in.eventually("the CLI qualifies the verdict", func() bool {
			return strings.Contains(in.printed("incidents", "show", "i-1"), "verified (no matching request yet)")
		})
		v := in.visitor(in.a.control.LocalLink(firstOperator, false))
		v.opens("/incidents/i-1").reads("Enforced, no matching request yet").misses("Verified")

		in.expect("a blocked request", 403, key, "sim-large")
		in.eventually("the request is counted", func() bool {
			return !strings.Contains(in.printed("incidents", "show", "i-1"), "no matching request yet")
		})
		v.opens("/incidents/i-1").reads("Verified").misses("no matching request yet")
	})
}
