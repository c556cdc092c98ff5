package control

import (
	"strings"
	"testing"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/domain/monitoring/outage"
	"andon/internal/lib/testx/bubble"
	"andon/internal/sim/sink"
)

// newFailedOverWorld returns a world whose outage t-1 an operator has failed over from Slack, as c-1.
func newFailedOverWorld(t *testing.T) *slackWorld {
	w := newSlackWorld(t)
	w.reportFailures("gw-1", 1, "sim-large", 24, unavailable)
	w.click(sink.SlackWorkspace, sink.SlackUser, w.awaitButton("Fail over to sim-small"))
	w.awaitText("failed over to sim-small (c-1)")
	return w
}

func TestOutage_SlackSaysHowItBeganAndEnded(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newSlackWorld(t)
		w.reportFailures("gw-1", 1, "sim-large", 24, unavailable)
		w.awaitText("Provider primary returned status 503 to 24 of 24 requests.")
		w.reportRecovery(2)
		w.awaitText("Resolved: sim-large has recovered")
	})
}

func TestOutage_ClosingItsCaseDoesNotResolveIt(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newFailedOverWorld(t)
		w.ok(200, "POST", "/cases/t-1/close", `{"reason":"true_positive"}`, nil)
		w.awaitText("Alert ended: sim-large is failing")
	})
}

func TestOutage_StaysListedDuringAFailover(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newFailedOverWorld(t)
		w.awaitCaseStatus("t-1", "triaged")
		if items := jsonText(w.waiting("triage")); !strings.Contains(items, "sim-large failed over to sim-small (c-1)") {
			t.Errorf("the overview has %s", items)
		}
	})
}

func TestOutage_ALiftWarnsIfTestsHaveStopped(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newFailedOverWorld(t) // It has no gateway that could send a test.
		w.writeEntry(outage.TypeChecked, outage.Checked{Correction: "c-1", Model: "sim-large", Provider: "primary", Case: "t-1", IsBack: true})
		w.expectOutageCase("t-1", api.OutageStopped, "andon restore c-1 --preview")
		if warnings := jsonText(w.c.preview.WarnOfEarlyReturn(nil, []string{"c-1"})); !strings.Contains(warnings, "may fail again") {
			t.Errorf("the lift has the warnings %s", warnings)
		}
	})
}

func TestOutage_OffersNoSimulatorToRealCallers(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, func(c *core.Config) {
			c.Models = []api.Model{{Name: "fake", Upstream: "sim", Simulated: true}, {Name: "big", Upstream: "primary"}, {Name: "small", Upstream: "primary"}}
		})
		w.reportFailures("gw-1", 1, "big", 30, unavailable)
		w.awaitOutage("big", true)
		w.expectOutageCase("t-1", api.OutageFailing, "andon failover big --to small")
	})
}
