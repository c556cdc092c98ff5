// Package tracing exports a gateway's requests as spans over OTLP, with the OpenTelemetry SDK. It is apart from
// package gateway because the SDK makes every program that imports it slower to link.
package tracing

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracegrpc"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	"go.opentelemetry.io/otel/sdk/resource"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"

	"andon/internal/gateway/settings"
	"andon/internal/gateway/telemetry"
	"andon/internal/lib/netproxy"
)

// schemaURL names the version of the semantic conventions that the spans follow.
const schemaURL = "https://opentelemetry.io/schemas/1.41.0"

// Start starts the exporter that a gateway's settings and the standard environment variables describe. It returns
// no tracer if they leave tracing off. Otherwise the caller has to close the sink.
func Start(ctx context.Context, g *settings.Gateway, version string, log *slog.Logger) (telemetry.Tracer, *telemetry.Sink, error) {
	exporter, err := newExporter(ctx, g.Tracing)
	if exporter == nil || err != nil {
		return nil, nil, err
	}
	service, err := resource.New(ctx, resource.WithTelemetrySDK(), resource.WithAttributes(
		attribute.String("service.name", "andon"),
		attribute.String("service.version", version),
		attribute.String("service.instance.id", g.Name),
	), resource.WithFromEnv())
	if err != nil {
		log.Warn("ignoring an invalid part of OTEL_RESOURCE_ATTRIBUTES", "error", err)
	}
	sink := telemetry.NewSink("traces", log)
	// The batcher blocks only the sink's goroutine. So spans are dropped at the sink, which counts them.
	provider := sdk.NewTracerProvider(sdk.WithResource(service),
		sdk.WithBatcher(countingExporter{exporter, sink, mentionProxy(g.Tracing)}, sdk.WithBlocking()))
	t := tracer{provider, provider.Tracer("andon", trace.WithInstrumentationVersion(version), trace.WithSchemaURL(schemaURL))}
	sink.Start(t)
	return t, sink, nil
}

// otlpVariable returns an option of the exporter from the environment, where the one for traces takes precedence.
func otlpVariable(option string) string {
	return strings.TrimSpace(cmp.Or(os.Getenv("OTEL_EXPORTER_OTLP_TRACES_"+option), os.Getenv("OTEL_EXPORTER_OTLP_"+option)))
}

// newExporter returns nil if tracing is off. The SDK reads the other variables itself, such as headers and timeouts.
func newExporter(ctx context.Context, s settings.Tracing) (sdk.SpanExporter, error) {
	endpoint := cmp.Or(s.Endpoint, otlpVariable("ENDPOINT"))
	exporters := strings.ToLower(strings.ReplaceAll(os.Getenv("OTEL_TRACES_EXPORTER"), " ", ""))
	switch {
	case endpoint == "" || exporters == "none" || strings.EqualFold(os.Getenv("OTEL_SDK_DISABLED"), "true"):
		return nil, nil
	case exporters != "" && !slices.Contains(strings.Split(exporters, ","), "otlp"):
		return nil, fmt.Errorf("OTEL_TRACES_EXPORTER is %q, but Andon supports only otlp and none", exporters)
	case !strings.HasPrefix(endpoint, "http://") && !strings.HasPrefix(endpoint, "https://"):
		return nil, errors.New("the OTLP endpoint must begin with http:// or https://, even for gRPC")
	}
	switch protocol := cmp.Or(s.Protocol, otlpVariable("PROTOCOL")); protocol {
	case "grpc":
		if s.Endpoint == "" {
			return otlptracegrpc.New(ctx)
		}
		return otlptracegrpc.New(ctx, otlptracegrpc.WithEndpointURL(s.Endpoint))
	case "", "http/protobuf", "http/json":
		if s.Endpoint == "" {
			return otlptracehttp.New(ctx)
		}
		base := strings.TrimSuffix(strings.TrimSuffix(s.Endpoint, "/"), "/v1/traces")
		return otlptracehttp.New(ctx, otlptracehttp.WithEndpointURL(base+"/v1/traces"))
	default:
		return nil, fmt.Errorf("the OTLP protocol %q is unknown: use http/protobuf, http/json or grpc", protocol)
	}
}

// mentionProxy returns the words that name the exporter's proxy in an error.
func mentionProxy(s settings.Tracing) string {
	endpoint := cmp.Or(s.Endpoint, otlpVariable("ENDPOINT"))
	if cmp.Or(s.Protocol, otlpVariable("PROTOCOL")) == "grpc" { // gRPC follows HTTPS_PROXY even without TLS.
		endpoint = strings.Replace(endpoint, "http://", "https://", 1)
	}
	return netproxy.Mention(endpoint)
}

// countingExporter reports failures to the sink, because the SDK would log each of them.
type countingExporter struct {
	sdk.SpanExporter
	sink  *telemetry.Sink
	proxy string // from mentionProxy
}

func (e countingExporter) ExportSpans(ctx context.Context, spans []sdk.ReadOnlySpan) error {
	err := e.SpanExporter.ExportSpans(ctx, spans)
	if err != nil {
		err = netproxy.ExplainAuthority(fmt.Errorf("%w%s", err, e.proxy))
	}
	e.sink.ReportLoss(len(spans), err)
	return nil
}
