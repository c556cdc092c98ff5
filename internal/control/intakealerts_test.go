package control

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/domain/monitoring/triage"
	"andon/internal/lib/testx/bubble"
)

const alertsRoute = "/signals/alertmanager/api/v2/alerts"

// sendDirectAlerts sends an alert n times, as Prometheus does.
func (w *world) sendDirectAlerts(n int, start, end time.Time) {
	w.t.Helper()
	alert := fmt.Sprintf(`{"labels":{"alertname":"Watchdog"},"startsAt":%q,"endsAt":%q}`, start.Format(time.RFC3339), end.Format(time.RFC3339))
	w.ok(200, "POST", alertsRoute, "["+strings.Repeat(alert+",", n-1)+alert+"]", nil)
}

func TestAlertExpiry_NextFiringIsANewSignal(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		// The ledger takes the first repetitions of a case, and the signal log takes the others.
		for _, first := range []int{1, triage.EntriesPerCase + 1} {
			w := triggerWorld(t, watchdogTrigger(false, 2))
			start := w.clock.Now()
			w.sendDirectAlerts(first, start, start.Add(4*time.Minute))
			for _, pause := range []time.Duration{3 * time.Minute, 5 * time.Minute} { // the second renewal is late
				w.clock.advance(pause)
				w.sendDirectAlerts(1, start, w.clock.Now().Add(4*time.Minute))
			}
			w.restart()
			if all := w.allSignals(); len(all) != 1 || !all[0].EndedAt.Equal(start.Add(12*time.Minute)) || w.triggers().Fired != 0 {
				t.Fatalf("after the renewals: %s", jsonText(all))
			}
			w.clock.advance(5 * time.Minute)
			w.sendDirectAlerts(1, w.clock.Now(), w.clock.Now().Add(4*time.Minute))
			var alerts api.SignalList
			w.ok(200, "GET", "/signals?type=alert.firing", "", &alerts)
			if w.clock.advance(time.Minute); alerts.Total != 2 || w.triggers().Fired != 1 {
				t.Errorf("after the next firing: %s, %s", jsonText(alerts), jsonText(w.triggers()))
			}
		}
	})
}

func TestAlertExpiry_RenewalWithoutAnEnd(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := triggerWorld(t, nil)
		start := w.clock.Now()
		w.sendDirectAlerts(1, start, start.Add(time.Minute))
		w.sendDirectAlerts(1, start, time.Time{})
		if all := w.allSignals(); len(all) != 1 || !all[0].EndedAt.Equal(start.Add(5*time.Minute)) {
			t.Errorf("%s", jsonText(all))
		}
	})
}

func TestAlertExpiry_WebhookIsExempt(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		for i, end := range []string{"0001-01-01T00:00:00Z", "2020-01-01T00:00:00Z", "2099-01-01T00:00:00Z"} {
			w.ok(200, "POST", "/signals/alertmanager",
				fmt.Sprintf(`{"alerts":[{"status":"firing","labels":{"alertname":"A"},"fingerprint":"%d","endsAt":%q}]}`, i, end), nil)
			if all := w.allSignals(); len(all) != i+1 || !all[0].EndedAt.IsZero() {
				t.Errorf("endsAt %s: %s", end, jsonText(all))
			}
		}
	})
}

func TestAlertLabels_ModelAndSeverity(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, func(c *core.Config) {
			c.Models = []api.Model{{Name: "large"}, {Name: "small"}}
			c.UpstreamNames = map[string][]string{"globex/Big-70B": {"large"}}
		})
		for labels, want := range map[string]string{
			`"model_name":"large","severity":"P1"`:                                 "[large] SEV-1",
			`"gen_ai.request.model":"large","Severity":"Warn"`:                     "[large] SEV-3",
			`"ModelId":"small","priority":"p5"`:                                    "[small] SEV-4",
			`"served_model_name":"globex/Big-70B","level":"SEV_2"`:                 "[large] SEV-2",
			`"litellm_model_name":"hosted_vllm/globex/Big-70B","severity":"sev 0"`: "[large] SEV-1",
			`"model":"other","requested_model":"large","model_id":"7f3a"`:          "[large] ",
			`"gen_ai_request_model":"large","gen_ai_response_model":"small"`:       "[large small] ",
			`"model_name":"other","model_id":"7f3a","severity":"x","priority":"3"`: "[other] SEV-3",
			`"severity":"page"`: "[] SEV-2",
			`"severity":"p12"`:  "[] ",
		} {
			w.ok(200, "POST", alertsRoute, `[{"labels":{"alertname":"A",`+labels+`}}]`, nil)
			if s := w.allSignals()[0]; fmt.Sprint(s.Subject.Models, " ", s.Severity) != want {
				t.Errorf("%s: got %v %s, want %s", labels, s.Subject.Models, s.Severity, want)
			}
		}
	})
}

func (w *world) sendPagerDutyEvent(members string) (v api.PagerDutyAnswer) {
	w.t.Helper()
	w.ok(202, "POST", "/signals/pagerduty", `{"routing_key":"`+w.token+`",`+members+`}`, &v)
	return v
}

func TestPagerDuty_EventWithoutKeyIsNew(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		const event = `"event_action":"trigger","payload":{"summary":"abuse","source":"api-1"}`
		first, second := w.sendPagerDutyEvent(event), w.sendPagerDutyEvent(event)
		w.sendPagerDutyEvent(`"event_action":"resolve","dedup_key":"` + first.Dedup + `"`)
		if all := w.allSignals(); first.Dedup == second.Dedup || len(all) != 2 || !all[0].EndedAt.IsZero() || all[1].EndedAt.IsZero() {
			t.Errorf("keys %q and %q: %s", first.Dedup, second.Dedup, jsonText(all))
		}
	})
}

func TestPagerDuty_LabelsOfAlertmanager(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		const text = "Labels:\n - alertname = Slow\n - model = a\n - severity = warning\nAnnotations:\n - org = no label\nSource: x\n" +
			"Labels:\n - alertname = Slow\n - model = b\n - severity = critical\nAnnotations:\nSource: x\n"
		const list = `[{"labels":{"alertname":"Slow","model":"a","severity":"warning"}},{"labels":{"alertname":"Slow","model":"b","severity":"critical"}}]`
		for _, tc := range []struct{ firing, severity, want string }{
			{fmt.Sprintf("%q", text), "error", "SEV-1"},
			{list, "error", "SEV-1"},
			{fmt.Sprintf("%q", list), "info", "SEV-4"},
		} {
			w.sendPagerDutyEvent(`"event_action":"trigger","payload":{"summary":"s","source":"Alertmanager","severity":"` + tc.severity +
				`","custom_details":{"firing":` + tc.firing + `}}`)
			var s api.Signal
			w.ok(200, "GET", "/signals/"+w.allSignals()[0].ID, "", &s)
			if !slices.Equal(s.Subject.Models, []string{"a", "b"}) || s.Subject.Orgs != nil || string(s.Severity) != tc.want ||
				!strings.Contains(string(s.Data), `"alertname":"Slow"`) || strings.Contains(string(s.Data), `"model":`) {
				t.Errorf("%s: %s", tc.firing, jsonText(s))
			}
		}
	})
}

func TestBasicAuthentication_OnlyForAlerts(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		const alerts = `[{"labels":{"alertname":"A"}}]`
		for _, tc := range []struct {
			method, path, body, password, site string
			want                               int
		}{
			{"POST", alertsRoute, alerts, w.token, "", 200},
			{"POST", "/signals/alertmanager", `{"alerts":[]}`, w.token, "", 200},
			{"POST", alertsRoute, alerts, "op_wrong", "", 401},
			{"POST", alertsRoute, alerts, w.token, "cross-site", 403},
			{"GET", "/signals", "", w.token, "", 401},
			{"POST", "/corrections", "{}", w.token, "", 401},
		} {
			basic := "Basic " + base64.StdEncoding.EncodeToString([]byte("grafana:"+tc.password))
			resp := w.do(tc.method, apiRoot+tc.path, tc.body, nil, "Authorization", basic, "Sec-Fetch-Site", tc.site)
			if resp.StatusCode != tc.want {
				t.Errorf("%s %s from %q: status %d, want %d", tc.method, tc.path, tc.site, resp.StatusCode, tc.want)
			}
			if challenge := resp.Header.Get("WWW-Authenticate"); resp.StatusCode == http.StatusUnauthorized && !strings.HasPrefix(challenge, "Bearer") {
				t.Errorf("%s: the challenge %q would make a browser ask for a password", tc.path, challenge)
			}
		}
	})
}

func TestBasicAuthentication_ExplainsThePassword(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		var p api.Problem
		basic := "Basic " + base64.StdEncoding.EncodeToString([]byte("grafana:hunter2"))
		newWorld(t, nil).do("POST", apiRoot+alertsRoute, "[]", &p, "Authorization", basic)
		if p.Code != "unauthenticated" || !strings.Contains(p.Detail, "password") {
			t.Errorf("%+v", p)
		}
	})
}
