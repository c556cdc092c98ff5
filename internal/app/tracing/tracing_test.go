package tracing_test

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	collector "go.opentelemetry.io/proto/otlp/collector/trace/v1"
	common "go.opentelemetry.io/proto/otlp/common/v1"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"andon/internal/app/tracing"
	"andon/internal/gateway/settings"
	"andon/internal/gateway/telemetry"
	"andon/internal/wire"
)

// fakeCollector receives OTLP over HTTP and over gRPC.
type fakeCollector struct {
	collector.UnimplementedTraceServiceServer
	exports chan *collector.ExportTraceServiceRequest
}

func (c *fakeCollector) Export(_ context.Context, r *collector.ExportTraceServiceRequest) (*collector.ExportTraceServiceResponse, error) {
	c.exports <- r
	return &collector.ExportTraceServiceResponse{}, nil
}

func (c *fakeCollector) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	export := new(collector.ExportTraceServiceRequest)
	if r.URL.Path != "/v1/traces" || r.Header.Get("Tenant") != "acme" || proto.Unmarshal(body, export) != nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	c.exports <- export
}

func startCollector(t *testing.T) (c *fakeCollector, httpURL, grpcURL string) {
	c = &fakeCollector{exports: make(chan *collector.ExportTraceServiceRequest, 10)}
	web, rpc := httptest.NewServer(c), grpc.NewServer()
	t.Cleanup(web.Close)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	collector.RegisterTraceServiceServer(rpc, c)
	go rpc.Serve(listener)
	t.Cleanup(rpc.Stop)
	return c, web.URL, "http://" + listener.Addr().String()
}

// setVariables replaces all OTEL_ variables by the assignments in text, which leaves out that prefix.
func setVariables(t *testing.T, text string) {
	for _, assignment := range os.Environ() {
		if name, _, _ := strings.Cut(assignment, "="); strings.HasPrefix(name, "OTEL_") {
			t.Setenv(name, "")
		}
	}
	for assignment := range strings.FieldsSeq(text) {
		name, value, _ := strings.Cut(assignment, "=")
		t.Setenv("OTEL_"+name, value)
	}
}

func start(t *testing.T, s settings.Tracing, log io.Writer) (telemetry.Tracer, *telemetry.Sink) {
	tracer, sink, err := tracing.Start(t.Context(), &settings.Gateway{Name: "gw-1", Tracing: s}, "test", slog.New(slog.NewTextHandler(log, nil)))
	if err != nil || tracer == nil {
		t.Fatalf("tracing is off: %v", err)
	}
	return tracer, sink
}

func readStrings(attributes []*common.KeyValue) map[string]string {
	values := map[string]string{}
	for _, a := range attributes {
		if list := a.Value.GetArrayValue().GetValues(); len(list) == 1 {
			values[a.Key] = "[" + list[0].GetStringValue() + "]"
		} else if _, isInt := a.Value.Value.(*common.AnyValue_IntValue); !isInt {
			values[a.Key] = a.Value.GetStringValue()
		}
	}
	return values
}

func TestTracingStart_ExportsSpansAtShutdown(t *testing.T) {
	c, httpURL, grpcURL := startCollector(t)
	for _, way := range []struct {
		setting   settings.Tracing
		variables string
	}{
		{settings.Tracing{Endpoint: httpURL + "/"}, "EXPORTER_OTLP_ENDPOINT=" + httpURL + "/wrong"},
		{settings.Tracing{Endpoint: httpURL + "/v1/traces"}, ""},
		{settings.Tracing{Endpoint: grpcURL, Protocol: "grpc"}, ""},
		{settings.Tracing{}, "TRACES_EXPORTER=otlp EXPORTER_OTLP_ENDPOINT=" + httpURL},
		{settings.Tracing{}, "EXPORTER_OTLP_TRACES_ENDPOINT=" + httpURL + "/v1/traces"},
		{settings.Tracing{}, "EXPORTER_OTLP_PROTOCOL=grpc EXPORTER_OTLP_ENDPOINT=" + grpcURL},
	} {
		setVariables(t, "EXPORTER_OTLP_HEADERS=tenant=acme SERVICE_NAME=edge RESOURCE_ATTRIBUTES=region=eu "+way.variables)
		tracer, sink := start(t, way.setting, t.Output())
		parent := telemetry.Context{TraceID: [16]byte{1}, SpanID: [8]byte{2}, Flags: 1, State: []string{"a=1", "b=2"}}
		span, own := tracer.Start(parent, time.Unix(10, 0))
		sink.Add(&telemetry.Request{Span: span, Operation: "chat", Provider: "openai", ErrorType: "cut", Usage: wire.Usage{Input: 7},
			Model: "large", Corrections: []string{"c-1"}, At: time.Unix(12, 0)})
		sink.Close(t.Context())
		if len(c.exports) != 1 {
			t.Fatalf("%+v: %d exports", way, len(c.exports))
		}
		export := (<-c.exports).ResourceSpans[0]
		if r := readStrings(export.Resource.Attributes); r["service.name"] != "edge" || r["region"] != "eu" {
			t.Errorf("%+v: resource %v", way, r)
		}
		got := export.ScopeSpans[0].Spans[0]
		want := map[string]string{"gen_ai.operation.name": "chat", "gen_ai.provider.name": "openai",
			"gen_ai.request.model": "large", "error.type": "cut", "andon.corrections": "[c-1]"}
		continues := [16]byte(got.TraceId) == parent.TraceID && [8]byte(got.ParentSpanId) == parent.SpanID &&
			[8]byte(got.SpanId) == own.SpanID && got.TraceState == "a=1,b=2"
		if !continues || got.Name != "chat large" || got.EndTimeUnixNano-got.StartTimeUnixNano != 2e9 ||
			got.Status.Code.String() != "STATUS_CODE_ERROR" || !maps.Equal(readStrings(got.Attributes), want) || len(got.Attributes) != 6 {
			t.Errorf("%+v: span %v", way, got)
		}
	}
}

func TestTracingStart_VariablesThatLeaveTracingOff(t *testing.T) {
	_, url, _ := startCollector(t)
	on := "EXPORTER_OTLP_ENDPOINT=" + url
	for variables, invalid := range map[string]bool{
		"":                                    false,
		on + " SDK_DISABLED=TRUE":             false,
		on + " TRACES_EXPORTER=none":          false,
		on + " TRACES_EXPORTER=zipkin":        true,
		on + " EXPORTER_OTLP_PROTOCOL=thrift": true,
		strings.Replace(on, "http://", "", 1): true,
	} {
		setVariables(t, variables)
		tracer, sink, err := tracing.Start(t.Context(), &settings.Gateway{}, "test", slog.New(slog.DiscardHandler))
		if tracer != nil || sink != nil || (err != nil) != invalid {
			t.Errorf("%q: tracer %v, error %v", variables, tracer, err)
		}
	}
}

func TestTracingTracer_FollowsTheSampler(t *testing.T) {
	_, url, _ := startCollector(t)
	for _, c := range []struct {
		variables string
		parent    telemetry.Context
		sampled   bool
	}{
		{"", telemetry.Context{}, true},
		{"", telemetry.Context{TraceID: [16]byte{1}, SpanID: [8]byte{1}, State: []string{"malformed"}}, false},
		{"TRACES_SAMPLER=always_on", telemetry.Context{TraceID: [16]byte{1}, SpanID: [8]byte{1}}, true},
		{"TRACES_SAMPLER=traceidratio TRACES_SAMPLER_ARG=0", telemetry.Context{}, false},
	} {
		setVariables(t, c.variables)
		tracer, sink := start(t, settings.Tracing{Endpoint: url}, t.Output())
		if _, own := tracer.Start(c.parent, time.Now()); own.Sampled() != c.sampled || own.SpanID == [8]byte{} || own.State != nil {
			t.Errorf("%+v: got %+v", c, own)
		}
		sink.Close(t.Context())
	}
}

func TestTracingStart_FailingCollectorIsLoggedOnce(t *testing.T) {
	_, url, _ := startCollector(t) // It refuses exports without the header Tenant.
	setVariables(t, "BSP_MAX_EXPORT_BATCH_SIZE=1")
	var log bytes.Buffer
	tracer, sink := start(t, settings.Tracing{Endpoint: url}, &log)
	for range 5 {
		span, _ := tracer.Start(telemetry.Context{}, time.Now())
		sink.Add(&telemetry.Request{Span: span})
	}
	sink.Close(t.Context())
	if strings.Count(log.String(), "\n") != 1 {
		t.Errorf("log: %s", &log)
	}
}
