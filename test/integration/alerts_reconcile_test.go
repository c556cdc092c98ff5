package integration

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/app/apptest"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/testx/bubble"
	"andon/internal/ops"
	"andon/internal/sim"
	"andon/internal/sim/sink"
)

// postJSON sends a request that must succeed to the API, and lets its alerts arrive.
func (r *newsReader) postJSON(path, body string) {
	r.t.Helper()
	request, err := http.NewRequest(http.MethodPost, apptest.ControlURL+"/api/v1"+path, strings.NewReader(body))
	r.expectNoError(err)
	request.Header.Set("Authorization", "Bearer "+r.Operator.Token)
	request.Header.Set("Content-Type", "application/json")
	response, err := r.Operator.HTTP.Do(request)
	r.expectNoError(err)
	defer response.Body.Close()
	answer, _ := io.ReadAll(response.Body)
	if response.StatusCode/100 != 2 {
		r.t.Fatalf("POST %s: %s", path, answer)
	}
	time.Sleep(10 * time.Second)
}

// expectNoError ends the test after an error.
func (r *newsReader) expectNoError(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

// fireAlert reports a problem from a monitoring system. Each source has its own case.
func (r *newsReader) fireAlert(source, severity string) {
	r.t.Helper()
	r.postJSON("/signals", fmt.Sprintf(`{"type":"alert.firing","source":%q,"title":"Trouble","severity":%q,"dedup_key":%q}`, source, severity, source+severity))
}

// expectPages checks the key and the status of every page that has woken someone.
func (r *newsReader) expectPages(pager *sink.Sink, want string) {
	r.t.Helper()
	pages := slicesx.Filter(pager.PagerDuty.ListPages(), func(p sink.Page) bool { return !strings.HasPrefix(p.Key, "msg_") })
	got := strings.Join(slicesx.Map(pages, func(p sink.Page) string { return p.Key + " " + string(p.Status) }), ", ")
	if got != want {
		r.t.Errorf("PagerDuty has %q, want %q", got, want)
	}
}

// addReceiver adds a destination that refuses every request with a text, unless that is "".
func (r *newsReader) addReceiver(kind api.AlertKind, refused string, events ...string) *sink.Sink {
	r.t.Helper()
	receiver, err := sink.New(sink.NewSecret(), time.Now)
	r.expectNoError(err)
	listener, err := bubble.Hosts(r.t).Host(apptest.ControlHost).Listen(r.t.Context(), "127.0.0.1:0")
	r.expectNoError(err)
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		body, _ := io.ReadAll(request.Body)
		request.Body = io.NopCloser(bytes.NewReader(body))
		switch {
		case refused == "" || !strings.Contains(string(body), refused):
			receiver.ServeHTTP(w, request)
		case kind == api.AlertSlackApp:
			w.Header().Set("Content-Type", "application/json")
			fmt.Fprint(w, `{"ok":false,"error":"restricted_action_thread_locked"}`)
		default:
			w.WriteHeader(http.StatusBadRequest)
		}
	})}
	go server.Serve(listener)
	r.t.Cleanup(func() { server.Close() })
	x := api.NewAlertEndpoint{Name: "added-" + string(kind), Kind: kind, Events: events, URL: "http://" + listener.Addr().String()}
	switch kind {
	case api.AlertPagerDuty:
		x.URL += sink.PagerDutyPath
		x.Secret = strings.Repeat("a", 32)
	case api.AlertSlackApp:
		x.URL += sink.SlackAPIPath
		x.Secret = sink.SlackBotToken
		x.AppToken = sink.SlackAppToken
		x.Channel = sink.SlackChannel
	default:
		x.URL += sink.SlackPath
	}
	_, err = ops.Do(r.t.Context(), r.Operator, ops.Send(ops.CreateAlert, x))
	r.expectNoError(err)
	time.Sleep(5 * time.Second)
	return receiver
}

const benignClosing = `{"reason":"benign"}`

func TestReconcile_HigherSeverityPagesAgainAndAllKeysResolve(t *testing.T) {
	readNews(t, apptest.Options{}, func(r *newsReader) {
		r.fireAlert("east", "SEV-3")
		r.Pager.PagerDuty.Acknowledge("case:t-1", time.Now())
		r.fireAlert("east", "SEV-1")
		r.RestartControl()
		r.expectMessages(10*time.Second, "SEV-3: ", "SEV-1: ")
		r.expectPages(r.Pager, "case:t-1 acknowledged, case:t-1/2 triggered")
		r.postJSON("/cases/t-1/assess", `{"text":"Looking."}`)
		r.expectPages(r.Pager, "case:t-1 acknowledged, case:t-1/2 acknowledged")
		r.postJSON("/cases/t-1/close", benignClosing)
		r.expectPages(r.Pager, "case:t-1 resolved, case:t-1/2 resolved")
		r.expectMessages(0, "acknowledged case t-1", "closed case t-1")
	})
}

func TestReconcile_AnIncidentKeepsOnePage(t *testing.T) {
	readNews(t, apptest.Options{}, func(r *newsReader) {
		r.fireAlert("east", "SEV-2")
		r.fireAlert("west", "SEV-2")
		r.postJSON("/incidents", `{"title":"Trouble","cases":["t-1","t-2"]}`)
		r.expectPages(r.Pager, "case:t-1 acknowledged, case:t-2 resolved")
		r.expectMessages(0, "Case t-1", "Case t-2", "incident i-1", "Now an incident", "Now an incident")
		r.postJSON("/incidents/i-1/severity", `{"severity":"SEV-1"}`)
		r.expectPages(r.Pager, "case:t-1 acknowledged, case:t-2 resolved, incident:i-1/SEV-1 triggered")
		r.postJSON("/incidents/i-1/severity", `{"severity":"SEV-3","reason":"It is minor."}`)
		r.expectPages(r.Pager, "case:t-1 acknowledged, case:t-2 resolved, incident:i-1/SEV-1 resolved")
	})
}

func TestReconcile_AWorseIncidentReplacesThePageOfItsCase(t *testing.T) {
	readNews(t, apptest.Options{}, func(r *newsReader) {
		r.fireAlert("east", "SEV-3")
		r.postJSON("/incidents", `{"title":"Trouble","severity":"SEV-1","cases":["t-1"]}`)
		r.expectPages(r.Pager, "case:t-1 resolved, incident:i-1 triggered")
	})
}

func TestReconcile_AnAssumedSeverityIsOnlyAWarning(t *testing.T) {
	readNews(t, apptest.Options{}, func(r *newsReader) {
		r.postJSON("/incidents", `{"title":"Trouble"}`)
		if open := r.Pager.PagerDuty.ListOpen(); len(open) != 1 || open[0].Severity != "warning" {
			r.t.Errorf("PagerDuty has %+v", open)
		}
	})
}

func TestReconcile_ANewDestinationGetsWhatIsOpen(t *testing.T) {
	readNews(t, apptest.Options{}, func(r *newsReader) {
		r.fireAlert("east", "SEV-3")
		r.fireAlert("west", "SEV-1")
		r.fireAlert("north", "SEV-1")
		r.postJSON("/cases/t-3/close", benignClosing)
		r.postJSON("/incidents", `{"title":"Open","severity":"SEV-1"}`)
		r.postJSON("/incidents", `{"title":"Lowered","severity":"SEV-1"}`)
		r.postJSON("/incidents/i-2/severity", `{"severity":"SEV-4","reason":"It is minor."}`)
		pager := r.addReceiver(api.AlertPagerDuty, "")
		r.Chat = r.addReceiver(api.AlertSlack, "")
		r.RestartControl()
		r.expectMessages(10*time.Second, "test", "Case t-2", "Case t-1", "incident i-1")
		r.expectPages(pager, "case:t-2 triggered, case:t-1 triggered, incident:i-1 triggered")
	})
}

func TestReconcile_APagerThatWorksAgainGetsOnlyWhatIsOpen(t *testing.T) {
	for _, status := range []int{http.StatusNotFound, http.StatusGone, http.StatusServiceUnavailable} {
		t.Run(http.StatusText(status), func(t *testing.T) {
			readNews(t, apptest.Options{}, func(r *newsReader) {
				r.postJSON("/incidents", `{"title":"Trouble","severity":"SEV-1"}`)
				r.expectNoError(r.Pager.Answer(sink.Answer{Status: status}))
				r.fireAlert("east", "SEV-1")
				r.fireAlert("west", "SEV-1")
				r.postJSON("/cases/t-1/close", benignClosing)
				r.postJSON("/incidents/i-1/severity", `{"severity":"SEV-4","reason":"It is minor."}`)
				r.expectNoError(r.Pager.Answer(sink.Answer{}))
				r.runCommand("alerts test pager")
				time.Sleep(10 * time.Second)
				r.expectPages(r.Pager, "incident:i-1 resolved, case:t-2 triggered")
			})
		})
	}
}

func TestReconcile_RefusedMessagesBlockNothing(t *testing.T) {
	readNews(t, apptest.Options{}, func(r *newsReader) {
		pager := r.addReceiver(api.AlertPagerDuty, `"warning"`)
		r.fireAlert("east", "SEV-3")
		r.fireAlert("west", "SEV-3")
		time.Sleep(8 * time.Minute) // By now, retries are minutes apart.
		r.fireAlert("north", "SEV-1")
		r.expectPages(pager, "case:t-3 triggered")
	})
}

func TestReconcile_ARefusedReplyBecomesANewMessage(t *testing.T) {
	readNews(t, apptest.Options{}, func(r *newsReader) {
		app := r.addReceiver(api.AlertSlackApp, "thread_ts")
		r.fireAlert("east", "SEV-3")
		r.fireAlert("east", "SEV-1")
		messages := app.Slack.Messages()
		if len(messages) != 3 || !strings.Contains(messages[2].Text, "its severity has risen") {
			r.t.Errorf("Slack shows %+v", messages)
		}
	})
}

func TestReconcile_AnAutomaticFailoverAndItsCaseShareAPage(t *testing.T) {
	config := strings.Replace(apptest.DefaultConfig, "sim-large,", "sim-large, fallback: sim-small, on_failing: fallback,", 1)
	readNews(t, apptest.Options{Config: config}, func(r *newsReader) {
		pager := r.addReceiver(api.AlertPagerDuty, "", "case", "failover")
		keys := []string{r.CreateKey("acme"), r.CreateKey("globex"), r.CreateKey("initech")}
		sendRequests := func(count int) {
			const body = `{"model":"sim-large","messages":[{"role":"user","content":"hi"}]}`
			for i := range count {
				response, err := r.SendRequest(r.t.Context(), keys[i%len(keys)], "/v1/chat/completions", body)
				r.expectNoError(err)
				_, _ = io.Copy(io.Discard, response.Body)
				response.Body.Close()
				time.Sleep(time.Second)
			}
		}
		r.Provider.Fail("sim-large", sim.Overloaded)
		sendRequests(120)
		r.Provider.Recover("sim-large")
		sendRequests(420)
		const withTest = 2
		if pager.PagerDuty.CountWakeUps() != withTest || len(pager.PagerDuty.ListOpen()) > 0 {
			r.t.Errorf("PagerDuty has:\n%s", pager.PagerDuty.String())
		}
	})
}
