package app

import (
	"encoding/json/v2"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"andon/api"
	"andon/internal/lib/golden"
	"andon/internal/lib/logstream"
	"andon/internal/lib/testx/bubble"
)

// metricsWhen returns the metrics as soon as they meet a condition.
func (in *installation) metricsWhen(what string, met func(map[string]api.Distribution) bool) (api.Metrics, map[string]api.Distribution) {
	in.t.Helper()
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(20 * time.Millisecond) {
		var m api.Metrics
		in.command(in.a.OperatorToken, http.MethodGet, "/metrics", "", &m)
		byName := map[string]api.Distribution{}
		for _, d := range m.Real.Distributions {
			byName[d.Name] = d
		}
		if met(byName) {
			return m, byName
		}
		if time.Now().After(deadline) {
			in.t.Fatalf("waited in vain for %s: %+v", what, m.Real)
		}
	}
}

// This test needs the real clock, because it measures how long work takes.
func TestMetricsOfAnIncidentSurviveARestart(t *testing.T) {
	t.Parallel()
	in := install(t)
	op, key := in.a.OperatorToken, in.d.CallerKey
	other := in.key(`{"org":"globex"}`)
	in.expect("before the signal", 200, key, "sim-large")
	time.Sleep(5 * time.Millisecond) // the record rounds the duration of a call
	in.command(op, http.MethodPost, "/signals", `{"type":"drift","source":"monitor","title":"drift"}`, nil)
	for range 3 {
		in.expect("exposed", 200, key, "sim-large")
		in.expect("outside of the scope", 200, other, "sim-large")
	}
	in.command(op, http.MethodPost, "/incidents", `{"title":"drift","cases":["t-1"],"severity":"SEV-4"}`, nil)
	in.command(op, http.MethodPost, "/corrections", `{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"]},"reason":"r","incident":"i-1"}`, nil)
	in.expect("blocked", 403, key, "sim-large")
	in.metricsWhen("the effect", func(d map[string]api.Distribution) bool {
		return d["effect"].Count == 1 && d["verify"].Count == 1 && d["restore"].Pending == 1
	})
	in.command(op, http.MethodPost, "/corrections/c-1/lift", `{"reason":"a false alarm"}`, nil)
	in.expect("after the lift", 200, key, "sim-large")
	in.command(op, http.MethodPost, "/incidents/i-1/close", `{"reason":"false_positive","text":"the monitor was wrong"}`, nil)
	in.command(op, http.MethodPost, "/signals", `{"type":"drift","source":"monitor","title":"drift","exercise":true}`, nil)
	in.command(op, http.MethodPost, "/cases/t-2/assess", `{"text":"seen"}`, nil)

	before, byName := in.metricsWhen("the exposure", func(d map[string]api.Distribution) bool { return d["exposure"].Count == 1 })
	for name, d := range byName {
		if d.Count != 1 || d.Sum <= 0 || d.Pending+d.Unknown != 0 {
			t.Errorf("%s: %+v", name, d)
		}
	}
	if x := byName["exposure"].Worst[0]; x.Value != 3 || x.Note != "" || before.Exercises.Distributions[1].Count != 1 {
		t.Errorf("exposure %+v, exercises %+v", x, before.Exercises)
	}
	if out := in.printed("incidents", "metrics", "--since", "1d"); !strings.Contains(out, "1 of 1 assessed, above the threshold of 20%") {
		t.Error(out)
	}
	if out := in.printed("incidents", "metrics", "verify"); !strings.Contains(out, "until Andon verified it") || !strings.Contains(out, "c-1") {
		t.Error(out)
	}

	if err := in.a.Stop(bounded(t)); err != nil {
		t.Fatal(err)
	}
	again, err := newApp(t, in.a.started, Control, nil)
	if err == nil {
		err = again.Start(bounded(t))
	}
	if err != nil {
		t.Fatal(err)
	}
	defer again.Stop(bounded(t))
	want, _ := json.Marshal(before)
	if _, _, got := in.do(http.MethodGet, again.ControlURL()+"/api/v1/metrics", op, ""); strings.TrimSpace(got) != string(want) {
		t.Errorf("before the restart:\n%s\nafter it:\n%s", want, got)
	}
}

// The exposure of a model is what it has answered, whichever model was called.
func TestExposureCountsCallsThatWentToAFallback(t *testing.T) {
	for scope, want := range map[string]float64{`{"models":["sim-small"]}`: 3, `{"models":["sim-large"]}`: 1, `{"orgs":["acme"]}`: 4} {
		t.Run(scope, func(t *testing.T) {
			t.Parallel()
			bubble.Run(t, func(t *testing.T) {
				in := install(t)
				op, key := in.a.OperatorToken, in.d.CallerKey
				in.command(op, http.MethodPost, "/signals", `{"type":"drift","source":"monitor","title":"drift"}`, nil)
				in.expect("before the stop", 200, key, "sim-large")
				in.command(op, http.MethodPost, "/corrections", `{"kind":"stop","params":{"level":"L3"},"fallback":"sim-small","scope":{"models":["sim-large"]},"reason":"r"}`, nil)
				in.expect("called", 200, key, "sim-small")
				for range 2 {
					in.expect("as a fallback", 200, key, "sim-large")
				}
				time.Sleep(5 * time.Millisecond) // the record rounds the duration of a call
				in.command(op, http.MethodPost, "/incidents", `{"title":"drift","cases":["t-1"],"severity":"SEV-4"}`, nil)
				in.command(op, http.MethodPost, "/corrections", `{"kind":"access","params":{"mode":"block"},"scope":`+scope+`,"reason":"r","incident":"i-1"}`, nil)
				_, byName := in.metricsWhen("the exposure", func(d map[string]api.Distribution) bool { return d["exposure"].Count == 1 })
				if got := byName["exposure"].Worst[0]; got.Value != want || got.Note != "" {
					t.Errorf("exposure %+v, want %v", got, want)
				}
			})
		})
	}
}

// TestDashboard_MetricsExist also checks the labels that the dashboard uses.
func TestDashboard_MetricsExist(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		const prompt = `"sim: tokens=3"`
		for path, body := range map[string]string{
			"/v1/chat/completions": `{"model":"sim-large","stream":true,"stream_options":{"include_usage":true},"messages":[{"role":"user","content":` + prompt + `}]}`,
			"/v1/embeddings":       `{"model":"sim-large","input":"x"}`,
			"/v1/messages":         `{"model":"sim-large","max_tokens":9,"messages":[{"role":"user","content":` + prompt + `}]}`,
			"/v1beta/models/sim-large:generateContent": `{"contents":[{"role":"user","parts":[{"text":` + prompt + `}]}]}`,
		} {
			if status, _, answer := in.do(http.MethodPost, in.a.GatewayURL()+path, in.d.CallerKey, body); status != http.StatusOK {
				t.Fatal(path, status, answer)
			}
		}
		in.command(in.a.OperatorToken, http.MethodPost, "/corrections", `{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"]},"reason":"r"}`, nil)
		in.expect("blocked", 403, in.d.CallerKey, "sim-small")

		var scraped string
		const labels = `gen_ai_operation_name=%q,gen_ai_provider_name=%q,gen_ai_request_model=%q`
		for _, want := range []string{
			fmt.Sprintf(`gen_ai_server_time_per_output_token_seconds_count{`+labels+`} 1`, "chat", "openai", "sim-large"),
			fmt.Sprintf(`gen_ai_client_operation_duration_seconds_count{error_type="",`+labels+`} 1`, "embeddings", "openai", "sim-large"),
			fmt.Sprintf(`gen_ai_client_token_usage_sum{`+labels+`,gen_ai_token_type="output"} 3`, "chat", "anthropic", "sim-large"),
			fmt.Sprintf(`gen_ai_client_token_usage_sum{`+labels+`,gen_ai_token_type="output"} 3`, "generate_content", "gcp.gemini", "sim-large"),
			fmt.Sprintf(`gen_ai_server_request_duration_seconds_count{error_type="refused",`+labels+`} 1`, "chat", "openai", "sim-small"),
		} {
			for deadline := time.Now().Add(30 * time.Second); !strings.Contains(scraped, want+"\n"); time.Sleep(5 * time.Millisecond) { // a call counts after its answer
				if _, _, scraped = in.do(http.MethodGet, in.a.AdminURL()+"/metrics", "", ""); time.Now().After(deadline) {
					t.Fatal("missing:", want)
				}
			}
		}
		_, _, ofControl := in.do(http.MethodGet, in.a.ControlURL()+"/metrics", "", "")
		scraped += ofControl

		var dashboard struct {
			Panels []struct {
				Targets []struct {
					Expr string `json:"expr"`
				} `json:"targets"`
			} `json:"panels"`
		}
		data, err := os.ReadFile(root + "/docs/grafana-dashboard.json")
		if err == nil {
			err = json.Unmarshal(data, &dashboard)
		}
		if err != nil {
			t.Fatal(err)
		}
		selector := regexp.MustCompile(`(?:by \(([^)]*)\) \((?:rate\()?)?((?:andon|gen_ai_server|gen_ai_client)_\w+)(\{[^}]*\})?`)
		queries := 0
		for _, p := range dashboard.Panels {
			for _, target := range p.Targets {
				found := selector.FindAllStringSubmatch(strings.ReplaceAll(target.Expr, "$exercise", "false"), -1)
				if queries++; len(found) == 0 {
					t.Errorf("%s has no metric of Andon", target.Expr)
				}
				for _, m := range found {
					series := strings.Join(regexp.MustCompile(`(?m)^`+m[2]+`[{ ].*`).FindAllString(scraped, -1), "\n")
					for _, want := range append(regexp.MustCompile(`\w+="[^"]+"|\w+,`).FindAllString(m[1]+","+m[3], -1), m[2]) {
						if !strings.Contains(series, strings.Replace(want, ",", "=", 1)) {
							t.Errorf("%s: no series has %s", target.Expr, want)
						}
					}
				}
			}
		}
		if queries < 20 {
			t.Errorf("only %d queries were found", queries)
		}
	})
}

const metricsIntroduction = `# Metrics

<!-- This page is generated by "make docs". Do not edit it. -->

This page lists the metrics that Andon exports to Prometheus, except the standard metrics of the Go runtime and the process. Some metrics appear only after you configure or first use their feature.
`

// TestReference_Metrics generates the metrics reference from the registries of a running installation.
func TestReference_Metrics(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		cfg := local(t)
		cfg.Gateway.AccessLog = filepath.Join(t.TempDir(), "access.log") // registers the telemetry metrics
		cfg.Control.Requests.Store = "http://127.0.0.1:8123/andon"       // registers those of ClickHouse, although the bubble has none
		cfg.Gateway.Record.Transcripts.Key = "dGhlIHRyYW5zY3JpcHQga2V5IG9mIHRoaXMgdGVzdCE="
		stream := logstream.New(io.Discard) // A real process counts the lines that its log drops.
		defer stream.Close(bounded(t))
		a, err := newApp(t, cfg, Control|Gateway|Sim, stream.NewLogger(slog.NewTextHandler(stream, nil)))
		if err == nil {
			err = a.Start(bounded(t))
		}
		if err != nil {
			t.Fatal(err)
		}
		defer a.Stop(bounded(t))

		// A scrape omits metrics that have no series yet, so the test reads the gateway's private registry.
		registry := reflect.ValueOf(a.gateway).Elem().FieldByName("metrics").Elem().FieldByName("registry")
		golden.File(t, "../../docs/reference/metrics.md", metricsIntroduction+
			"\n## Gateway\n\nScrape `/metrics` at the `gateway.admin` address of each gateway.\n\n"+
			formatMetrics(t, (*prometheus.Registry)(registry.UnsafePointer()))+
			"\n## Control plane\n\nScrape `/metrics` at the `control.listen` address. You don't need a token.\n\n"+
			formatMetrics(t, a.control.Metrics.Registry))
	})
}

// formatMetrics returns a Markdown table of Andon's own metrics in the registry, sorted by name.
func formatMetrics(t *testing.T, registry *prometheus.Registry) string {
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	// A descriptor has no type. For a metric without series, the type comes from this map or from its name.
	types := map[string]string{"andon_monitor_waiting": "gauge", "andon_control_disk_free_bytes": "gauge", "andon_control_command_seconds": "histogram"}
	for _, family := range families {
		types[family.GetName()] = strings.ToLower(family.GetType().String())
	}
	descriptors := make(chan *prometheus.Desc)
	go func() {
		registry.Describe(descriptors)
		close(descriptors)
	}()
	fields := regexp.MustCompile(`fqName: "(\w+)", help: ("(?:[^"\\]|\\.)*"),.* constLabels: \{(.*)\}, variableLabels: \{(.*)\}\}`)
	label := regexp.MustCompile(`(\w+)(?:="[^"]*")?`)
	var rows []string
	for descriptor := range descriptors {
		match := fields.FindStringSubmatch(descriptor.String())
		if match == nil {
			t.Errorf("cannot parse the descriptor %s", descriptor)
			continue
		}
		name, kind := match[1], types[match[1]]
		switch {
		case strings.HasPrefix(name, "go_"), strings.HasPrefix(name, "process_"):
			continue
		case kind != "":
		case strings.HasSuffix(name, "_total"):
			kind = "counter"
		case strings.HasPrefix(name, "gen_ai_"):
			kind = "histogram"
		default:
			t.Errorf("%s has no series, so add its type to formatMetrics", name)
		}
		help, _ := strconv.Unquote(match[2])
		labels := label.ReplaceAllString(strings.Trim(match[3]+","+match[4], ","), "`$1`")
		rows = append(rows, fmt.Sprintf("| `%s` | %s | %s | %s |\n", name, kind, strings.ReplaceAll(labels, ",", ", "), help))
	}
	slices.Sort(rows)
	return "| Metric | Type | Labels | Description |\n|---|---|---|---|\n" + strings.Join(slices.Compact(rows), "")
}
