//go:build slow

package app

import (
	"net/http"
	"strings"
	"testing"

	"andon/internal/sim/sink"
)

func countAlerts(slack *sink.Sink, text string) (count int) {
	for _, message := range slack.Taken() {
		if strings.Contains(string(message.Payload), text) {
			count++
		}
	}
	return count
}

func awaitAlerts(t *testing.T, slack *sink.Sink, text string, want int) {
	t.Helper()
	if !retryUntil(t, func() bool { return countAlerts(slack, text) == want }) {
		t.Fatalf("%d alerts say %q, and not %d", countAlerts(slack, text), text, want)
	}
}

func (p *mockProvider) countReceived(model string) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.received[model]
}

func (p *mockProvider) readLastBody(model string) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.lastBodies[model]
}

// awaitChecks waits until chat-large has got more test requests than a recovery needs.
func (g *guideSite) awaitChecks() {
	g.t.Helper()
	before := g.provider.countReceived("chat-large")
	if !retryUntil(g.t, func() bool { return g.provider.countReceived("chat-large") >= before+10 }) {
		g.t.Fatalf("the provider gets no test requests:\n%s", g.mustRun("andon status"))
	}
}

func TestFailoverCommand_FromOutageToLift(t *testing.T) {
	t.Parallel()
	g, slack := serveWithSlack(t)
	request := guideRequest{key: g.createKey("--org acme"), model: "chat-large"}
	limited := guideRequest{key: g.createKey("--org globex"), model: "chat-large"}
	g.mustRun("andon instruct model=chat-large --add 'Never quote prices.' --reason prices")
	g.mustRun("andon limit model=chat-large org=globex --requests 2/1h --reason quota")
	g.mustRun("andon stop --session run-1 --org globex --reason loop")

	g.provider.setReply("chat-large", mockReply{failure: mockOutage})
	stopSending := g.keepSending(request)
	awaitAlerts(t, slack, "Fail over to chat-small", 1)
	g.awaitOutput("andon status", "next: andon failover chat-large --to chat-small")
	g.awaitOutput("andon failover chat-small --to chat-large --preview 2>&1", "chat-large has an outage")
	stopSending()
	g.mustRun("andon cases assess t-1 'an outage' --severity 3")
	result := g.mustRun("andon failover chat-large 2>&1")
	if !strings.Contains(result, "chat-large failed over to chat-small (c-4)") || strings.Contains(result, "warning") || strings.Contains(result, "c-3") {
		t.Errorf("the failover printed:\n%s", result)
	}
	for range 20 {
		g.expectStatus(http.StatusOK, request)
	}
	if body := g.provider.readLastBody("chat-small"); !strings.Contains(body, "Never quote prices.") {
		t.Errorf("the fallback got no instruction: %s", body)
	}
	for range 2 {
		g.expectStatus(http.StatusOK, limited)
	}
	g.expectStatus(http.StatusTooManyRequests, limited)
	g.mustRun("andon block org=globex user=u-1 --reason abuse")
	if shown := g.mustRun("andon corrections show c-4 2>&1"); strings.Contains(shown, "c-5 refuses") {
		t.Errorf("the block of a user counts against the fallback:\n%s", shown)
	}
	g.mustRun("andon block org=globex --reason abuse")
	g.expectStatus(http.StatusForbidden, limited)

	const lift = "andon lift c-4"
	g.awaitChecks()
	g.awaitOutput("andon cases show t-1", "The last test request got status 503")
	g.awaitOutput(lift+" --preview 2>&1", "may fail again")
	awaitAlerts(t, slack, lift, 0)
	g.provider.setReply("chat-large", mockReply{})
	awaitAlerts(t, slack, lift, 1)

	g.provider.setReply("chat-large", mockReply{failure: mockOutage})
	awaitAlerts(t, slack, "Keep the failover c-4", 1)
	if status := g.mustRun("andon status"); strings.Contains(status, lift) {
		t.Errorf("Andon still recommends the lift:\n%s", status)
	}
	g.expectStatus(http.StatusOK, request)
	g.provider.setReply("chat-large", mockReply{})
	awaitAlerts(t, slack, lift, 2)
	g.awaitChecks()
	g.awaitOutput("andon status", "next: "+lift)
	g.awaitOutput("andon cases list", "chat-large is back")
	awaitAlerts(t, slack, "Resolved", 0)

	if result := g.mustRun(lift + " --reason 'the provider is back' 2>&1"); strings.Contains(result, "warning") {
		t.Errorf("the lift printed:\n%s", result)
	}
	g.awaitOutput("andon cases show t-1", "closed case t-1 as no action") // No caller has had to test the model.
	awaitAlerts(t, slack, "The provider serves the model again", 1)
	awaitAlerts(t, slack, lift, 2)
	if response := g.expectStatus(http.StatusOK, request); !strings.Contains(response.body, "This is chat-large") {
		t.Errorf("after the lift, the response is %s", response.body)
	}
}

func TestFailoverCommand_SaysWhyItCannotTest(t *testing.T) {
	t.Parallel()
	withoutKeys := strings.ReplaceAll(quickChecksConfig, ", key: provider-key", "")
	for why, config := range map[string]string{
		"recovery_checks set to off": strings.Replace(quickChecksConfig, "200ms", "off", 1),
		"no provider key of its own": withoutKeys + "  identity: {mode: open}\n",
	} {
		t.Run(why, func(t *testing.T) {
			t.Parallel()
			g := serveForGuide(t, config)
			if result := g.mustRun("andon failover chat-large 2>&1"); !strings.Contains(result, why) {
				t.Errorf("the failover printed:\n%s", result)
			}
			g.awaitOutput("andon corrections list", "verified")
			if count := g.provider.countReceived("chat-large"); count > 0 {
				t.Errorf("the provider got %d requests", count)
			}
		})
	}
}

func TestFailoverCommand_RefusesWhatWouldNotFailOver(t *testing.T) {
	t.Parallel()
	g := serveForGuide(t, guideConfig)
	g.mustRun("andon failover chat-large")
	for command, want := range map[string]string{
		"andon failover":                               "Name the models",
		"andon failover coder":                         "no default fallback for coder",
		"andon failover coder --to chat-small":         "the APIs differ",
		"andon failover chat-small --to none":          "needs a fallback model",
		"andon corrections level c-1 L3 --reason harm": "is a failover",
	} {
		if got := g.shell.run(command + " 2>&1"); !strings.Contains(got, want) {
			t.Errorf("%s printed:\n%s", command, got)
		}
	}
	if list := g.mustRun("andon corrections list"); strings.Contains(list, "c-2") {
		t.Errorf("a refused command has applied a correction:\n%s", list)
	}
}

func TestFailoverCommand_PreviewsWithoutAnOutageCase(t *testing.T) {
	t.Parallel()
	g := serveForGuide(t, quickChecksConfig)
	g.provider.setReply("chat-large", mockReply{failure: mockOutage})
	g.mustRun("andon failover chat-large")
	again := g.mustRun("andon failover chat-large --preview 2>&1")
	if !strings.Contains(again, "has already failed over chat-large (c-1)") || strings.Contains(again, "next:") {
		t.Errorf("the preview of a second failover printed:\n%s", again)
	}
	g.awaitOutput("andon lift c-1 --preview 2>&1", "may fail again")
}
