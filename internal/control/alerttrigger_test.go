package control

import (
	"context"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/lib/testx/bubble"
	"andon/plan"
)

const failedEval = `{"type":"evaluation.failed","source":"evaluation:manners","severity":"SEV-3","title":"An eval failed","subject":{"models":["sim-large"]}}`

// newEvalTriggerWorld has a pager, and a trigger that opens a SEV-1 incident for one failed eval.
func newEvalTriggerWorld(t *testing.T) (w *world, pager *received, testMessages int) {
	w = logWorld(t)
	p := w.triggerPlan(func(trigger *plan.Trigger) {
		*trigger = plan.Trigger{Name: "evals", Signal: "evaluation.failed", Count: 1, Window: trigger.Window, Severity: 1, Owner: trigger.Owner}
	})
	p.Rosters = nil
	w.applyPlan(p, 0)
	pager = w.addDestination(api.AlertPagerDuty, false)
	time.Sleep(10 * time.Second)
	return w, pager, len(pager.Taken())
}

func TestTrigger_PagesOnceIfTheDiskIsSlow(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w, pager, testMessages := newEvalTriggerWorld(t)
		w.log.mu.Lock()
		w.log.each = func() error {
			time.Sleep(400 * time.Millisecond)
			return nil
		}
		w.log.mu.Unlock()
		w.ok(201, "POST", "/signals", failedEval, nil)
		time.Sleep(time.Minute)
		events := pager.Taken()[testMessages:]
		if len(events) == 0 {
			t.Fatal("nobody was paged")
		}
		for _, event := range events {
			if !strings.Contains(string(event.Payload), `"dedup_key":"incident:i-1"`) {
				t.Errorf("PagerDuty got an event for another page than the incident's: %s", event.Payload)
			}
		}
	})
}

func TestTrigger_ThatHangsDelaysAPageOnlyBriefly(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := logWorld(t)
		w.c.alerts.AwaitTriggers = func(ctx context.Context) { <-ctx.Done() }
		pager := w.addDestination(api.AlertPagerDuty, false)
		testMessages := len(pager.Taken())
		w.ok(201, "POST", "/signals", failedEval, nil)
		time.Sleep(3 * time.Second)
		if events := pager.Taken()[testMessages:]; len(events) != 1 {
			t.Errorf("PagerDuty got %d events instead of the case's page", len(events))
		}
	})
}
