package gateway

import (
	"io"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"andon/correction"
	"andon/internal/domain/limit"
	"andon/internal/lib/testx/bubble"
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
		failure                 string // the cause in upstream.failing, and its fault if it has one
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
			metric: "failed", record: order.OutcomeFailed, traffic: "failed", failure: "503"},
		{name: "model withdrawn", prompt: "sim: error=404",
			metric: "failed", record: order.OutcomeFailed, traffic: "failed", failure: "404 withdrawn"},
		{name: "invalid request", prompt: "sim: error=400", metric: "ok", record: order.OutcomeServed, traffic: "served"},
		{name: "error event", prompt: "sim: error=500 after=2", more: withStream,
			metric: "failed", record: order.OutcomeFailed, traffic: "failed", failure: "error_event"},
		{name: "no response", prompt: "sim: cut=0",
			metric: "broken", record: order.OutcomeFailed, traffic: "failed", failure: "unreachable"},
		{name: "stream breaks off", prompt: "sim: cut=3 interval=20ms", more: withStream,
			metric: "broken", record: order.OutcomeFailed, traffic: "failed", failure: "broke_off"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			bubble.Run(t, func(t *testing.T) {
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
				if tc.failure != "" {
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
		})
	}
}

// useUpLimits counts one request under each rate limit in force, without sending a request.
func useUpLimits(g *Gateway) {
	g.current.Load().Policy.Each(func(r *correction.Rule) bool {
		if p := r.Correction.Params; p.Limit != nil {
			key := bucketOf(r.Counter(), r.Correction, &correction.Request{Org: "acme", Key: "k-1"})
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
	bubble.Run(t, func(t *testing.T) {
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
	})
}

// Routers and self-hosted servers report errors in many ways. Each response reaches the caller unchanged.
func TestOutcome_ErrorsOfCompatibleServers(t *testing.T) {
	t.Parallel()
	const chunk = `data: {"choices":[{"index":0,"delta":{"content":"It "}}]}` + "\n\n"
	for _, tc := range []struct {
		name, path, more string
		status           int
		body             string
		failure, refusal string
	}{
		{name: "status 200", status: 200, body: `{"error":{"message":"the router failed","code":502}}`, failure: "error_event"},
		{name: "in a stream", more: withStream, status: 200, failure: "error_event",
			body: chunk + `data: {"error":{"message":"x","type":"InternalServerError","code":500}}` + "\n\ndata: [DONE]\n\n"},
		{name: "empty body", status: 200, failure: "incomplete"},
		{name: "text of a proxy", status: 200, body: "upstream connect error", failure: "incomplete"},
		{name: "stream without an end", more: withStream, status: 200, body: chunk + ": ping\n\n", failure: "incomplete"},
		{name: "stream without [DONE]", more: withStream, status: 200, body: chunk + `data: {"choices":[{"delta":{},"finish_reason":"stop"}]}` + "\n\n"},
		{name: "long first event only", path: "/v1/responses", more: withStream, status: 200, failure: "incomplete",
			body: "event: response.created\ndata: {\"type\":\"response.created\",\"x\":\"" + strings.Repeat("x", 600) + "\"}\n\n"},
		{name: "named event", more: withStream, status: 200, body: chunk + "event: error\ndata: it failed\n\n", failure: "error_event"},
		{name: "error field", more: withStream, status: 200, body: chunk + `error: {"code":500}` + "\n\n", failure: "error_event"},
		{name: "caller's fault in a stream", more: withStream, status: 200, body: `data: {"error":{"type":"BadRequestError","code":400}}` + "\n\n"},
		{name: "unknown error with status 400", status: 400, body: `{"error":"no"}`},
		{name: "missing earlier response", path: "/v1/responses", more: `,"previous_response_id":"resp_1"`, status: 404,
			body: `{"error":{"message":"Previous response not found."}}`},
		{name: "missing model of a later turn", path: "/v1/responses", more: `,"previous_response_id":"resp_1"`, status: 404,
			body: `{"error":{"code":"model_not_found"}}`, failure: "404 withdrawn"},
		{name: "safety block", status: 403, body: `{"error":{"code":"misalignment_policy_violation"}}`, refusal: "misalignment_policy_violation"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			bubble.Run(t, func(t *testing.T) {
				pr := newProvider(t, func(w http.ResponseWriter, _ *http.Request) {
					if tc.more == withStream {
						w.Header().Set("Content-Type", "text/event-stream")
					}
					w.WriteHeader(tc.status)
					io.WriteString(w, tc.body)
				})
				p := newPlane(t)
				signals := p.signals()
				g, stop := p.launch(startSim(t), toProvider(pr, "the-providers-key"))
				defer stop()
				path, request := chatPath, chat("sim-large", "hello", tc.more)
				if tc.path != "" {
					path, request = tc.path, `{"model":"sim-large","input":"hello"`+tc.more+`}`
				}
				if a := send(t, g, path, request); a.status != tc.status || a.body != tc.body {
					t.Errorf("the caller got %d %q", a.status, a.body)
				}
				failures, refusals, errors := map[string]int64{}, map[string]int64{}, 0
				if tc.failure != "" {
					failures["provider:sim "+tc.failure], errors = 1, 1
				}
				if tc.refusal != "" {
					refusals["provider:sim "+tc.refusal] = 1
				}
				all := signals(stop)
				wantCounts(t, all, signaltype.UpstreamFailing, failures)
				wantCounts(t, all, signaltype.ProviderRefused, refusals)
				if !strings.Contains(metricsOf(g), "\nandon_upstream_errors_total "+strconv.Itoa(errors)+"\n") {
					t.Errorf("counters = %q", outcomeCounters.FindAllString(metricsOf(g), -1))
				}
			})
		})
	}
}
