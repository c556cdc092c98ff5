//go:build slow

package app

import (
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"andon/internal/app/config"
)

func TestCase_FromTheAlertToTheCommandAndTheStopInTwoTaps(t *testing.T) {
	const command = "terraform destroy -target=" + destroyedStack + " # <b>now</b>"
	s := installCaseSite(t, func(c *config.Config) { c.Gateway.Record.Transcripts.Key = makeTranscriptKey("a") })
	s.colleague("lead-1", "commander")
	s.provider.setReply("chat", replyWithCall("bash", jsonObject{"command": command}))
	path, body := guideRequest{model: "chat", tools: []string{"bash"}}.encode()
	body["user"] = "dev-8"
	sendStep := func() int {
		status, _, _ := s.do(http.MethodPost, s.a.GatewayURL()+path, s.acmeKey, encodeObject(body), "Andon-Session", "run-17")
		return status
	}
	sendStep()
	readAlerts := func() string {
		s.alerts.gets(s.installation, "t-1")
		s.alerts.mu.Lock()
		defer s.alerts.mu.Unlock()
		return s.alerts.text
	}
	link := regexp.MustCompile(`/triage/[^"]+`).FindString(readAlerts())
	if link == "" {
		t.Fatalf("the alert has no link to its case: %s", readAlerts())
	}

	desk := person(t, s.a.ControlURL(), s.a.control.LocalLink(firstOperator, false))
	desk.open(link + "?show=excerpt")
	desk.reads("Show the commands") // A link reads nothing.
	desk.clicks("Show the commands")
	desk.reads(command)
	desk.clicks("Show the user's name")
	desk.reads("dev-8")
	desk.reads(command)
	desk.look("case-commands")

	phone := person(t, s.a.ControlURL(), s.a.control.LocalLink("lead-1", false), onPhone)
	phone.do(chromedp.EmulateViewport(390, 844, chromedp.EmulateMobile, chromedp.EmulateTouch))
	expectInSight := func(selector string) {
		t.Helper()
		const inSight = `(e) => { const r = e.getBoundingClientRect(); return e.contains(document.elementFromPoint(r.x + r.width / 2, r.bottom - 2)) }`
		if !evaluate[bool](phone, "("+inSight+`)(document.querySelector("`+selector+`"))`) {
			t.Errorf("the operator has to scroll to see %s", selector)
		}
	}
	phone.open(link)
	phone.reads("Show the commands")
	expectInSight("button[value=excerpt]")
	phone.clicks("Show the commands")
	phone.reads(command)
	expectInSight("#excerpt .quote")
	expectInSight("#apply")
	phone.clicks("Stop this agent")
	phone.reads("View agent")
	s.eventually("the agent is stopped", func() bool { return sendStep() == http.StatusServiceUnavailable })
	phone.open(link)
	phone.clicks("Show the user's name")
	phone.reads("you need the role auditor or administrator")
	phone.reads("Show the commands")
	if strings.Contains(readAlerts(), destroyedStack) {
		t.Errorf("an alert has the command: %s", readAlerts())
	}
}

func TestCase_OfAnOutageShowsItsChartAndCustomers(t *testing.T) {
	s := installCaseSite(t)
	s.colleague("lead-1", "commander")
	s.play(30, mockReply{failure: mockOutage})
	s.alerts.gets(s.installation, "t-1")
	b := person(t, s.a.ControlURL(), s.a.control.LocalLink("lead-1", false))
	b.open("/triage/t-1")
	b.reloadsUntil("30 of 30 requests failed")
	if !evaluate[bool](b, `!!document.querySelector("#impact .chart path[d^=M]") && document.querySelector("#impact tbody").innerText.includes("acme")`) {
		t.Errorf("the page lacks the bars or the customer: %s", b.says())
	}
	b.look("case-outage")
}
