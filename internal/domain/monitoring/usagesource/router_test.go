package usagesource

import (
	"fmt"
	"maps"
	"net/http"
	"strings"
	"testing"

	"andon/internal/lib/netx"
)

// serveRouter answers as llama.cpp does in router mode, and fails the test if a request would load a model.
func serveRouter(t *testing.T, hasList bool) string {
	const list = `{"data":[{"id":"b","status":{"value":"loaded"}},{"id":"a","aliases":["first"],"status":{"value":"loaded"}},` +
		`{"id":"off","status":{"value":"unloaded"}},{"id":"asleep","status":{"value":"sleeping"}}]}`
	tokens := map[string]int{"a": 5, "first": 5, "b": 7}
	return serve(t, func(w http.ResponseWriter, r *http.Request) {
		name := r.FormValue("model")
		switch {
		case r.URL.Path == "/llama/models" && hasList:
			fmt.Fprint(w, list)
		case r.URL.Path != "/llama/metrics":
			w.WriteHeader(http.StatusNotFound)
		case name == "asleep" || name != "" && r.FormValue("autoload") != "false":
			t.Errorf("%s can load a model", r.URL)
		case tokens[name] == 0:
			w.WriteHeader(http.StatusBadRequest)
		default:
			fmt.Fprintf(w, "llamacpp:tokens_predicted_total %d\n", tokens[name])
		}
	}) + "/llama/metrics"
}

func TestRouter_ReadsOnlyRunningModels(t *testing.T) {
	t.Parallel()
	page := serveRouter(t, true)
	withoutList := serveRouter(t, false)
	for address, want := range map[string]map[string]Counts{
		page:                            {"a": {Output: 5}, "b": {Output: 7}},
		page + "?model=a":               {"a": {Output: 5}},
		page + "?model=first":           {"first": {Output: 5}},
		page + "?autoload=true&model=b": {"b": {Output: 7}},
		page + "?model=off":             {},
		page + "?model=asleep":          {},
		withoutList + "?model=a":        {"a": {Output: 5}},
	} {
		counters, err := NewReader(netx.Network{}, Settings{Type: Metrics, URLs: []string{address}}).ReadCounters(t.Context())
		if err != nil {
			t.Fatalf("%s: %v", address, err)
		}
		got := counters.GrowthSince(nil).Totals
		if !maps.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", address, got, want)
		}
	}
}

func TestRouter_Failures(t *testing.T) {
	t.Parallel()
	withoutList := serveRouter(t, false)
	for address, want := range map[string]string{
		serveRouter(t, true) + "?model=typo&token=SECRET": "does not have the model",
		withoutList:                "status 400",
		withoutList + "?model=off": "status 400",
	} {
		_, err := NewReader(netx.Network{}, Settings{Type: Metrics, URLs: []string{address}}).ReadCounters(t.Context())
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "SECRET") {
			t.Errorf("%s: got %v, want %q", address, err, want)
		}
	}
}
