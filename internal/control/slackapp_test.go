package control

import (
	"context"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/platform/operators"
	"andon/internal/control/state"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/testx"
	"andon/internal/lib/testx/bubble"
	"andon/internal/sim/sink"
)

// slackWorld is a world with a Slack app, whose first operator has linked sink.SlackUser.
type slackWorld struct {
	*world
	app        *received
	enterprise string // where clicks happen; "": in no Enterprise organization
}

func newSlackWorld(t *testing.T) *slackWorld {
	w := logWorld(t)
	s := &slackWorld{world: w, app: w.addDestination(api.AlertSlackApp, false)}
	s.link(w.token, sink.SlackUser)
	return s
}

func (w *slackWorld) link(token, user string) {
	w.t.Helper()
	w.ok(200, "PUT", "/slack-link", `{"user":"`+user+`"}`, nil, "Authorization", "Bearer "+token)
}

// awaitText returns the first message in the channel that shows a text.
func (w *slackWorld) awaitText(text string) (found sink.SlackMessage) {
	w.t.Helper()
	testx.WaitFor(w.t, "Slack shows "+text, func() bool {
		found = slicesx.Find(w.app.Slack.Messages(), func(m sink.SlackMessage) bool { return strings.Contains(string(m.Blocks), text) })
		return found.Text != ""
	})
	return found
}

func (w *slackWorld) awaitButton(label string) (id string) {
	w.t.Helper()
	return w.awaitText(label).FindButton(label)
}

func (w *slackWorld) click(workspace, user, button string) {
	w.t.Helper()
	testx.WaitFor(w.t, "the app is connected", func() bool { return w.endpoint(w.app.Name).AppTrouble == "" && w.app.Slack.CountConnections() == 1 })
	ctx, cancel := context.WithTimeout(w.t.Context(), 30*time.Second)
	defer cancel()
	must(w.t, w.app.Slack.ClickInEnterprise(ctx, w.enterprise, workspace, user, button))
}

// expectRefusal clicks, and checks that the policy stays the same and that the user is told why.
func (w *slackWorld) expectRefusal(workspace, user, button, why string) {
	w.t.Helper()
	listAnswers := func() []sink.SlackMessage {
		return slicesx.Filter(w.app.Slack.Messages(), func(m sink.SlackMessage) bool { return m.User == user })
	}
	before := len(listAnswers())
	revision := w.revision()
	w.click(workspace, user, button)
	testx.WaitFor(w.t, user+" gets an answer", func() bool { return len(listAnswers()) > before })
	if answer := listAnswers()[before].Text; !strings.Contains(answer, why) || w.revision() != revision {
		w.t.Errorf("the click of %s moved the policy from %d to %d, and got: %s", user, revision, w.revision(), answer)
	}
}

func TestSlackApp_OneClickStopsAnAgentOnce(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newSlackWorld(t)
		w.receiveSignals(1, dropSignal("run-17"))
		button := w.awaitButton("Stop this agent")
		w.click(sink.SlackWorkspace, sink.SlackUser, button)
		message := w.awaitText("applied stop c-1. Verdict: ")
		made := w.get("c-1")
		if jsonText(made.Scope.Sessions) != `["run-17"]` || made.CreatedBy != "op-1" || !strings.Contains(made.Reason, "from Slack") {
			t.Errorf("the click applied %s", jsonText(made))
		}
		if strings.Contains(message.Text, "verified") || strings.Contains(message.Text, "run-17") {
			t.Errorf("without a gateway and without details, the message says: %s", message.Text)
		}
		w.expectRefusal(sink.SlackWorkspace, sink.SlackUser, button, "out of date")
		w.ok(200, "POST", "/corrections/c-1/lift", `{"reason":"checked"}`, nil)
		w.expectRefusal(sink.SlackWorkspace, sink.SlackUser, button, "out of date")
		w.create(`{"kind":"stop","params":{"level":"L3"},"scope":{"sessions":["run-17"],"orgs":["acme"]},"reason":"not from Slack"}`)
		w.awaitText("applied stop c-2")
		w.ok(200, "POST", "/cases/t-1/close", `{"reason":"benign"}`, nil)
		if final := w.awaitText("Resolved: "); final.Timestamp != message.Timestamp || strings.Contains(string(final.Blocks), `"button"`) {
			t.Errorf("the closed case has the message %s", final.Blocks)
		}
	})
}

func TestSlackApp_OneClickFailsOver(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newSlackWorld(t)
		w.reportFailures("gw-1", 1, "sim-large", 24, unavailable)
		w.click(sink.SlackWorkspace, sink.SlackUser, w.awaitButton("Fail over to sim-small"))
		w.awaitText("failed over to sim-small (c-1). Verdict: ")
		if made := w.get("c-1"); !made.IsFailover() || made.Fallback != "sim-small" {
			t.Errorf("the click applied %s", jsonText(made))
		}
	})
}

func TestSlackApp_RefusesWhoMayNotAct(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newSlackWorld(t)
		_, auditor := w.outsider("auditor", "auditor")
		w.link(auditor, "U0AUDITOR")
		_, removed := w.outsider("removed", "responder")
		w.link(removed, "U0REMOVED")
		w.bad(422, "invalid_field", "PUT", "/slack-link", `{"user":"U0REMOVED"}`)
		w.ok(200, "DELETE", "/operators/removed", "", nil)
		w.receiveSignals(1, dropSignal("run-17"))
		button := w.awaitButton("Stop this agent")

		w.expectRefusal(sink.SlackWorkspace, "U0STRANGER", button, "not linked")
		w.expectRefusal(sink.SlackWorkspace, "U0REMOVED", button, "not linked")
		w.expectRefusal(sink.SlackWorkspace, "U0AUDITOR", button, "requires the role")
		w.expectRefusal("T0GLOBEX", sink.SlackUser, button, "not linked")
		w.expectRefusal(sink.SlackWorkspace, sink.SlackUser, "", "out of date")
		w.ok(200, "DELETE", "/slack-link", "", nil)
		w.expectRefusal(sink.SlackWorkspace, sink.SlackUser, button, "not linked")

		w.link(w.token, sink.SlackUser)
		must(t, w.c.reconcile.ReserveIDs("a backup was restored"))
		w.expectRefusal(sink.SlackWorkspace, sink.SlackUser, button, "not linked")
	})
}

func TestSlackApp_ALinkCoversTheEnterprise(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newSlackWorld(t)
		w.receiveSignals(1, dropSignal("run-17"))
		button := w.awaitButton("Stop this agent")
		w.enterprise = "E0GLOBEX"
		w.expectRefusal("T0GLOBEX", sink.SlackUser, button, "not linked")
		w.enterprise = sink.SlackEnterprise
		w.expectRefusal("T0SALES", "U0STRANGER", button, "not linked")
		w.click("T0SALES", sink.SlackUser, button)
		w.awaitText("c-1")
		if made := w.get("c-1"); made.CreatedBy != "op-1" {
			t.Errorf("the click applied %s", jsonText(made))
		}
	})
}

func TestSlackApp_AClickCannotLift(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newSlackWorld(t)
		w.create(stopLarge)
		ctx := operators.WithSlackClick(t.Context(), sink.SlackWorkspace, sink.SlackUser)
		response := httptest.NewRecorder()
		w.c.Handler().ServeHTTP(response, httptest.NewRequestWithContext(ctx, "POST", apiRoot+"/corrections/c-1/lift", strings.NewReader(`{"reason":"x"}`)))
		if response.Code != 403 {
			t.Errorf("a lift got status %d: %s", response.Code, response.Body)
		}
	})
}

func TestSlackApp_ALinkEndsWithoutSingleSignOn(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := logWorld(t)
		signOnAfter := func(pause time.Duration, digit string) bool {
			w.clock.advance(pause)
			w.writeEntry(entry.TypeSession, entry.SessionBody{ID: "s-" + digit, Operator: "op-1", Method: entry.MethodIssuer,
				Token: strings.Repeat(digit, 64), ExpiresAt: w.clock.Now().Add(time.Hour)})
			return core.Read(w.c.Core, func(s *state.State) bool {
				_, isLinked := s.FindSlackLink(sink.SlackUser, w.clock.Now())
				return isLinked
			})
		}
		w.writeEntry(entry.TypeSlackLinked, entry.SlackLinkBody{Operator: "op-1", User: sink.SlackUser, ExpiresAt: w.clock.Now().Add(state.SlackLinkLife)})
		const day = 24 * time.Hour
		if !signOnAfter(29*day, "1") || !signOnAfter(29*day, "2") {
			t.Error("a login has not renewed the link")
		}
		if signOnAfter(30*day, "3") {
			t.Error("a login has brought back an expired link")
		}
	})
}

func TestSlackApp_AMarkedCaseIsOnlyALink(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newSlackWorld(t)
		w.receiveSignals(1, dropSignal("run-17"))
		button := w.awaitButton("Stop this agent")
		w.open(`{"title":"Data was lost","severity":"SEV-1","cases":["t-1"],"marking":{"tlp":"AMBER"}}`)
		w.expectRefusal(sink.SlackWorkspace, sink.SlackUser, button, "out of date")
		testx.WaitFor(t, "the case and the incident are only links", func() bool {
			return slicesx.Count(w.app.Slack.Messages(), func(m sink.SlackMessage) bool { return strings.Contains(m.Text, "confidential") }) >= 2
		})
		if shown := jsonText(w.app.Slack.Messages()); strings.Contains(shown, "DROP") || strings.Contains(shown, "SEV-") {
			t.Errorf("Slack shows %s", shown)
		}
	})
}

func TestSlackApp_ALostConnectionIsAProblemUntilItReturns(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newSlackWorld(t)
		testx.WaitFor(t, "the app is connected", func() bool { return len(w.waiting("alerts")) == 0 })
		w.app.Slack.SetDown(true)
		testx.WaitFor(t, "the overview has the problem", func() bool { return len(w.waiting("alerts")) == 1 })
		w.app.Slack.SetDown(false)
		testx.WaitFor(t, "the app is connected again", func() bool { return len(w.waiting("alerts")) == 0 })
	})
}
