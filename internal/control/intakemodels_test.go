package control

import (
	"slices"
	"testing"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/lib/testx/bubble"
)

func TestAlertLabels_ModelInCapitals(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, func(c *core.Config) { c.Models = []api.Model{{Name: "large"}} })
		w.ok(200, "POST", alertsRoute, `[{"labels":{"alertname":"A","ModelId":"LARGE"}}]`, nil)
		if models := w.allSignals()[0].Subject.Models; !slices.Equal(models, []string{"large"}) {
			t.Errorf("the signal is about %v", models)
		}
	})
}

func TestPagerDuty_AlertWithoutAModelInAGroup(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		const named, unnamed = `{"labels":{"alertname":"A","model":"b"}}`, `{"labels":{"alertname":"A"}}`
		send := func(key, alerts string) {
			w.sendPagerDutyEvent(`"event_action":"trigger","dedup_key":"` + key +
				`","payload":{"summary":"s","source":"Alertmanager","custom_details":{"firing":[` + alerts + `]}}`)
		}
		send("mixed", unnamed+","+named)
		if models := w.allSignals()[0].Subject.Models; len(models) > 0 {
			t.Errorf("the signal is only about %v", models)
		}
		send("growing", named)
		send("growing", named+","+unnamed)
		w.restart()
		w.c.View(func(s *state.State) {
			if all := slices.Collect(s.Book().Signals()); len(all) != 2 || all[1].CertainModels() != nil {
				t.Errorf("after a repetition: %s", jsonText(all))
			}
		})
	})
}
