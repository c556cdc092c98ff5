package usagesource

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"andon/internal/lib/netx"
)

func serve(t *testing.T, handler http.HandlerFunc) string {
	t.Helper()
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return server.URL
}

func servePage(t *testing.T, page string) string {
	return serve(t, func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, page) })
}

// readPages reads one replica for each page.
func readPages(t *testing.T, pages ...string) *Counters {
	t.Helper()
	settings := Settings{Type: Metrics}
	for _, page := range pages {
		settings.URLs = append(settings.URLs, servePage(t, page))
	}
	counters, err := NewReader(netx.Network{}, settings).ReadCounters(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return counters
}

func vllm(model string, tokens int) string {
	return fmt.Sprintf("vllm:generation_tokens_total{engine=\"0\",model_name=%q} %d.0\n", model, tokens)
}

func TestCounters_Growth(t *testing.T) {
	t.Parallel()
	type counts = map[string]Counts
	const sglang = "sglang:generation_tokens_total{model_name=\"a\",is_streaming=\"%v\"} %s\n"
	const llama = "# TYPE llamacpp:tokens_predicted_total counter\nllamacpp:tokens_predicted_total %d\nllamacpp:n_decode_total %d"
	for name, c := range map[string]struct {
		before, after []string
		want          Growth
	}{
		"replicas and models": {
			[]string{vllm("a", 10) + vllm("b", 7), vllm("a", 100)}, []string{vllm("a", 15) + vllm("b", 7), vllm("a", 102)},
			Growth{Added: counts{"a": {Output: 7}, "b": {}}}},
		"other metrics are ignored, even if they are broken": {
			[]string{vllm("a", 1)}, []string{"vllm:num_preemptions_total{ NaN\nvllm:generation_tokens_total_x 9\n" + vllm("a", 3)},
			Growth{Added: counts{"a": {Output: 2}}}},
		"SGLang": {
			[]string{fmt.Sprintf(sglang+sglang, true, "1e+06", false, "5")}, []string{fmt.Sprintf(sglang+sglang, true, "1.000003e+06", false, "6")},
			Growth{Added: counts{"a": {Output: 4}}}},
		"a client leaves llama.cpp": {
			[]string{fmt.Sprintf(llama, 50, 60)}, []string{fmt.Sprintf(llama, 50, 64)},
			Growth{Added: counts{AllModels: {Steps: 4}}}},
		"a reset that the sum would hide": {
			[]string{vllm("a", 10), vllm("a", 100)}, []string{vllm("a", 2), vllm("a", 150)},
			Growth{Added: counts{"a": {Output: 50}}, Fresh: counts{"a": {Output: 2}}, Incomplete: true}},
		"a restart after which the counter has caught up": {
			[]string{vllm("a", 10) + "process_start_time_seconds 1000.5\n"}, []string{vllm("a", 12) + "process_start_time_seconds 2000.5\n"},
			Growth{Added: counts{"a": {Output: 2}}, Incomplete: true}},
		"a new counter is a baseline": {
			[]string{vllm("a", 1)}, []string{vllm("a", 1) + vllm("b", 9000)},
			Growth{Added: counts{"a": {}, "b": {}}, Fresh: counts{"b": {Output: 9000}}, Incomplete: true}},
		"a counter disappears": {
			[]string{vllm("a", 1) + vllm("b", 1)}, []string{vllm("a", 1)},
			Growth{Added: counts{"a": {}}, Incomplete: true}},
		"an odd name": {
			[]string{vllm("a", 1) + vllm("b\nc", 1)}, []string{vllm("a", 2) + vllm("b\nc", 3)},
			Growth{Added: counts{"a": {Output: 1}, `b\nc`: {Output: 2}}}},
		"one counter in two spellings": {
			[]string{vllm("a", 1)}, []string{vllm("a", 3) + strings.Replace(vllm("a", 3), ":", "_", 1)},
			Growth{Added: counts{"a": {Output: 2}}}},
	} {
		got := readPages(t, c.after...).GrowthSince(readPages(t, c.before...))
		if !maps.Equal(got.Added, c.want.Added) || !maps.Equal(got.Fresh, c.want.Fresh) || got.Incomplete != c.want.Incomplete {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
	first := readPages(t, vllm("a", 500)).GrowthSince(nil)
	if !first.Added["a"].IsZero() || first.Totals["a"].Output != 500 || !first.Incomplete {
		t.Errorf("the first reading counts as usage: %+v", first)
	}
}

func TestCounters_NamesOfEachServer(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]Counts{
		"vllm:generation_tokens_total":       {Output: 5},
		"vllm:prompt_tokens_total":           {Input: 5},
		"vllm_generation_tokens_total":       {Output: 5},
		"sglang:generation_tokens_total":     {Output: 5},
		"sglang:prompt_tokens_total":         {Input: 5},
		"sglang_generation_tokens_total":     {Output: 5},
		"sglang_prompt_tokens_total":         {Input: 5},
		"ray_vllm_generation_tokens_total":   {Output: 5},
		"ray_vllm_prompt_tokens_total":       {Input: 5},
		"ray_vllm:generation_tokens_total":   {Output: 5},
		"ray_sglang_generation_tokens_total": {Output: 5},
		"llamacpp:prompt_tokens_total":       {Input: 5},
	} {
		series := name + `{WorkerId="w",model_name="m"} `
		growth := readPages(t, series+"12").GrowthSince(readPages(t, series+"7"))
		if growth.Added["m"] != want || (growth.Lag > 0) != strings.HasPrefix(name, "ray_") {
			t.Errorf("%s: got %+v, want %+v", name, growth, want)
		}
	}
}

func TestCounters_UnknownNameIsShown(t *testing.T) {
	t.Parallel()
	address := servePage(t, "# TYPE acme_output_tokens_total counter\nacme_requests_total 1\nacme_output_tokens_total{model_name=\"m\"} 5\n")
	_, err := NewReader(netx.Network{}, Settings{Type: Metrics, URLs: []string{address}}).ReadCounters(t.Context())
	if !errors.Is(err, ErrNoCounters) || !strings.Contains(err.Error(), "does not know its counter acme_output_tokens_total") {
		t.Error(err)
	}
}

func TestCounters_RestartOfLlamaCpp(t *testing.T) {
	t.Parallel()
	read := func(started string) *Counters {
		address := serve(t, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set(startHeader, started)
			io.WriteString(w, "llamacpp:tokens_predicted_total 0\n")
		})
		counters, err := NewReader(netx.Network{}, Settings{Type: Metrics, URLs: []string{address}}).ReadCounters(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		return counters
	}
	if read("1").GrowthSince(read("1")).Incomplete || !read("2").GrowthSince(read("1")).Incomplete {
		t.Error("the header with the start time does not decide whether the server has restarted")
	}
}

func TestCounters_Federate(t *testing.T) {
	t.Parallel()
	const page = `# TYPE vllm:generation_tokens_total untyped
vllm:generation_tokens_total{instance="a:8000",job="vllm",model_name="m"} %d 1700000009000
vllm:generation_tokens_total{instance="b:8000",job="vllm",model_name="m"} %d 1700000002000
`
	now := readPages(t, fmt.Sprintf(page, 11, 22))
	growth := now.GrowthSince(readPages(t, fmt.Sprintf(page, 10, 20)))
	if growth.Added["m"].Output != 3 || growth.Incomplete || !now.SampledAt.Equal(time.Unix(1700000002, 0)) {
		t.Errorf("got %+v, sampled at %v", growth, now.SampledAt)
	}
}

func TestCounters_BadPagesAreFailures(t *testing.T) {
	t.Parallel()
	good := servePage(t, vllm("a", 1))
	for page, want := range map[string]string{
		"":                                     "none of the token counters",
		"<html>Log in</html>":                  "none of the token counters",
		"llamacpp:n_decode_total 4":            "none of the token counters",
		"llamacpp:tokens_predicted_total -1":   "not a valid count",
		"llamacpp:tokens_predicted_total NaN":  "not a valid count",
		"llamacpp:tokens_predicted_total +Inf": "not a valid count",
		"llamacpp:tokens_predicted_total ten":  "non-numeric",
		"llamacpp:tokens_predicted_total":      "non-numeric",
		"vllm:generation_tokens_total 4":       "no label model_name",
		vllm("a", 1) + vllm("a", 2):            "twice",

		strings.Repeat(vllm("a", 1), maxSeries+1):    "more than 20000",
		vllm("a", 1) + strings.Repeat("#", maxBytes): "16 MiB",
	} {
		reader := NewReader(netx.Network{}, Settings{Type: Metrics, URLs: []string{good, servePage(t, page) + "/metrics?token=SECRET"}})
		_, err := reader.ReadCounters(t.Context())
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "SECRET") {
			t.Errorf("%.60q: got %v, want %q", page, err, want)
		}
	}
}

func FuzzParseMetrics(f *testing.F) {
	f.Add([]byte(vllm("a", 1) + "process_start_time_seconds 1.7e+09\n"))
	f.Add([]byte("llamacpp:tokens_predicted_total{instance=\"a\"} 5 1700000000000\r\nllamacpp:n_decode_total 7"))
	f.Fuzz(func(t *testing.T, page []byte) {
		counters, err := parseMetrics(0, page)
		if err != nil {
			return
		}
		growth := counters.GrowthSince(counters)
		if growth.Incomplete || len(growth.Added) == 0 {
			t.Errorf("an unchanged page gives %+v", growth)
		}
		for id, value := range counters.values {
			if value < 0 || !isSafeName(id.model) {
				t.Errorf("accepted %+v with the value %d", id, value)
			}
		}
	})
}
