//go:build real

package realtest

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestEnvoy_WithholdsTheSnapshotBehindAnAlias(t *testing.T) {
	const snapshot = "sim-large-2026-12-01"
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		request, _ := io.ReadAll(r.Body)
		if strings.Contains(string(request), `"stream":true`) {
			w.Header().Set("Content-Type", "text/event-stream")
			fmt.Fprintf(w, "data: {\"id\":\"c1\",\"model\":%q,\"choices\":[{\"index\":0,\"delta\":{\"content\":\"parrot\"}}]}\n\ndata: [DONE]\n\n", snapshot)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"id":"c1","model":%q,"choices":[{"index":0,"finish_reason":"stop","message":{"role":"assistant","content":"parrot"}}]}`, snapshot)
	}))
	defer provider.Close()
	p := startProcessor(t)
	url := startEnvoy(t, p.address, strings.TrimPrefix(provider.URL, "http://"))
	p.expect(t, url, envoyChat("hello", false), 200, "parrot")

	id := p.correct(t, "stop", "sim-large", "--version", snapshot, "--fallback", "none")
	for _, stream := range []bool{false, true} {
		r := send(t, http.MethodPost, url+chatPath, envoyChat("hello", stream), bearer(p.key))
		if strings.Contains(r.body, "parrot") || !strings.Contains(r.body, typedError(id)) {
			t.Errorf("The response was not withheld: %v", r)
		}
	}
	eventually(t, "the stop is verified", func() error {
		if shown := p.run(t, "corrections", "show", id, "-o", "json"); !strings.Contains(shown, `"verdict":"verified"`) {
			return fmt.Errorf("it is %s", shown)
		}
		return nil
	})
}
