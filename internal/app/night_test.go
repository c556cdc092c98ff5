package app

import (
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/testx/bubble"
	"andon/plan"
)

// misusedKey makes k-2 the subject of the case t-1 and its incident i-1, and returns its secret. No
// operator has looked at either, as after the firing of a trigger.
func (in *installation) misusedKey() string {
	in.t.Helper()
	secret := in.key(`{"org":"initech"}`)
	in.expect("a call before the alert", 200, secret, "sim-large")
	subject := incident.Subject{Models: []string{"sim-large"}, Orgs: []string{"initech"}, Keys: []string{"k-2"}}
	in.command(in.a.OperatorToken, "POST", "/signals", `{"type":"misuse","source":"monitor","title":"a key is misused","subject":{"models":["sim-large"],"orgs":["initech"],"keys":["k-2"]}}`, nil)
	_, err := in.a.control.Execute(bounded(in.t), core.System, func(s *state.State, now time.Time) ([]core.Draft, error) {
		spec := incident.OpenSpec{Title: "a key is misused", Severity: incident.Sev2, Subject: subject, Cases: []string{"t-1"}, Commander: "op-1"}
		return casework.Draft(s, &state.Operator{ID: core.System}, &incident.Opened{Incident: "i-1", OpenSpec: spec}, now)
	})
	if err != nil {
		in.t.Fatal(err)
	}
	return secret
}

func TestEveryWayFromAnAlertBlocksTheKeyOnAllModels(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const block = "Block API key k-2 of initech"
		in := install(t)
		in.misusedKey()
		in.command(in.a.OperatorToken, "POST", "/corrections", `{"kind":"rate","params":{"metric":"requests","limit":20,"window":"1m","per":"key"},"scope":{"keys":["k-2"]},"incident":"i-1","reason":"for now"}`, nil)
		v := in.visitor(in.a.control.LocalLink(firstOperator, false))
		for _, page := range []string{"/corrections/new?case=t-1", "/corrections/new?incident=i-1"} {
			v.opens(page).reads("c-1").presses("Fill in suggestion 1").reads("can still use other models")
			if got := v.opens(page).presses("Fill in suggestion 2").reads("--incident i-1").findApplyLabel(); got != block {
				t.Errorf("from %s, %q is suggested", page, got)
			}
		}
		for _, page := range []string{"/stop?model=sim-large&key=k-2&do=block", "/stop?model=sim-large&key=k-2&incident=i-1&rung=1"} {
			if got := v.opens(page).findApplyLabel(); !strings.Contains(got, "sim-large") {
				t.Errorf("%s asks for one model, and %q is chosen", page, got)
			}
		}
	})
}

func TestConsole_ConfirmsTheStepOfACaseInAnIncident(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		for range 3 { // The block of most traffic would need a further confirmation.
			in.expect("another caller's request", 200, in.d.CallerKey, "sim-large")
		}
		secret := in.misusedKey()
		v := in.colleague("desk-1", "responder").opens("/triage/t-1").reads("Recommended action").presses("Block this API key")
		if v.at.RequestURI() != "/triage/t-1?applied=c-1" {
			t.Errorf("the button leads to %s", v.at)
		}
		in.expect("a call of the key", 403, secret, "sim-large")
		v.opens("/triage/t-1").presses("Mark as contained").reads("Contained")
	})
}

func TestACorrectionOfItsIncidentAnswersACase(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.misusedKey()
		looked := func() bool {
			var k api.TriageCase
			in.command(in.a.OperatorToken, "GET", "/cases/t-1", "", &k)
			return !k.LookedAt.IsZero()
		}
		if looked() {
			t.Fatal("the case counts as answered before an operator has acted")
		}
		in.command(in.a.OperatorToken, "POST", "/corrections", `{"kind":"access","params":{"mode":"block"},"scope":{"keys":["k-2"]},"incident":"i-1","reason":"misuse"}`, nil)
		if !looked() {
			t.Error("the key is blocked, and the deadline of its case still runs")
		}
	})
}

func TestTheCommandLineLeadsFromACaseToTheBlock(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		secret := in.misusedKey()
		in.printed("limit", "--requests", "20/1m", "key=k-2", "--incident", "i-1", "--reason", "for now")
		const block = "andon block key=k-2 --incident i-1"
		in.says(in.printed("cases", "show", "t-1"), "c-1", block)
		in.says(in.printed("incidents", "show", "i-1"), "c-1", block)

		in.says(in.printed("block", "key=k-2", "--reason", "misuse"), "andon incidents update i-1 --correction c-2")
		in.expect("another model", 403, secret, "sim-small")
		in.printed("incidents", "update", "i-1", "--correction", "c-2")
		if got := in.printed("incidents", "show", "i-1"); strings.Contains(got, block) {
			t.Errorf("a second block is offered:\n%s", got)
		}
		if got := in.printed("block", "key=k-1", "--reason", "another matter"); strings.Contains(got, "i-1") {
			t.Errorf("the block of another key is offered to the incident:\n%s", got)
		}
		in.recorded("who=k-2", 2)
		in.says(in.printed("requests", "key=k-2", "org=initech", "model=sim-small"), "refused 403")
	})
}

func TestACaseIsNotAnsweredByTakingUnusedTools(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		secret := in.key(`{"org":"initech"}`)
		in.expect("a call without tools", 200, secret, "sim-large")
		in.command(in.a.OperatorToken, "POST", "/signals", `{"type":"misuse","source":"monitor","title":"odd answers","subject":{"models":["sim-large"],"orgs":["initech"]}}`, nil)
		v := in.visitor(in.a.control.LocalLink(firstOperator, false))
		const page = "/stop?case=t-1&threat=tool_misuse&model=sim-large&org=initech"
		if got := v.opens(page + "&rung=1").findApplyLabel(); !strings.Contains(got, "Disable feature code_execution") {
			t.Errorf("the first proposal is %q", got)
		}
		if got := v.opens(page).findApplyLabel(); strings.Contains(got, "Disable") {
			t.Errorf("%q is chosen, which reaches no call", got)
		}
	})
}

func TestTheConsoleStopsWithAPublicReasonAndShowsTheFallback(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.team(func(*plan.Plan) {}, map[string]string{})
		secret := in.key(`{"org":"globex"}`)
		v := in.visitor(in.a.control.LocalLink(firstOperator, false))
		v.opens("/stop?do=stop&model=sim-large&edit=1").presses("Stop sim-large", "reason", "wrong doses", "public_reason", "under maintenance")
		v.reads("under maintenance", "c-2", "globex").follows("c-2").reads("created with c-1")
		in.expect("a call of the dependent system", 200, secret, "sim-large")
		v.opens("/corrections/c-2").reads("First request sent to the fallback").misses("No request has been")
	})
}
