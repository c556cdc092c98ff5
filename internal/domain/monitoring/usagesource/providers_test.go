package usagesource

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"andon/internal/lib/netx"
	"andon/internal/sim"
)

var noon = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

func minute(n int) time.Time { return noon.Add(time.Duration(n) * time.Minute) }

func TestReadUsage_FollowsPagesThatArriveLate(t *testing.T) {
	t.Parallel()
	for sourceType, path := range map[string]string{OpenAI: "/v1/chat/completions", Anthropic: "/v1/messages"} {
		var now atomic.Int64
		provider, err := sim.New(sim.Config{Now: func() time.Time { return minute(int(now.Load())) }})
		if err != nil {
			t.Fatal(err)
		}
		generate := func(at int64, key string, tokens int) {
			now.Store(at)
			body := fmt.Sprintf(`{"model":"m","max_tokens":99,"messages":[{"role":"user","content":"sim: tokens=%d"}]}`, tokens)
			request := httptest.NewRequest(http.MethodPost, path, strings.NewReader(body))
			request.Header.Set("X-Api-Key", key)
			provider.Handler().ServeHTTP(httptest.NewRecorder(), request)
		}
		generate(0, "sk-sim-key_a", 3)
		generate(0, "sk-sim-key_a", 4)
		generate(0, "", 5)
		generate(7, "sk-sim-key_b", 6)
		address := serve(t, func(w http.ResponseWriter, r *http.Request) {
			query := r.URL.Query()
			query.Set("limit", "5")
			r.URL.RawQuery = query.Encode()
			provider.Handler().ServeHTTP(w, r)
		})
		reader := NewReader(netx.Network{}, Settings{Type: sourceType, Key: "admin", BaseURL: address + "/v1/"})
		all := []Usage{{minute(0), "key_a", "m", Counts{Output: 7}}, {minute(0), NoKey, "m", Counts{Output: 5}}, {minute(7), "key_b", "m", Counts{Output: 6}}}
		hasSameOutput := func(a, b Usage) bool {
			a.Counts = Counts{Output: a.Output}
			return a == b
		}
		provider.DelayUsage(10 * time.Minute)
		for at, want := range map[int][]Usage{10: nil, 11: all[:2], 18: all} {
			now.Store(int64(at))
			got, err := reader.ReadUsage(t.Context(), minute(-5), minute(at))
			if err != nil || !slices.EqualFunc(got.Rows, want, hasSameOutput) {
				t.Errorf("%s at minute %d: got %v, %v, want %v", sourceType, at, got, err, want)
			}
		}
	}
}

func report(rows string) string {
	return fmt.Sprintf(`{"data":[{"start_time":%d,"end_time":%d,"results":[%s]}],"has_more":false,"next_page":null}`, minute(0).Unix(), minute(1).Unix(), rows)
}

// readReports reads the first minute of an OpenAI account that has these rows in its reports, and no other reports.
func readReports(t *testing.T, rows map[string]string) *Report {
	t.Helper()
	address := serve(t, func(w http.ResponseWriter, r *http.Request) {
		own, ok := rows[strings.TrimPrefix(r.URL.Path, "/v1/organization/usage/")]
		if !ok {
			http.NotFound(w, r)
			return
		}
		io.WriteString(w, report(own))
	})
	got, err := NewReader(netx.Network{}, Settings{Type: OpenAI, BaseURL: address}).ReadUsage(t.Context(), minute(0), minute(1))
	if err != nil {
		t.Fatal(err)
	}
	return got
}

func TestReadUsage_LeavesOutBatches(t *testing.T) {
	t.Parallel()
	got := readReports(t, map[string]string{mainReport: `{"model":"m","output_tokens":1,"service_tier":"standard"},{"model":"m","output_tokens":2,"service_tier":"priority"},
		{"model":"m","output_tokens":40,"service_tier":"batch"},{"model":"m","output_tokens":80,"batch":true},{"model":"e","output_tokens":0}`})
	if !slices.Equal(got.Rows, []Usage{{minute(0), NoKey, "m", Counts{Output: 3}}}) || len(got.Unreadable) > 0 {
		t.Errorf("got %+v", got)
	}
}

func TestReadUsage_EveryKindOfModel(t *testing.T) {
	t.Parallel()
	got := readReports(t, map[string]string{
		mainReport:             ``,
		"embeddings":           `{"model":"a","input_tokens":30,"num_model_requests":1}`,
		"images":               `{"model":"b","images":4,"num_model_requests":2}`,
		"audio_speeches":       `{"model":"c","characters":50,"num_model_requests":3}`,
		"audio_transcriptions": `{"model":"d","seconds":9,"num_model_requests":4}`,
		"decisions":            `{"object":"organization.usage.decisions.result","model":"e","input_tokens":7,"output_tokens":1,"num_model_requests":5}`,
	})
	want := []Usage{
		{minute(0), NoKey, "a", Counts{Input: 30, Requests: 1}},
		{minute(0), NoKey, "b", Counts{Requests: 2}},
		{minute(0), NoKey, "c", Counts{Requests: 3}},
		{minute(0), NoKey, "d", Counts{Requests: 4}},
		{minute(0), NoKey, "e", Counts{Output: 1, Input: 7, Requests: 5}},
	}
	if !slices.Equal(got.Rows, want) || len(got.Unreadable) > 0 || !slices.Equal(got.Refused, []string{"moderations"}) {
		t.Errorf("got %+v", got)
	}
}

func TestReadUsage_OddRowHidesNoOther(t *testing.T) {
	t.Parallel()
	ordinary := Usage{minute(0), "key_new", "m", Counts{Output: 9}}
	for odd, wantKey := range map[string]string{
		`{"api_key_id":"a\u001bb","model":"m","output_tokens":1}`:                         `a\x1bb`,
		`{"api_key_id":"a","model":"m\n","output_tokens":1}`:                              "a",
		`{"api_key_id":"a","model":null,"output_tokens":1}`:                               "a",
		`{"api_key_id":"a","model":"m` + "\xff" + `","output_tokens":1}`:                  "a",
		`{"api_key_id":"a","model":"` + strings.Repeat("m", 300) + `","output_tokens":1}`: "a",

		`{"model":"m"}`:                     "",
		`{"model":"m","output_tokens":-1}`:  "",
		`{"model":"m","output_tokens":"1"}`: "",
		`7`:                                 "",
	} {
		got := readReports(t, map[string]string{mainReport: odd + `,{"api_key_id":"key_new","model":"m","output_tokens":9}`})
		if !slices.Contains(got.Rows, ordinary) || !slices.Equal(got.Unreadable, []time.Time{minute(0)}) {
			t.Errorf("%.80q: got %+v", odd, got)
		}
		if wantKey != "" && (got.Rows[0].Key != wantKey || !isSafeName(got.Rows[0].Model)) {
			t.Errorf("%.80q: the odd row is read as %+v", odd, got.Rows[0])
		}
	}
}

func TestReadUsage_BadPagesAreFailures(t *testing.T) {
	t.Parallel()
	for page, want := range map[string]string{
		`{}`:                          "not a valid usage report",
		`{"data":[]}`:                 "not a valid usage report",
		`{"data":[],"has_more":true}`: "no next_page",

		`{"data":[],"has_more":true,"next_page":"again"}`:                            "repeats a page",
		`{"data":[{"start_time":0,"end_time":86400,"results":[]}],"has_more":false}`: "one minute",
		`{"data":[{"start_time":0,"end_time":60}],"has_more":false}`:                 "lacks its results",

		`{"data":[],"has_more":true,"next_page":"a"}` + strings.Repeat(" ", maxBytes/2): "16 MiB",
	} {
		_, err := NewReader(netx.Network{}, Settings{Type: OpenAI, BaseURL: servePage(t, page)}).ReadUsage(t.Context(), minute(0), minute(1))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.80s: got %v, want %q", page, err, want)
		}
	}
}

func TestReader_Refusals(t *testing.T) {
	t.Parallel()
	elsewhere := serve(t, func(http.ResponseWriter, *http.Request) { t.Error("the reader followed a redirect") })
	for status, wait := range map[int]time.Duration{307: 0, 401: 0, 429: 2 * time.Minute, 503: time.Minute} {
		address := serve(t, func(w http.ResponseWriter, r *http.Request) {
			if r.Header.Get("Authorization") != "Bearer SECRET" && r.Header.Get("X-Api-Key") != "SECRET" {
				t.Error("the request has no key")
			}
			w.Header().Set("Location", elsewhere)
			w.Header().Set("Retry-After", fmt.Sprint(wait.Seconds()))
			w.WriteHeader(status)
			io.WriteString(w, "The key SECRET is wrong.")
		})
		_, ofMetrics := NewReader(netx.Network{}, Settings{Type: Metrics, Key: "SECRET", URLs: []string{address}}).ReadCounters(t.Context())
		_, ofProvider := NewReader(netx.Network{}, Settings{Type: Anthropic, Key: "SECRET", BaseURL: address}).ReadUsage(t.Context(), minute(0), minute(1))
		for _, err := range []error{ofMetrics, ofProvider} {
			if err == nil || RetryAfter(err) != wait || strings.Contains(err.Error(), "SECRET") {
				t.Errorf("status %d: got %v and a wait of %v", status, err, RetryAfter(err))
			}
		}
	}
}

func TestReader_BrokenServerCannotEchoTheKey(t *testing.T) {
	t.Parallel()
	address := serve(t, func(w http.ResponseWriter, r *http.Request) {
		conn, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			t.Error(err)
			return
		}
		defer conn.Close()
		fmt.Fprintf(conn, "%s\r\n\r\n", r.Header.Get("Authorization"))
	})
	_, err := NewReader(netx.Network{}, Settings{Type: OpenAI, Key: "SECRET", BaseURL: address}).ReadUsage(t.Context(), minute(0), minute(1))
	if err == nil || strings.Contains(err.Error(), "SECRET") {
		t.Error(err)
	}
}

func FuzzParseReport(f *testing.F) {
	f.Add([]byte(report(`{"api_key_id":"key_a","model":"m","output_tokens":1}`)))
	f.Add([]byte(`{"data":[{"starting_at":"2026-03-01T12:00:00Z","ending_at":"2026-03-01T12:01:00Z","results":[]}],"has_more":true,"next_page":"a"}`))
	f.Fuzz(func(t *testing.T, page []byte) {
		got := new(Report)
		_, _ = got.addPage(mainReport, page)
		for _, row := range mergeUsage(got.Rows) {
			if row.IsZero() || row.Output < 0 || row.Key == "" || row.Model == "" || !isSafeName(row.Key) || !isSafeName(row.Model) {
				t.Errorf("accepted %+v", row)
			}
		}
	})
}
