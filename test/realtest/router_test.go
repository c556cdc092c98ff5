//go:build real

package realtest

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"andon/internal/domain/monitoring/usagesource"
	"andon/internal/lib/netx"
)

// startLlamaRouter starts llama.cpp in router mode with the models first and second, and returns its URL.
func startLlamaRouter(t *testing.T) string {
	t.Helper()
	folder := t.TempDir()
	for _, name := range []string{"first.gguf", "second.gguf"} {
		err := os.Symlink(filepath.Join(convertModel(t), "smol.gguf"), filepath.Join(folder, name))
		if err != nil {
			t.Fatal(err)
		}
	}
	address := freeAddress(t)
	host, port, _ := net.SplitHostPort(address)
	server := startProcess(t, t.TempDir(), nil, findLlama(t), "--models-dir", folder, "--metrics", "--host", host, "--port", port,
		"--offline", "--no-ui", "--threads", "1", "--ctx-size", "256")
	server.awaitReady(t, "http://"+address+"/health")
	return "http://" + address
}

func TestLlamaCpp_RouterLoadsNoModelForMetrics(t *testing.T) {
	base := startLlamaRouter(t)
	expect := func(page string, counted map[string]int64, unloaded int) {
		t.Helper()
		settings := usagesource.Settings{Type: usagesource.Metrics, URLs: []string{base + page}}
		counters, err := usagesource.NewReader(netx.Network{}, settings).ReadCounters(t.Context())
		if err != nil {
			t.Fatalf("%s: %v", page, err)
		}
		got := map[string]int64{}
		for model, totals := range counters.GrowthSince(nil).Totals {
			got[model] = totals.Output
		}
		if fmt.Sprint(got) != fmt.Sprint(counted) {
			t.Errorf("%s: the output tokens are %v, want %v", page, got, counted)
		}
		list := send(t, http.MethodGet, base+"/models", "", nil)
		if strings.Count(string(list.body), `"unloaded"`) != unloaded {
			t.Errorf("%s: want %d unloaded models in %s", page, unloaded, list.body)
		}
	}
	expect("/metrics", nil, 2)
	expect("/metrics?model=first", nil, 2)

	r := send(t, http.MethodPost, base+"/v1/completions", `{"model":"first","prompt":"Hello","max_tokens":3,"ignore_eos":true}`, nil)
	if r.status != http.StatusOK {
		t.Fatalf("the request has status %d: %s", r.status, r.body)
	}
	expect("/metrics", map[string]int64{"first": 3}, 1)
	expect("/metrics?model=first", map[string]int64{"first": 3}, 1)
	expect("/metrics?model=second&autoload=true", nil, 1)
}
