package gateway

import (
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/correction"
	"andon/internal/gateway/limit"
	"andon/order"
	"andon/signaltype"
)

// Every report about a request reads one outcome, so they all tell the same story.
func TestOutcome_ReportsAgree(t *testing.T) {
	t.Parallel()
	const (
		oneRequest   = `{"kind":"rate","params":{"metric":"requests","limit":1,"window":"1h"},"scope":{"all":true},"reason":"test"}`
		filterOutput = `{"kind":"capability","params":{"filter":{"direction":"output","detector":"patterns",` +
			`"patterns":["banana"],"action":"block"}},"scope":{"models":["sim-small"]},"reason":"test"}`
	)
	for _, tc := range []struct {
		name, prompt, more string
		before             []string                       // corrections in force
		during             func(p *plane, body io.Closer) // after the response has begun

		metric, record, traffic string
		failure                 string // the cause in upstream.failing
		fallback                bool
	}{
		{name: "served", prompt: "hello", metric: "ok", record: order.OutcomeServed, traffic: "served"},
		{name: "fallback", prompt: "hello", before: []string{stopToFallback},
			metric: "ok", record: order.OutcomeFallback, traffic: "fallback", fallback: true},
		{name: "fallback withheld", prompt: `sim: text="a banana"`, before: []string{stopToFallback, filterOutput},
			metric: "refused", record: order.OutcomeRefused, traffic: "refused"},
		{name: "refused", prompt: "hello", before: []string{stopEverything},
			metric: "refused", record: order.OutcomeRefused, traffic: "refused"},
		{name: "limited", prompt: "hello", before: []string{oneRequest},
			metric: "refused", record: order.OutcomeRefused, traffic: "limited"},
		{name: "cut", prompt: longStream, more: withStream,
			during: func(p *plane, _ io.Closer) { p.apply(1, stopEverything) },
			metric: "cut", record: order.OutcomeCut, traffic: "cut"},
		{name: "client gone", prompt: longStream, more: withStream,
			during: func(_ *plane, body io.Closer) { body.Close() },
			metric: "client_gone", record: order.OutcomeClientGone, traffic: "broken"},
		{name: "error status", prompt: "sim: error=503",
			metric: "ok", record: order.OutcomeFailed, traffic: "failed", failure: "503"},
		{name: "error event", prompt: "sim: error=500 after=2", more: withStream,
			metric: "ok", record: order.OutcomeFailed, traffic: "failed", failure: "error_event"},
		{name: "no response", prompt: "sim: cut=0",
			metric: "broken", record: order.OutcomeFailed, traffic: "failed", failure: "unreachable"},
		{name: "stream breaks off", prompt: "sim: cut=3 interval=20ms", more: withStream,
			metric: "broken", record: order.OutcomeFailed, traffic: "failed", failure: "broke_off"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			p := newPlane(t)
			signals := p.signals()
			g, stop := p.launch(startSim(t), nil)
			defer stop()
			for _, c := range tc.before {
				p.apply(1, c)
			}
			useUpLimits(g)
			s := openStream(t, g, chatPath, chat("sim-large", tc.prompt, tc.more))
			if tc.during != nil {
				tc.during(p, s.resp.Body)
			}
			s.rest(t)

			var recorded []order.RecordedRequest
			p.await("the record of the request", func() bool {
				recorded = about[order.Requests](t, p, order.SubjectRequests, order.RequestsAsk{Limit: 10}).Requests
				return len(recorded) == 1
			})
			if r := recorded[0]; r.Outcome != tc.record || r.Status != s.resp.StatusCode {
				t.Errorf("recorded as %s with status %d, want %s with %d", r.Outcome, r.Status, tc.record, s.resp.StatusCode)
			}
			if got := s.resp.Header.Get("Andon-Fallback-From") != ""; got != tc.fallback {
				t.Errorf("Andon-Fallback-From is set: %v, want %v", got, tc.fallback)
			}

			want := []string{`andon_requests_total{outcome="` + tc.metric + `",wire="openai"} 1`}
			if tc.fallback {
				want = slices.Insert(want, 0, "andon_fallbacks_total 1")
			}
			if tc.metric == "broken" {
				want = append(want, "andon_upstream_errors_total 1")
			}
			if got := outcomeCounters.FindAllString(metricsOf(g), -1); !slices.Equal(got, want) {
				t.Errorf("counters = %q, want %q", got, want)
			}

			all, failures := signals(stop), map[string]int64{}
			if tc.failure != "" {
				failures["provider:sim "+tc.failure] = 1
			}
			wantCounts(t, all, signaltype.UpstreamFailing, failures)
			wantCounts(t, all, signaltype.TrafficCalls, map[string]int64{"traffic " + tc.traffic: 1})
		})
	}
}

// useUpLimits counts one request under each rate limit in force, without sending a request.
func useUpLimits(g *Gateway) {
	g.current.Load().policy.Each(func(r *correction.Rule) bool {
		if p := r.Correction.Params; p.Limit != nil {
			key := bucketOf(r, &correction.Request{Org: "acme", Key: "k-1"})
			g.limits.Reserve(key, limit.Spec{Limit: *p.Limit, Window: time.Duration(p.Window)}, g.limits.Now(g.clock.Mono()), 1, false)
		}
		return true
	})
}

// outcomeCounters matches the counters of outcomes that are not zero.
var outcomeCounters = regexp.MustCompile(`(?m)^andon_(requests|fallbacks|upstream_errors)_total\S* [1-9].*$`)

// A request that is sent to its fallback twice is still one request.
func TestOutcome_RepeatedFallbackCountsOnce(t *testing.T) {
	t.Parallel()
	var pr *provider
	pr = newProvider(t, func(w http.ResponseWriter, _ *http.Request) {
		if _, body := pr.last(); strings.Contains(body, `"max_tokens"`) {
			w.WriteHeader(http.StatusBadRequest)
		}
		io.WriteString(w, `{"message":"use max_completion_tokens"}`)
	})
	p := newPlane(t)
	g := p.start(startSim(t), toProvider(pr, ""))
	p.apply(1, stopToFallback)
	p.apply(1, clampOutputTo7)
	if a := send(t, g, chatPath, chat("sim-large", "hello")); a.status != http.StatusOK {
		t.Fatalf("status %d: %s", a.status, a.body)
	}
	if !strings.Contains(metricsOf(g), "\nandon_fallbacks_total 1\n") {
		t.Errorf("counters = %q", outcomeCounters.FindAllString(metricsOf(g), -1))
	}
}
