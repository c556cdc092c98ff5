//go:build real

package realtest

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// tracedModels completes the section gateway of the manual's block.
const tracedModels = `  upstreams: [{name: sim, wire: all, base_url: "sim:"}]
  models: [{name: sim-large, upstream: sim}]
`

type exportedSpan struct {
	Name, Trace, Parent string
	Attributes          map[string]string
}

// Neither Debian nor conda-forge has the OpenTelemetry Collector, or a Jaeger that is recent enough for OTLP. So
// OpenTelemetry's Python SDK is the caller, and its protocol package decodes what Andon exports.
func TestOpenTelemetry_SpansContinueTheCallersTrace(t *testing.T) {
	python := filepath.Join(pythonEnvironment(t, "opentelemetry", "opentelemetry-sdk", "opentelemetry-proto"), "python")
	collector, dir := freeAddress(t), t.TempDir()
	spanFile, logFile := filepath.Join(dir, "spans"), filepath.Join(dir, "access.log")
	startProcess(t, ".", nil, python, "testdata/otlp.py", "collect", collector, spanFile).awaitReady(t, "http://"+collector)
	config := pageBlock(t, "opentelemetry.md", "telemetry", "127.0.0.1:4318", collector, "/var/log/andon/access.log", logFile)
	a := startAndon(t, config+tracedModels, "OTEL_BSP_SCHEDULE_DELAY=3600000") // Only the shutdown exports.

	const body = `{"model":"sim-large","user":"private-user","messages":[{"role":"user","content":"private text"}]}`
	call := func() (trace, span string) {
		out, err := exec.Command(python, "testdata/otlp.py", "call", a.gateway+"/v1/chat/completions", a.key, body).CombinedOutput()
		if err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		trace, span, _ = strings.Cut(strings.TrimSpace(string(out)), " ")
		return trace, span
	}
	clamp := a.correct(t, "clamp", "output_tokens=3", "sim-large")
	clampedTrace, clampedParent := call()
	stop := a.correct(t, "stop", "sim-large")
	refusedTrace, refusedParent := call()
	if out := a.run(t, "requests", "--trace", refusedTrace); !strings.Contains(out, stop) || strings.Contains(out, clampedTrace) {
		t.Errorf("andon requests --trace prints:\n%s", out)
	}
	a.stop(t)

	spans, lines := readTelemetry(t, spanFile, a.key), readTelemetry(t, logFile, a.key)
	if len(spans) != 2 || len(lines) != 2 {
		t.Fatalf("Want two spans and two lines, got:\n%q\n%q", spans, lines)
	}
	for i, want := range []exportedSpan{
		{"chat sim-large", clampedTrace, clampedParent, map[string]string{"service.name": "andon", "andon.corrections": clamp,
			"gen_ai.provider.name": "openai", "gen_ai.response.model": "sim-large", "gen_ai.usage.output_tokens": "3", "error.type": ""}},
		{"chat sim-large", refusedTrace, refusedParent, map[string]string{"andon.corrections": stop, "error.type": "refused"}},
	} {
		got := decode[exportedSpan](t, spans[i])
		if got.Name != want.Name || got.Trace != want.Trace || got.Parent != want.Parent {
			t.Errorf("Want %+v, got %s", want, spans[i])
		}
		for name, value := range want.Attributes {
			if got.Attributes[name] != value {
				t.Errorf("Want %s=%q in %s", name, value, spans[i])
			}
		}
		if !strings.Contains(lines[i], want.Trace) || !strings.Contains(lines[i], got.Attributes["andon.request.id"]) {
			t.Errorf("The line %s does not belong to the span %s", lines[i], spans[i])
		}
	}
	t.Logf("%s\n%s", spans[0], lines[0])
}

// readTelemetry returns the lines of a file, which must have neither the API key nor the word "private".
func readTelemetry(t *testing.T, path, key string) []string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil || strings.Contains(string(text), "private") || strings.Contains(string(text), key) {
		t.Fatalf("%v: %s", err, text)
	}
	return strings.Split(strings.TrimSpace(string(text)), "\n")
}

func TestOpenTelemetry_SilentCollectorBlocksNothing(t *testing.T) {
	collector, err := net.Listen("tcp", "127.0.0.1:0") // It never accepts a connection.
	if err != nil {
		t.Fatal(err)
	}
	defer collector.Close()
	a := startAndon(t, "gateway:\n"+tracedModels, "OTEL_EXPORTER_OTLP_ENDPOINT=http://"+collector.Addr().String(),
		"OTEL_EXPORTER_OTLP_TIMEOUT=3600000", "OTEL_BSP_EXPORT_TIMEOUT=3600000", "OTEL_BSP_MAX_QUEUE_SIZE=1")
	for range 9000 { // more than the gateway's queue holds
		if r := send(t, "GET", a.gateway+"/v1/models", "", bearer(a.key)); r.status != 200 {
			t.Fatalf("%+v", r)
		}
	}
	const dropped = `andon_telemetry_dropped_total{output="traces"} `
	if metrics := send(t, "GET", a.admin+"/metrics", "", nil).body; !strings.Contains(metrics, dropped) || strings.Contains(metrics, dropped+"0\n") {
		t.Error("No span is counted as dropped.")
	}
	a.stop(t)
}
