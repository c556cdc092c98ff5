package gateway

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"andon/correction"
	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

// startObserving starts a gateway in observe mode. Its provider echoes each request, with its path and its key.
func startObserving(t *testing.T, change func(*Config)) (*plane, *Gateway) {
	echo := bubble.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("Echo", r.URL.RequestURI()+" "+r.Header.Get("Authorization"))
		if r.URL.Query().Has("unauthorized") {
			w.WriteHeader(http.StatusUnauthorized)
		}
		w.Write(body)
		if r.URL.Path == "/v1/endless" {
			w.(http.Flusher).Flush()
			<-r.Context().Done()
		}
	}))
	t.Cleanup(echo.Close)
	p := newPlane(t)
	return p, p.start(startSim(t), func(c *Config) {
		c.Mode, c.Passthrough = settings.Observe, "sim"
		c.Upstreams[0] = settings.Upstream{Name: "sim", Wire: "openai", BaseURL: echo.URL, Key: "provider-key"}
		change(c)
	})
}

func reportSince(g *Gateway, since time.Time) *order.Report {
	return g.newResponder().ListRequests(&order.RequestsAsk{Report: &order.ReportAsk{Gateway: g.cfg.Name, Since: since}}).Report
}

func awaitReport(p *plane, g *Gateway, requests int64) (report *order.Report) {
	p.t.Helper()
	p.await(fmt.Sprint(requests, " recorded requests"), func() bool {
		report = reportSince(g, time.Time{})
		return report.Requests == requests
	})
	return report
}

// This test needs the real clock, because the report measures the gateway's own work.
func TestObserve_ChangesNothingAndReportsIt(t *testing.T) {
	t.Parallel()
	p, g := startObserving(t, func(c *Config) { c.Models[0].Versions = []settings.Version{{Version: "sim-large-0"}} })
	var want []order.CorrectionRequests
	for _, text := range []string{stopToFallback, clampOutputTo7, pinToVersionZero, phraseFilter("both", "redact"), phraseFilter("input", "hold"),
		`{"kind":"stop","params":{"level":"L5"},"scope":{"all":true},"reason":"test"}`,
		`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"]},"reason":"test"}`,
		`{"kind":"capability","params":{"disable":["tool:exec"]},"scope":{"all":true},"reason":"test"}`,
	} {
		want = append(want, order.CorrectionRequests{ID: p.apply(1, text), Requests: 3})
	}
	p.apply(1, `{"kind":"capability","params":{"clamp":{"session_steps":100}},"scope":{"all":true},"reason":"test"}`)
	p.apply(1, strings.Replace(phraseFilter("both", "block"), "forbidden", "absent", 1))
	limit := p.apply(1, `{"kind":"rate","params":{"metric":"requests","limit":1,"window":"1h"},"scope":{"all":true},"reason":"test"}`)
	want = slices.Insert(want, 0, order.CorrectionRequests{ID: limit, Requests: 2})

	body := chat("sim-large", "a  forbidden phrase", withStream, ` , "user":"u1","tools":[{"type":"function","function":{"name":"exec"}}]`)
	for range 3 {
		if a := send(t, g, chatPath, body); a.status != http.StatusOK || a.body != body {
			t.Fatalf("status %d, and the provider got %s", a.status, a.body)
		}
	}
	p.lift(1, limit)
	got := awaitReport(p, g, 3)
	if diff := cmp.Diff(want, got.Corrections); diff != "" || got.Mode != "observe" || got.WithOrg != 3 || got.WithUser != 3 || got.AddedMS.P50 <= 0 {
		t.Errorf("report %+v\n%s", got, diff)
	}
	if later := reportSince(g, time.Now().Add(time.Hour)); later.Requests != 0 {
		t.Errorf("a later period has %d requests", later.Requests)
	}
	if a := send(t, g, chatPath+"?unauthorized", body); a.status != http.StatusUnauthorized || a.body != body {
		t.Errorf("the provider's error was changed: %d %s", a.status, a.body)
	}
	if d := g.decisions.Find(send(t, g, chatPath, body).header.Get("Andon-Request-Id")); d == nil || len(d.Corrections) != len(want)-1 {
		t.Errorf("the decision lacks some of the corrections: %+v", d)
	}
	if a := send(t, g, chatPath, body, "Authorization", "Bearer wrong"); a.status != http.StatusUnauthorized || a.body == body {
		t.Errorf("a wrong API key got %d %s", a.status, a.body)
	}
}

func TestObserve_EndsNothing(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, s := newPlane(t), startSim(t)
		g := p.start(s, func(c *Config) {
			c.Mode, c.Lease, c.Models[0].OnStale = settings.Observe, 200*time.Millisecond, settings.Refuse
		})
		running := openStream(t, g, chatPath, chat("sim-large", longStream, withStream))
		running.next(t)
		p.apply(1, stopEverything)
		emergency := must(order.NewEmergency("on-call", time.Now(), time.Hour, must(correction.Parse([]byte(stopLarge)))))
		resp := must(bubble.Client(t).Post("http://"+g.AdminAddr()+"/emergency", "application/json", bytes.NewReader(must(order.Sign(emergency, p.emergency)))))
		resp.Body.Close()
		p.setSilent(true)
		p.await("an emergency order and no lease", func() bool { return g.current.Load().Emergencies == 1 && !g.HasLease() })
		if ended := g.sweep(g.current.Load()); ended != 0 || g.live.len() != 1 {
			t.Errorf("a sweep ended %d requests, and %d are running", ended, g.live.len())
		}
		if a := send(t, g, chatPath, chat("sim-large", "hello")); a.status != http.StatusOK || a.header.Get("Andon-Fallback-From") != "" {
			t.Errorf("a new request got %d %s", a.status, a.body)
		}
	})
}

func TestObserve_ServesBeforeItHasAPolicy(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for mode, want := range map[string]int{"open": http.StatusOK, "keys": http.StatusServiceUnavailable} {
			g := newPlane(t).start(startSim(t), func(c *Config) { c.Mode, c.Identity.Mode, c.Bus = settings.Observe, mode, nil })
			ready, _ := g.Ready()
			if a := send(t, g, chatPath, chat("sim-large", "hello")); a.status != want || ready != (want == http.StatusOK) || (enforcer{g}).InForce() != nil {
				t.Errorf("identity mode %s: ready %v, status %d", mode, ready, a.status)
			}
		}
	})
}

func TestObserve_PassesOnWhatItDoesNotKnow(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		requests := []struct {
			path, body, kind string
			refused          int
			needsAccount     bool
		}{
			{chatPath, chat("gpt-new", "hello"), "application/json", 404, false},
			{chatPath, `{"model":"sim-large","model":`, "application/json", 400, false},
			{chatPath, `hello`, "text/plain", 415, false},
			{"/v1/summaries?secret=1", `anything`, "text/plain", 404, true},
			{"/v1/batches", `{"input_file_id":`, "application/json", 400, true},
		}
		for _, setup := range []struct{ passthrough, account string }{{"sim", "pass"}, {"sim", ""}, {"", "pass"}} {
			p, g := startObserving(t, func(c *Config) {
				c.Passthrough, c.Upstreams[0].Account, c.MaxBody = setup.passthrough, setup.account, 1024
			})
			for _, r := range requests {
				a := send(t, g, r.path, r.body, "Content-Type", r.kind)
				if passes := setup.passthrough != "" && (!r.needsAccount || setup.account == "pass"); !passes && a.status != r.refused ||
					passes && (a.body != r.body || a.header.Get("Echo") != r.path+" Bearer [redacted]") {
					t.Errorf("%+v, %+v: got %d %s %s", setup, r, a.status, a.header.Get("Echo"), a.body)
				}
				if a := send(t, g, r.path, r.body, "Authorization", ""); a.status != http.StatusUnauthorized {
					t.Errorf("%+v without an API key: status %d", r, a.status)
				}
			}
			if a := send(t, g, "/v1/summaries", strings.Repeat("x", 1025)); a.status != http.StatusRequestEntityTooLarge {
				t.Errorf("a body over max_body got status %d", a.status)
			}
			got := awaitReport(p, g, int64(len(requests)))
			if fmt.Sprint(got.Unreadable, got.UnknownModels, got.UnknownRoutes) != "3 [{gpt-new 1}] [{POST /v1/summaries 1}]" {
				t.Errorf("%+v: report %+v", setup, got)
			}
		}
	})
}

func TestObserve_ExplainsAndReportsRoutesToTheAccount(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, g := startObserving(t, func(*Config) {})
		for _, path := range []string{"/v1/summaries", "/v1/vector_stores"} {
			if a := send(t, g, path, "{}"); !strings.Contains(a.body, "account: pass") {
				t.Errorf("%s: %d %s", path, a.status, a.body)
			}
		}
		if got := awaitReport(p, g, 2); len(got.UnknownRoutes) != 2 {
			t.Errorf("report %+v", got)
		}
	})
}

func TestObserve_StreamsAnUnknownRoute(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		_, g := startObserving(t, func(c *Config) { c.Upstreams[0].Account = "pass" })
		req := must(http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+g.Addr()+"/v1/endless", strings.NewReader("first line\n")))
		req.Header.Set("Authorization", "Bearer "+secret)
		resp := must(bubble.Client(t).Do(req))
		defer resp.Body.Close()
		if line, err := bufio.NewReader(resp.Body).ReadString('\n'); line != "first line\n" {
			t.Errorf("got %q, %v", line, err)
		}
	})
}

func TestObserve_BoundsUnknownNames(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, g := startObserving(t, func(*Config) {})
		for i := range 110 {
			if body := chat(fmt.Sprint("model-", i), "hello"); send(t, g, chatPath, body).body != body {
				t.Fatalf("request %d was changed", i)
			}
		}
		if got := awaitReport(p, g, 110).UnknownModels; len(got) != 100 || got[0] != (order.NamedRequests{Name: "(other)", Requests: 11}) {
			t.Errorf("%d unknown models, the first is %v", len(got), got[0])
		}
	})
}

func TestObserve_ItsOwnRefusalOfARouteIsNoProviderError(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, g := startObserving(t, func(*Config) {})
		if got := send(t, g, "/v1/summaries", "{}"); got.status != http.StatusNotFound {
			t.Fatalf("%+v", got)
		}
		awaitReport(p, g, 1)
		if got := g.recorder.Requests(&order.RequestsAsk{Limit: 1}).Requests[0]; got.Outcome != order.OutcomeRefused {
			t.Errorf("%+v", got)
		}
	})
}

func TestReport_LeavesOutRealRefusals(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, g := startObserving(t, func(c *Config) { c.Mode, c.Passthrough = order.ModeEnforce, "" })
		p.apply(1, `{"kind":"stop","params":{"level":"L3"},"scope":{"all":true},"reason":"test"}`)
		if got := send(t, g, chatPath, chat("sim-large", "hello")); got.status != http.StatusServiceUnavailable {
			t.Fatalf("%+v", got)
		}
		if got := awaitReport(p, g, 1).Corrections; len(got) != 0 {
			t.Errorf("%+v", got)
		}
	})
}
