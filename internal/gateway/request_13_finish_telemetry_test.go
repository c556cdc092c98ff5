package gateway

import (
	"context"
	"encoding/json/v2"
	"io"
	"log/slog"
	"net/http"
	"reflect"
	"strings"
	"testing"
	"time"

	"andon/correction"
	"andon/internal/domain/record"
	"andon/internal/gateway/catalog"
	"andon/internal/gateway/telemetry"
	"andon/internal/lib/testx"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

const (
	callerTrace  = "0af7651916cd43dd8448eb211c80319c"
	callerParent = "00-" + callerTrace + "-b7ad6b7169203331-01"
)

// requestChannel is a telemetry.Writer whose requests a test can wait for.
type requestChannel chan telemetry.Request

func (ch requestChannel) Close(context.Context) error { return nil }

func (ch requestChannel) Write(requests []telemetry.Request) (int, error) {
	for _, r := range requests {
		ch <- r
	}
	return 0, nil
}

func (ch requestChannel) next(t *testing.T) (r telemetry.Request) {
	t.Helper()
	select {
	case r = <-ch:
	case <-time.After(generous):
		t.Fatal("no request was exported")
	}
	return r
}

func startSink(t *testing.T, name string) (*telemetry.Sink, requestChannel) {
	sink, ch := telemetry.NewSink(name, slog.New(slog.DiscardHandler)), make(requestChannel, 100)
	sink.Start(ch)
	testx.Cleanup(t, func() { sink.Close(context.Background()) })
	return sink, ch
}

// fixedTracer gives every span the ID 0100000000000000, and samples it unless its parent is not sampled.
type fixedTracer struct{}

func (fixedTracer) End(*telemetry.Request) {}

func (f fixedTracer) Start(c telemetry.Context, _ time.Time) (telemetry.Span, telemetry.Context) {
	if c.TraceID == [16]byte{} {
		c.TraceID, c.Flags = [16]byte{2}, 1
	}
	c.SpanID = [8]byte{1}
	return f, c
}

func TestAccessLog_AgreesWithTheRecord(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		sink, lines := startSink(t, "access_log")
		g := p.start(startSim(t), func(c *Config) { c.Telemetry.AccessLog = sink })
		const path = "/v1/chat/completions"
		expect := func(outcome, errorType, responseModel string, corrections ...string) {
			t.Helper()
			r := lines.next(t)
			if r.Outcome != outcome || r.ErrorType != errorType || r.ResponseModel != responseModel || r.Operation != "chat" ||
				!reflect.DeepEqual(r.Corrections, corrections) {
				t.Fatalf("got %+v, want %s with the corrections %v", r, outcome, corrections)
			}
			want := g.recorder.Request(r.ID)
			want.Gateway, want.User, want.At, want.TookMS = "gw-1", order.Pseudonym(want.User), r.At, r.TookMS
			if got, want := must(json.Marshal(r.RecordedRequest)), must(json.Marshal(want)); string(got) != string(want) {
				t.Errorf("logged   %s\nrecorded %s", got, want)
			}
			for _, private := range []string{"private", secret} {
				if line := string(must(json.Marshal(r))); strings.Contains(line, private) {
					t.Errorf("%q is in %s", private, line)
				}
			}
		}
		send(t, g, path+"?token=private", chat("sim-small", "private", `,"user":"private"`), "Traceparent", callerParent)
		expect("served", "", "sim-small")
		send(t, g, path, chat("sim-small", "sim: error=503"))
		expect("failed", "provider_failed", "")
		clamp := p.apply(1, clampAll(`"output_tokens":3`))
		send(t, g, path, chat("sim-small", "private", `,"stream":true`))
		expect("changed", "", "sim-small", clamp)
		p.lift(1, clamp)
		running := openStream(t, g, path, streamed[0].body)
		running.next(t)
		stop := p.apply(1, `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"reason":"private"}`)
		running.rest(t)
		expect("cut", "cut", "sim-large", stop)
		send(t, g, path, chat("sim-large", "private"))
		expect("fallback", "", "sim-small", stop)
		block := p.apply(1, `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-small"]},"reason":"private"}`)
		send(t, g, path, chat("sim-small", "private"))
		expect("refused", "refused", "", block)
	})
}

func TestAccessLog_RequestsThatWereNotDecided(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		sink, lines := startSink(t, "access_log")
		g := newPlane(t).start(startSim(t), func(c *Config) { c.Telemetry.AccessLog, c.Record.Requests = sink, 0 })
		for _, c := range []struct{ path, body, key, code string }{
			{"/v1/chat/completions", chat("sim-small", "hello"), "private", "invalid_api_key"},
			{"/v1/chat/completions", chat("private", "hello"), secret, "model_not_found"},
			{"/v1/private", "{}", secret, "unknown_route"},
			{"/v1/batches/private/cancel", "", "private", "invalid_api_key"},
		} {
			a := send(t, g, c.path, c.body, "Authorization", "Bearer "+c.key)
			r := lines.next(t)
			line := string(must(json.Marshal(r)))
			if r.Outcome != "refused" || r.Status != a.status || r.Code != c.code || r.ErrorType != c.code || strings.Contains(line, "private") {
				t.Errorf("%s: %s", c.path, line)
			}
		}
	})
}

func TestTracing_ProviderContinuesTheSpan(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		pr := newProvider(t, func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, `{"choices":[]}`) })
		sink, spans := startSink(t, "traces")
		g := newPlane(t).start(startSim(t), func(c *Config) {
			toProvider(pr, "")(c)
			c.Telemetry = telemetry.Outputs{Tracer: fixedTracer{}, Traces: sink}
		})
		const newTrace = "02000000000000000000000000000000"
		for _, c := range []struct{ parent, trace, flags, state string }{
			{"00-" + callerTrace + "-b7ad6b7169203331-00", callerTrace, "00", "acme=1"},
			{callerParent, callerTrace, "01", "acme=1"},
			{"malformed", newTrace, "01", ""},
		} {
			a := send(t, g, "/v1/chat/completions", chat("sim-large", "hello"), "Traceparent", c.parent, "Tracestate", "acme=1")
			got, _ := pr.last()
			want := []string{"00-" + c.trace + "-0100000000000000-" + c.flags}
			if !reflect.DeepEqual(got.Header["Traceparent"], want) || strings.Join(got.Header["Tracestate"], ",") != c.state {
				t.Errorf("%s: the provider got %v", c.parent, got.Header)
			}
			if c.flags == "01" {
				if r := spans.next(t); r.ID != a.header.Get("Andon-Request-Id") || r.TraceID != c.trace {
					t.Errorf("%s: exported %+v", c.parent, r)
				}
			}
		}
	})
}

func TestTracing_OffPassesAndRecordsTheCallersTrace(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		pr := newProvider(t, func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, `{"choices":[]}`) })
		p := newPlane(t)
		g := p.start(startSim(t), toProvider(pr, ""))
		send(t, g, "/v1/chat/completions", chat("sim-large", "hello"))
		a := send(t, g, "/v1/chat/completions", chat("sim-large", "hello"), "Traceparent", callerParent)
		if got, _ := pr.last(); got.Header.Get("Traceparent") != callerParent {
			t.Errorf("the provider got %v", got.Header)
		}
		p.await("both records", func() bool { return g.recorder.Requests(&order.RequestsAsk{}).Total == 2 })
		found := about[order.Requests](t, p, order.SubjectRequests, order.RequestsAsk{TraceID: callerTrace, Limit: 10})
		if found.Total != 1 || found.Requests[0].ID != a.header.Get("Andon-Request-Id") || found.Requests[0].TraceID != callerTrace {
			t.Errorf("found %+v", found)
		}
	})
}

func TestTracing_OffAllocatesNothing(t *testing.T) {
	m := &catalog.Model{Name: "sim-large", CountsAs: "sim-large"}
	c := &call{began: time.Now(), asked: m, model: m, req: correction.Request{Org: "acme", Users: []string{"u-1"}}}
	for _, header := range []http.Header{{}, {"Traceparent": {callerParent}, "Tracestate": {"acme=1"}}} {
		x := newExchange()
		x.g = &Gateway{recorder: record.New(record.Config{}, record.NewPseudonyms([]byte("secret"), nil))}
		x.r = &http.Request{Header: header}
		if n := testx.AllocsPerRun(t, 1000, func() { x.beginTrace(c); x.reportRequest(c) }); n > 0 {
			t.Errorf("%v allocations with the headers %v", n, header)
		}
	}
}

func TestTracing_UpstreamCanDropTheHeaders(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		pr := newProvider(t, fine)
		sink, _ := startSink(t, "traces")
		g := newPlane(t).start(startSim(t), func(c *Config) {
			toProvider(pr, "")(c)
			c.Upstreams[0].DropHeaders = []string{"traceparent", "tracestate"}
			c.Telemetry = telemetry.Outputs{Tracer: fixedTracer{}, Traces: sink}
		})
		send(t, g, "/v1/chat/completions", chat("sim-large", "hello"), "Traceparent", callerParent, "Tracestate", "acme=1")
		if got, _ := pr.last(); got.Header["Traceparent"] != nil || got.Header["Tracestate"] != nil {
			t.Errorf("the provider got %v", got.Header)
		}
	})
}

func TestAccessLog_LargeRequestsAreDescribedLikeSmallOnes(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		pr := newProvider(t, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "text/event-stream")
			io.WriteString(w, strings.Repeat(textEvent("word "), 20))
			w.(http.Flusher).Flush()
			io.WriteString(w, `data: {"choices":[],"usage":{"prompt_tokens":1,"completion_tokens":10}}`+"\n\ndata: [DONE]\n\n")
		})
		sink, lines := startSink(t, "access_log")
		g := newPlane(t).start(startSim(t), func(c *Config) { toProvider(pr, "")(c); c.Telemetry.AccessLog = sink })
		for _, size := range []int{1, 2 * bufferSize} {
			send(t, g, chatPath, chat("sim-large", strings.Repeat("x", size), `,"stream":true,"n":2`))
			if r := lines.next(t); !r.Stream || r.OutputTokens != 20 { // The provider has counted only one of two choices.
				t.Errorf("%d bytes: got %+v", size, r)
			}
		}
	})
}
