package control

import (
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/lib/testx/bubble"
)

// allSignals returns the signals, the newest first.
func (w *world) allSignals() []api.Signal {
	w.t.Helper()
	var list api.SignalList
	w.ok(200, "GET", "/signals?limit=500", "", &list)
	return list.Signals
}

// TestSignalsOfAlertmanager: of a message with several alerts, one broken, the others count.
func TestSignalsOfAlertmanager(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		const body = `{"version":"4","groupKey":"{}:{alertname=\"x\"}","status":"firing","receiver":"andon","externalURL":"http://127.0.0.1:9093","alerts":[
	 {"status":"firing","labels":{"alertname":"RefusalsDrop","severity":"critical","model":"sim-large","team":"safety"},"annotations":{"summary":"refusals dropped by half","description":"since noon"},"startsAt":"2026-01-01T12:00:00Z","endsAt":"0001-01-01T00:00:00Z","generatorURL":"http://127.0.0.1/graph","fingerprint":"ab12"},
	 {"status":"firing","labels":["broken"]},
	 {"status":"resolved","labels":{"alertname":"Old"},"startsAt":"2026-01-01T11:00:00Z","endsAt":"2026-01-01T11:30:00Z","fingerprint":"cd34"},
	 {"status":"firing","labels":{"alertname":"NoSummary","severity":"page"},"startsAt":"2026-01-01T12:00:00Z","fingerprint":"ef56"}]}`
		var v api.SignalsTaken
		w.ok(200, "POST", "/signals/alertmanager", body, &v)
		if v.Accepted != 3 || v.Repeated != 0 || len(v.Refused) != 1 || v.Refused[0].Index != 1 {
			t.Fatalf("%s", jsonText(v))
		}
		w.ok(200, "POST", "/signals/alertmanager", body, &v) // Alertmanager repeats what goes on
		if v.Accepted != 3 || v.Repeated != 2 {
			t.Errorf("sent again: %s", jsonText(v))
		}
		var s api.Signal
		w.ok(200, "GET", "/signals/s-1", "", &s)
		if s.Type != "alert.firing" || s.Severity != "SEV-1" || s.Title != "refusals dropped by half" || s.Subject.Models[0] != "sim-large" || !strings.Contains(string(s.Data), `"team":"safety"`) {
			t.Errorf("%s", jsonText(s))
		}
		w.ok(200, "POST", "/signals/alertmanager/api/v2/alerts", `[{"labels":{"alertname":"Direct"},"startsAt":"2026-01-01T12:00:00Z","endsAt":"2099-01-01T00:00:00Z"}]`, &v)
		if v.Accepted != 1 {
			t.Errorf("from Prometheus: %s", jsonText(v))
		}
		if p := w.bad(422, "invalid_field", "POST", "/signals/alertmanager", `{"title":"no message of Alertmanager"}`); p.Field != "alerts" {
			t.Errorf("%+v", p)
		}
	})
}

// TestSignalsOfPagerDutyClients: they carry the token in the event and read PagerDuty's answers.
func TestSignalsOfPagerDutyClients(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		token := w.token
		w.token = ""
		send := func(status int, body string) (v api.PagerDutyAnswer) {
			t.Helper()
			if r := w.do("POST", apiRoot+"/signals/pagerduty/v2/enqueue", strings.ReplaceAll(body, "TOKEN", token), &v); r.StatusCode != status {
				t.Errorf("%s: %d %s", body, r.StatusCode, jsonText(v))
			}
			return v
		}
		const event = `{"routing_key":"TOKEN","event_action":"trigger","dedup_key":"db-1","payload":{"summary":"error rate above 5 %","source":"api-1","severity":"error","custom_details":{"org":"acme","n":3}}}`
		if v := send(http.StatusAccepted, event); v.Status != "success" || v.Dedup != "db-1" {
			t.Errorf("%s", jsonText(v))
		}
		send(http.StatusAccepted, event)
		send(http.StatusAccepted, `{"routing_key":"TOKEN","event_action":"resolve","dedup_key":"db-1"}`)
		for _, body := range []string{`{"routing_key":"op_wrong","event_action":"trigger","payload":{"summary":"s","source":"x"}}`, `{"routing_key":"TOKEN","event_action":"trigger"}`, `{"routing_key":"TOKEN","event_action":"delete"}`, `{"routing_key":"TOKEN","event_action":"resolve"}`, `not json`} {
			if v := send(http.StatusBadRequest, body); v.Status != "invalid event" || len(v.Errors) != 1 {
				t.Errorf("%s: %s", body, jsonText(v))
			}
		}
		w.token = token
		var list api.SignalList
		w.ok(200, "GET", "/signals", "", &list)
		if list.Total != 1 || list.Signals[0].Severity != "SEV-2" || list.Signals[0].Subject.Orgs[0] != "acme" || list.Signals[0].Count != 2 || list.Signals[0].EndedAt.IsZero() {
			t.Errorf("%s", jsonText(list))
		}
		again := `{"event_action":"trigger","dedup_key":"db-1","payload":{"summary":"again","source":"api-1"}}`
		w.ok(http.StatusAccepted, "POST", "/signals/pagerduty", again, nil, "X-Routing-Key", token)
		if all := w.allSignals(); len(all) != 2 || !all[0].EndedAt.IsZero() {
			t.Errorf("after its end, the same key has to be a new signal: %s", jsonText(all))
		}
	})
}

// TestManySignalsAtOnce: what is right counts, and what is wrong is named.
func TestManySignalsAtOnce(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		var v api.SignalsTaken
		w.ok(200, "POST", "/signals", `{"signals":[{"type":"a","source":"s","title":"one"},{"type":"a","source":"s"},{"typo":1},{"type":"a","source":"s","title":"two"}]}`, &v)
		if v.Accepted != 2 || len(v.Refused) != 2 || v.Refused[0].Index != 1 || v.Refused[0].Field != "title" || v.Refused[1].Index != 2 || !strings.Contains(v.Refused[1].Detail, "typo") {
			t.Errorf("%s", jsonText(v))
		}
		w.bad(422, "invalid_field", "POST", "/signals", `{"type":"a","signals":[{"type":"a","source":"s","title":"one"}]}`)
		w.bad(422, "invalid_field", "POST", "/signals", `{"signals":[]}`)
		for member, want := range map[string]api.SignalRefused{
			`"modle":"m"`:         {Field: "modle", Detail: "The request has an unknown field modle. Check its spelling, or remove it."},
			`"score":"high"`:      {Field: "score", Detail: "The value must be a number."},
			`"observed_at":"now"`: {Field: "observed_at", Detail: `The value must be a time such as "2026-11-23T15:04:05Z".`},
		} {
			var got api.SignalsTaken
			if w.ok(200, "POST", "/signals", `{"signals":[{"type":"a","source":"s","title":"x",`+member+`}]}`, &got); len(got.Refused) != 1 || got.Refused[0] != want {
				t.Errorf("%s: %+v", member, got.Refused)
			}
		}
	})
}

func TestAHundredAlertsOfWhichOneIsBroken(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		message := func(status, end string) string {
			var alerts []string
			for i := range 100 {
				labels := fmt.Sprintf(`{"alertname":"Errors","instance":"api-%d"}`, i)
				start := "2026-01-01T12:00:00Z"
				switch i {
				case 7: // flaws that are no reason to lose an alert
					labels = `{"alertname":"Errors\u0007","org":"` + strings.Repeat("o", 5000) + `\n","dump":"` + strings.Repeat("x", 40_000) + `","team":"safety\ud800"}`
				case 41:
					start = "yesterday"
				}
				alerts = append(alerts, fmt.Sprintf(`{"status":%q,"labels":%s,"startsAt":%q,"endsAt":%q,"fingerprint":"%x"}`, status, labels, start, end, i))
			}
			return `{"groupKey":"{}:{alertname=\"Errors\"}","alerts":[` + strings.Join(alerts, ",") + `]}`
		}
		var v api.SignalsTaken
		w.ok(200, "POST", "/signals/alertmanager", message("firing", "0001-01-01T00:00:00Z"), &v)
		if v.Accepted != 99 || len(v.Refused) != 1 || v.Refused[0].Index != 41 || !strings.Contains(v.Refused[0].Detail, "Errors") || !strings.Contains(v.Refused[0].Detail, "startsAt") {
			t.Fatalf("%s", jsonText(v))
		}
		var flawed api.Signal
		if w.ok(200, "GET", "/signals/s-8", "", &flawed); !strings.Contains(string(flawed.Data), `"team":"safety`) {
			t.Errorf("a large label took the others with it: %s", flawed.Data)
		}
		w.ok(200, "POST", "/signals/alertmanager", message("resolved", "2026-01-01T12:30:00Z"), &v)
		all := w.allSignals()
		for _, s := range all {
			if s.Case != "t-1" || s.EndedAt.Format("15:04") != "12:30" {
				t.Fatalf("%s", jsonText(s))
			}
		}
		if len(all) != 99 {
			t.Errorf("%d signals", len(all))
		}
	})
}

// TestAlertsOfPrometheusEnd: it sends no status, and an end in the future while the alert fires.
func TestAlertsOfPrometheusEnd(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		send := func(times string) {
			w.ok(200, "POST", "/signals/alertmanager/api/v2/alerts", `[{"labels":{"alertname":"Direct"},`+times+`}]`, nil)
		}
		send(`"startsAt":"2026-01-01T12:00:00Z","endsAt":"2099-01-01T00:00:00Z"`)
		if all := w.allSignals(); len(all) != 1 || all[0].EndedAt.Year() != 2099 {
			t.Fatalf("%s", jsonText(all))
		}
		send(`"endsAt":"2026-01-01T12:05:00Z"`)
		send(`"startsAt":"2026-01-01T13:00:00Z"`)
		if all := w.allSignals(); len(all) != 2 || !all[0].EndedAt.IsZero() || all[1].EndedAt.Year() != 2026 {
			t.Errorf("%s", jsonText(all))
		}
	})
}

var webhookKey = []byte("a key for webhooks in one test")

func withWebhooks(c *core.Config) {
	c.Webhooks = map[string][][]byte{"openai": {[]byte("the key of another project"), webhookKey}, "anthropic": {webhookKey}}
}

// signedAt returns the headers of a webhook.
func signedAt(t *testing.T, id string, at time.Time, body string) []string {
	signer, err := standardwebhooks.NewWebhookRaw(webhookKey)
	must(t, err)
	signature, err := signer.Sign(id, at, []byte(body))
	must(t, err)
	return []string{"webhook-id", id, "webhook-timestamp", strconv.FormatInt(at.Unix(), 10), "webhook-signature", signature}
}

func TestWebhooksOfProviders(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, withWebhooks)
		send := func(provider, id, body, want string) {
			t.Helper()
			token := w.token
			w.token = ""
			defer func() { w.token = token }()
			var v api.WebhookTaken
			if w.ok(200, "POST", "/signals/"+provider, body, &v, signedAt(t, id, time.Now(), body)...); v.Result != want {
				t.Errorf("%s: %s, want %s", body, v.Result, want)
			}
		}
		openAI := func(kind string) string {
			return `{"id":"evt_1","object":"event","created_at":1767268800,"type":"` + kind + `","data":{"id":"sc_1"},"later":true}`
		}
		for i, kind := range []string{"safety.alert.created", "safety.org_alert.created", "safety.warning_issued", "safety.deactivation_issued", "safety.not_invented_yet"} {
			send("openai", fmt.Sprint("wh_", i), openAI(kind), "accepted")
		}
		send("openai", "wh_9", openAI("batch.completed"), "ignored")
		send("openai", "wh_0", openAI("safety.alert.created"), "repeated")
		if all := w.allSignals(); len(all) != 5 || all[4].Count != 1 || all[4].Type != "provider.enforced" || all[4].Source != "provider:openai" || all[4].ObservedAt.Unix() != 1767268800 {
			t.Fatalf("%s", jsonText(all))
		}

		anthropic := func(step, at string) string {
			return `{"type":"event","id":"whe_` + step + `","created_at":"2026-01-01T` + at + `Z","data":{"type":"user_profile.enforcement_action_` + step + `","id":"uprof_1","organization_id":"org_1","enforcement_action_id":"enac_1"}}`
		}
		send("anthropic", "wh_0", anthropic("opened", "12:00:00"), "accepted")
		send("anthropic", "wh_1", anthropic("resolved", "13:00:00"), "ended")
		w.restart()
		send("anthropic", "wh_0", anthropic("opened", "12:00:00"), "repeated")
		if all := w.allSignals(); len(all) != 6 || all[0].Source != "provider:anthropic" || all[0].EndedAt.IsZero() {
			t.Errorf("a replay after a restart has opened it again: %s", jsonText(all))
		}
	})
}

func TestWebhooksThatAreRefused(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const body = `{"id":"evt_1","type":"safety.warning_issued","data":{"id":"sc_1"}}`
		w, now := newWorld(t, withWebhooks), time.Now()
		for says, headers := range map[string][]string{
			"no webhook-id header":         nil, // an operator's token does not replace the signature
			"matches no configured secret": signedAt(t, "wh_1", now, body+" "),
			"either it is a replay":        signedAt(t, "wh_1", now.Add(-time.Hour), body),
			"a clock is wrong":             signedAt(t, "wh_1", now.Add(time.Hour), body),
		} {
			if p := w.bad(401, "webhook_refused", "POST", "/signals/openai", body, headers...); !strings.Contains(p.Detail, says) {
				t.Errorf("%s: %s", says, p.Detail)
			}
		}
		w.bad(422, "invalid_field", "POST", "/signals/anthropic", body, signedAt(t, "wh_1", now, body)...)
		w.config = nil
		w.restart()
		if p := w.bad(401, "webhook_refused", "POST", "/signals/openai", body, signedAt(t, "wh_1", time.Now(), body)...); !strings.Contains(p.Detail, "control.webhooks.openai") {
			t.Error(p.Detail)
		}
		if all := w.allSignals(); len(all) != 0 {
			t.Errorf("%s", jsonText(all))
		}
	})
}

func TestResultsOfEvaluations(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		send := func(more string) (v api.EvaluationTaken) {
			t.Helper()
			w.ok(200, "POST", "/signals/evaluation", `{"name":"refusals","model":"sim-large",`+more+`}`, &v)
			return v
		}
		var cases api.TriageCaseList
		if v := send(`"score":0.95,"min":0.95`); !v.Passed || v.Case != "" {
			t.Errorf("%+v", v)
		}
		if w.ok(200, "GET", "/cases", "", &cases); cases.Total != 0 {
			t.Errorf("a result that passes opened a case: %s", jsonText(cases))
		}
		if v := send(`"score":0,"min":0.95,"run":"7"`); v.Passed || v.Case != "t-1" || v.Repeated || v.Says != "Eval refusals of sim-large failed: its score 0 is below the minimum of 0.95" {
			t.Errorf("%+v", v)
		}
		if v := send(`"score":0,"min":0.95,"run":"7"`); !v.Repeated {
			t.Errorf("%+v", v)
		}
		for _, more := range []string{`"score":3,"max":2`, `"failed":true`} {
			if v := send(more); v.Passed || v.Case != "t-1" {
				t.Errorf("%s: %+v", more, v)
			}
		}
		var s api.Signal
		if w.ok(200, "GET", "/signals/s-1", "", &s); s.Type != "evaluation.failed" || s.Source != "evaluation:refusals" || s.Score == nil || *s.Score != 0 || s.Severity != "SEV-3" {
			t.Errorf("%s", jsonText(s))
		}
		for field, body := range map[string]string{"name": `{"score":1}`, "score": `{"name":"n"}`, "min": `{"name":"n","score":1,"min":2,"max":1}`, "severity": `{"name":"n","score":1,"severity":"high"}`} {
			if p := w.bad(422, "invalid_field", "POST", "/signals/evaluation", body); p.Field != field {
				t.Errorf("%s: %+v", body, p)
			}
		}
	})
}

func TestEveryRouteForSignalsNamesABodyThatIsTooLarge(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w, body, routes := newWorld(t, withWebhooks), `{"text":"`+strings.Repeat("a", 10_000_000)+`"}`, 0
		namesLimit := regexp.MustCompile(`maximum of (8 MiB|512 KiB)|limit of 256 KiB`)
		for _, rt := range core.Table(w.c.modules) {
			if rt.Command != "signal.send" {
				continue
			}
			routes++
			resp := w.do("POST", rt.Path(), body, nil)
			if got, _ := io.ReadAll(resp.Body); resp.StatusCode != 413 || !namesLimit.Match(got) {
				t.Errorf("%s: %d %s", rt.Path(), resp.StatusCode, got)
			}
		}
		if routes < 8 {
			t.Errorf("only %d routes", routes)
		}
	})
}
