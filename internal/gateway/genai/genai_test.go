package genai

import (
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"andon/internal/lib/testx"
)

var streamed = Call{Operation: "chat", Provider: "openai", Model: "sim-large",
	Sent: 250 * time.Millisecond, First: 500 * time.Millisecond, Ended: 2500 * time.Millisecond, Input: 30, Output: 5}

func scrape(m *Metrics) string {
	reg, w := prometheus.NewRegistry(), httptest.NewRecorder()
	reg.MustRegister(m)
	promhttp.HandlerFor(reg, promhttp.HandlerOpts{}).ServeHTTP(w, httptest.NewRequest("GET", "/", nil))
	return w.Body.String()
}

func TestNamesAndValues(t *testing.T) {
	m := New()
	m.Observe(&streamed)
	m.Observe(&Call{Operation: "chat", Provider: "openai", Model: "stopped", Error: "refused", Ended: time.Second})
	const of = `gen_ai_operation_name="chat",gen_ai_provider_name="openai",gen_ai_request_model="sim-large"`
	got := scrape(m)
	for _, want := range []string{
		`gen_ai_server_request_duration_seconds_sum{error_type="",` + of + `} 2.5`,
		`gen_ai_client_operation_duration_seconds_sum{error_type="",` + of + `} 2.25`,
		`gen_ai_server_time_to_first_token_seconds_sum{` + of + `} 0.5`,
		`gen_ai_server_time_per_output_token_seconds_sum{` + of + `} 0.5`,
		`gen_ai_client_token_usage_sum{` + of + `,gen_ai_token_type="input"} 30`,
		`gen_ai_client_token_usage_sum{` + of + `,gen_ai_token_type="output"} 5`,
		`gen_ai_server_time_to_first_token_seconds_bucket{` + of + `,le="0.25"} 0`,
		`gen_ai_server_time_to_first_token_seconds_bucket{` + of + `,le="0.5"} 1`,
		`gen_ai_server_time_to_first_token_seconds_bucket{` + of + `,le="+Inf"} 1`,
	} {
		if !strings.Contains(got, want+"\n") {
			t.Errorf("missing: %s", want)
		}
	}
	for line := range strings.Lines(got) {
		if strings.Contains(line, `"stopped"`) && !strings.HasPrefix(line, "gen_ai_server_request_duration_seconds") {
			t.Fatalf("a call that was never sent is in %s", line)
		}
	}
}

func TestInventedModelsAreBounded(t *testing.T) {
	m := New()
	c := Call{Labels: streamed.Labels, Ended: time.Second}
	for i := range MaxSeries + 50 {
		c.Model = fmt.Sprint("\xff", i)
		m.Observe(&c)
	}
	if n := len(*m.series.Load()); n != MaxSeries+1 || !strings.Contains(scrape(m), `_count{error_type="",gen_ai_operation_name="chat",gen_ai_provider_name="openai",gen_ai_request_model="_OTHER"} 50`) {
		t.Errorf("%d series, or the further calls are not counted", n)
	}
}

func TestObservingAllocatesNothing(t *testing.T) {
	m := New()
	if n := testx.AllocsPerRun(t, 100, func() { c := streamed; m.Observe(&c) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

func BenchmarkObserve(b *testing.B) {
	m := New()
	b.ReportAllocs()
	b.RunParallel(func(pb *testing.PB) {
		for pb.Next() {
			m.Observe(&streamed)
		}
	})
}
