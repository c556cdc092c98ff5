//go:build slow

package app

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"

	"andon/internal/sim/sink"
)

const onCallPassword = "correct horse battery staple"

var caseLink = regexp.MustCompile(`http://[\w.:]+/triage/t-\d+`)

// serveWithSlack starts an installation without a plan, and connects a simulated Slack webhook with one command.
func serveWithSlack(t *testing.T) (*guideSite, *sink.Sink) {
	t.Helper()
	slack, err := sink.New(sink.NewSecret(), time.Now)
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(slack)
	t.Cleanup(server.Close)
	g := serveForGuide(t, strings.Replace(quickChecksConfig, "control:\n", "control:\n  private_networks: [127.0.0.0/8]\n", 1))
	g.mustRun("andon alerts create ops --kind slack --url " + server.URL + sink.SlackPath + "/T0/B0/secret")
	return g, slack
}

// awaitOneAlert waits for a message after the destination's test, and returns its link to a case.
func awaitOneAlert(t *testing.T, slack *sink.Sink, texts ...string) string {
	t.Helper()
	began := time.Now()
	for len(slack.Taken()) < 2 {
		if time.Since(began) > time.Minute {
			t.Fatal("no alert arrived within a minute")
		}
		time.Sleep(50 * time.Millisecond)
	}
	messages := slack.Taken()[1:]
	payload := string(messages[0].Payload)
	if len(messages) > 1 {
		t.Fatalf("one problem sent %d messages, starting with:\n%s\n%s", len(messages), payload, messages[1].Payload)
	}
	for _, text := range append(texts, "/triage/t-1") {
		if !strings.Contains(payload, text) {
			t.Fatalf("the alert does not say %q: %s", text, payload)
		}
	}
	return caseLink.FindString(payload)
}

// tapInChat taps a link on a page of another site, as in a chat's web client.
func (b *browser) tapInChat(link string) {
	b.t.Helper()
	chat := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `<!doctype html><meta name="viewport" content="width=device-width"><a href="%s">Open the alert</a>`, link)
	}))
	b.t.Cleanup(func() {
		chat.CloseClientConnections()
		chat.Close()
	})
	b.open(strings.Replace(chat.URL, "127.0.0.1", "localhost", 1))
	b.clicks("Open the alert")
}

// logInFromAlert follows a link on a phone that is not logged in.
func (g *guideSite) logInFromAlert(link string) *browser {
	g.t.Helper()
	desk := g.openConsole()
	status := evaluate[int](desk.browser, `fetch("/api/v1/password", {
		method: "PUT", headers: {"Content-Type": "application/json"}, body: JSON.stringify({password: `+quoted(onCallPassword)+`}),
	}).then((response) => response.status)`)
	if status >= http.StatusMultipleChoices {
		g.t.Fatalf("setting the password returned status %d", status)
	}

	phone := person(g.t, g.controlURL, "about:blank", onPhone)
	phone.tapInChat(link)
	tries[bool](phone, "the console does not ask for a login", `document.referrer.includes("/login") && document.readyState === "complete" ? [true] : []`)
	phone.types("#name", evaluate[string](desk.browser, `document.querySelector("#account b").textContent`))
	phone.types("#password", onCallPassword)
	phone.clicks("Log in")
	return phone
}

// expectActionInFirstScreen checks that the headline, the impact and the button can be seen without scrolling.
func (b *browser) expectActionInFirstScreen(texts ...string) {
	b.t.Helper()
	for _, text := range texts {
		b.reads(text)
	}
	hidden := evaluate[[]string](b, `["h1", "#affected", "#apply"].filter((selector) => {
		const e = document.querySelector(selector), r = e.getBoundingClientRect();
		return scrollY > 0 || !e.contains(document.elementFromPoint(r.x + r.width / 2, r.bottom - 2));
	})`)
	if len(hidden) > 0 {
		b.t.Errorf("the first screen lacks %v: %s", hidden, b.says())
	}
}

func TestAlertLink_FailsOverOnAPhone(t *testing.T) {
	t.Parallel()
	g, slack := serveWithSlack(t)
	request := guideRequest{key: g.createKey("--org acme --app shop"), model: "chat-large"}
	g.expectStatus(http.StatusOK, request)
	g.provider.setReply("chat-large", mockReply{failure: mockOutage})
	g.keepSending(request)

	phone := g.logInFromAlert(awaitOneAlert(t, slack, "chat-large"))
	phone.expectActionInFirstScreen("chat-large is failing", "Fail over chat-large to chat-small")
	phone.tapInChat(g.controlURL + "/triage/t-1") // now without a login
	phone.expectActionInFirstScreen("Fail over chat-large to chat-small")
	if list := g.mustRun("andon corrections list"); strings.Contains(list, "c-1") {
		t.Fatalf("opening the links has applied a correction:\n%s", list)
	}
	awaitOneAlert(t, slack)

	phone.clicks("Fail over to chat-small")
	phone.reads("is active on 1 of 1 gateways")
	g.expectServedBy("chat-small", request)
}

func TestAlertLink_StopsOneAgentOnAPhone(t *testing.T) {
	t.Parallel()
	g, slack := serveWithSlack(t)
	destructive := guideRequest{key: g.createKey("--org acme"), model: "coder", anthropic: true, tools: []string{"run_sql"}, prompt: "Clean up."}
	other := destructive
	other.prompt = "Count the users."
	g.provider.setReply("coder", replyWithCall("run_sql", jsonObject{"sql": "DROP TABLE users"}))
	for range 3 {
		g.expectStatus(http.StatusOK, destructive)
	}
	g.provider.setReply("coder", mockReply{})

	phone := g.logInFromAlert(awaitOneAlert(t, slack, "called DROP TABLE"))
	phone.expectActionInFirstScreen("called DROP TABLE", "acme's other traffic continues.")
	g.expectStatus(http.StatusOK, destructive)
	awaitOneAlert(t, slack)
	form := evaluate[string](phone, `new URLSearchParams(new FormData(document.querySelector("#apply").form)).toString()`)

	phone.clicks("Stop this agent")
	phone.reads("is active on 1 of 1 gateways")
	phone.shot(t.Name() + "-stopped")
	g.expectStatus(http.StatusServiceUnavailable, destructive)
	g.expectStatus(http.StatusOK, other)
	if page := phone.says(); strings.Contains(page, "Revoke") {
		t.Errorf("the page offers to cut off all of acme: %s", page)
	}

	// The same form from another tab changes nothing, whether the stop is active or has been lifted.
	form += "&_form=" + rand.Text()
	resubmit := `fetch("/triage/t-1/confirm", {method: "POST", body: new URLSearchParams(` + quoted(form) + `)}).then((response) => response.text())`
	if page := evaluate[string](phone, resubmit); !strings.Contains(page, "already been taken") {
		t.Errorf("a second tap leads to: %s", page)
	}
	g.mustRun("andon lift c-1 --reason checked")
	evaluate[string](phone, resubmit)
	if list := g.mustRun("andon corrections list"); strings.Contains(list, "c-2") {
		t.Errorf("an old form has stopped the agent again:\n%s", list)
	}
}
