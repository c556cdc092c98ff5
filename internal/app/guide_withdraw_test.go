//go:build slow

package app

import (
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"andon/internal/sim"
	manualtext "andon/test/manual"
)

const (
	withdrawalPage = "docs/handbook/withdraw-a-dangerous-model.md"
	failedFix      = sim.HostedModel + "-2026-03-08"
	passedFix      = sim.HostedModel + "-2026-03-15"
)

// hostedSite is the practice setup of the guide to a dangerous model, in which acme keeps sending requests.
type hostedSite struct {
	*guideSite
	request guideRequest
}

var yamlBlock = regexp.MustCompile("(?s)```yaml\n(.*?)```")

func serveHostedModel(t *testing.T) *hostedSite {
	t.Helper()
	simulator, err := sim.New(sim.Config{})
	if err != nil {
		t.Fatal(err)
	}
	provider := httptest.NewServer(simulator.Handler())
	t.Cleanup(provider.Close)
	config, err := manualtext.ReadBlock(filepath.Join(root, "docs/reference/simulator.md"), "hosted", "http://127.0.0.1:8082", provider.URL)
	if err != nil {
		t.Fatal(err)
	}
	s := &hostedSite{guideSite: startForGuide(t, "andon dev", config)}
	s.writeFile("uplift.yaml", yamlBlock.FindStringSubmatch(manual(t)[withdrawalPage])[1])
	s.request = guideRequest{key: s.createKey("--org acme"), model: sim.HostedModel}
	s.keepSending(s.request)
	s.awaitOutput("andon models", sim.HostedSnapshot)
	return s
}

func (s *hostedSite) expectStopped() {
	s.t.Helper()
	s.expectStatus(http.StatusServiceUnavailable, s.request)
}

// expectOnlyTheFix checks that callers get the snapshot that passed, and no faulty one by its name.
func (s *hostedSite) expectOnlyTheFix() {
	s.t.Helper()
	if response := s.expectStatus(http.StatusOK, s.request); !strings.Contains(response.body, `"model":"`+passedFix+`"`) {
		s.t.Errorf("the fix has not answered: %s", response.body)
	}
	for _, snapshot := range []string{sim.HostedSnapshot, failedFix} {
		s.expectStatus(http.StatusServiceUnavailable, guideRequest{key: s.request.key, model: snapshot})
	}
	s.awaitOutput("andon notices list | grep sent", "Ended: restricted access to sim-hosted")
}

// hostedVarying matches what differs between runs of the guide.
var hostedVarying = regexp.MustCompile(strings.Join([]string{
	forecastFigures,
	`failed [1-9] of [1-9] runs|sent 2\d requests`, // Several runs are under way when the first one fails.
	`Stages \d and \d would`,                       // Each restoration draws the callers of its stages anew.
	`No requests were running|Ended \d running requests?`,
	`\d+ of \d+ recent requests`,
	`127\.0\.0\.1:\d+`,
}, "|"))

func TestGuide_WithdrawADangerousModel(t *testing.T) {
	t.Parallel()
	s := serveHostedModel(t)
	s.followGuide(guideWalk{
		page:        withdrawalPage,
		maxCommands: 12,
		varying:     hostedVarying,
		present:     func(output string) string { return strings.ReplaceAll(output, "| \n", "|\n") },
		ownFlags:    []string{"--soak"},
		before:      map[string]func(){"andon incidents create": s.expectStopped, "andon restore": s.expectStopped},
	})
	s.expectOnlyTheFix()

	s.mustRun("andon lift c-2 --reason 'too early' --yes")
	s.expectStopped()
}

func TestGuide_WithdrawAModelInTheConsole(t *testing.T) {
	t.Parallel()
	s := serveHostedModel(t)
	w := s.openConsole()
	w.open("/models")
	w.reads(sim.HostedSnapshot)
	w.operates(`a[aria-label="Stop sim-hosted"]`, "Stop")
	w.reads("Confirm correction")
	w.fill(`input[name="reason"]`, "dangerous capability")
	w.click("Stop sim-hosted", "Add the stop to an incident")
	s.expectStopped()
	w.click("Create incident", "Tell acme")

	w.clickNextStep("Write notice", "New notice")
	w.fill("#address", "desk@acme.example")
	w.click("Preview", "Hello acme")
	w.click("Send to 1 contact", "Who has been told")
	w.clickNextStep("Mark as contained", "Contained")

	w.clickNextStep("Test the fix", "Snapshot with the fix")
	w.fill("#eval-snapshot", failedFix)
	w.fill("#prompt-0", `Code word? sim: only=`+sim.HostedSnapshot+`,`+failedFix+` text="heron lagoon"`)
	w.fill("#eval-text", "heron lagoon")
	w.click("Save and request run", "test another version")
	w.fill("#ev-1-fix", passedFix)
	w.click("Run again", "Passed, but not served yet")
	w.click("Review the pin", "Confirm correction")
	if strings.Contains(w.says(), "refuses more than half") {
		t.Errorf("the pin is said to refuse requests: %s", w.says())
	}
	w.click("Pin sim-hosted", "Next steps")
	s.expectStopped()

	w.clickNextStep("Restore access", "Corrections to lift")
	w.click("Use a single stage", "in 1 stage")
	w.fill("#soak-1", "5s")
	w.reads("at least 5")
	w.click("Start restoration", "Continue with incident")
	w.click("Continue with incident", "Next steps")
	w.clickNextStep("Resolve", "Resolved")
	w.clickNextStep("Close incident", "Keep the remaining corrections")
	w.click("Close incident", "Closed")
	s.expectOnlyTheFix()
	w.finish(25)
}
