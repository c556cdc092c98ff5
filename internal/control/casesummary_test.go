package control

import (
	"fmt"
	"testing"

	"andon/internal/lib/testx"
	"andon/internal/lib/testx/bubble"
)

func TestCaseSummary_SaysNothingAboutCallers(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newOutageWorld(t)
		w.receiveSignals(2, dropSignal("--fallback"))
		w.awaitCaseSignals(2)
		w.ok(201, "POST", "/signals", `{"type":"upstream.failing","source":"trigger:acme","title":"acme is failing","dedup_key":"g-1"}`, nil)
		w.ok(201, "POST", "/cases", `{"title":"acme complains"}`, nil)
		w.ok(201, "POST", "/cases", `{"title":"acme complains","marking":{"tlp":"AMBER+STRICT"}}`, nil)
		for id, want := range map[string]string{
			"t-1": "sim-large is failing: Fail over to sim-small",
			"t-2": "An agent called DROP TABLE: Stop this agent",
			"t-3": "A problem was reported: View the case",
			"t-4": "An operator opened a case: View the case",
			"t-5": "A confidential case needs attention: View the case",
		} {
			got, _ := w.c.casework.SummarizeCase(id)
			if got.AnonymousHeadline+": "+got.Label != want || !got.Open || got.Marked != (id == "t-5") || got.Step.Who != "" {
				t.Errorf("case %s has the summary %+v, want %s", id, got, want)
			}
		}
		if _, exists := w.c.casework.SummarizeCase("t-6"); exists {
			t.Error("a case that does not exist has a summary")
		}
	})
}

func TestCaseSummary_AnAgentAlertsOnce(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := logWorld(t)
		for i := range 12 {
			signal := dropSignal("run-17")
			signal.Model = fmt.Sprint("model-", i)
			w.receiveSignals(uint64(i+1), signal)
		}
		w.awaitCaseSignals(12)
		// Once a later case has alerted about its growth, the agent's case has had its turn too.
		w.ok(201, "POST", "/signals", `{"type":"misuse","source":"desk","title":"Odd answers"}`, nil)
		w.ok(201, "POST", "/signals", `{"type":"misuse","source":"desk","title":"Odd answers","count":20}`, nil)
		testx.WaitFor(t, "the growth is recorded", func() bool { return len(w.entriesOf("paging.told")) > 0 })
		w.ok(200, "POST", "/cases/t-1/close", `{"reason":"true_positive"}`, nil)
		w.expectCaseAlerts("t-1", "t-2", "t-2", "t-1 over")
	})
}
