package apptest_test

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"andon/internal/app/apptest"
	"andon/internal/lib/testx/bubble"
)

func TestEarlyKeepAlive_DecidesHowALateErrorArrives(t *testing.T) {
	t.Parallel()
	const request = `{"model":"sim-large","stream":true,"messages":[{"role":"user","content":"sim: first=2500ms error=503"}]}`
	for name, tc := range map[string]struct {
		setting    string
		status     int
		keepAlives int
		errorStart string
	}{
		"false":  {"early_keep_alive: false", http.StatusServiceUnavailable, 0, `{"error":`},
		"true":   {"early_keep_alive: true", http.StatusOK, 2, `data: {"error":`},
		"absent": {"", http.StatusServiceUnavailable, 0, `{"error":`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			bubble.Run(t, func(t *testing.T) {
				in := apptest.Start(t, apptest.Options{Config: apptest.DefaultConfig + "  keep_alive: 1s\n  " + tc.setting})
				response, err := in.SendRequest(t.Context(), in.CreateKey("acme"), "/v1/chat/completions", request)
				if err != nil {
					t.Fatal(err)
				}
				defer response.Body.Close()
				body, err := io.ReadAll(response.Body)
				if err != nil {
					t.Fatal(err)
				}
				wantStart := strings.Repeat(": keep-alive\n\n", tc.keepAlives) + tc.errorStart
				if response.StatusCode != tc.status || !strings.HasPrefix(string(body), wantStart) {
					t.Errorf("the caller got %s with %q, want %d with %q at the start", response.Status, body, tc.status, wantStart)
				}
			})
		})
	}
}
