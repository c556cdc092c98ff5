package integration

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"andon/internal/app/apptest"
	"andon/internal/lib/testx/bubble"
)

func TestKeyFile_RejectedKeyAlertsWithoutAPage(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		listener, err := bubble.Listen(t, ":9000")
		if err != nil {
			t.Fatal(err)
		}
		provider := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			if r.Header.Get("Authorization") != "Bearer the-valid-key" {
				w.WriteHeader(http.StatusUnauthorized)
			}
			fmt.Fprint(w, `{"choices":[{"message":{"role":"assistant","content":"hello"},"finish_reason":"stop"}]}`)
		})}
		go provider.Serve(listener)
		t.Cleanup(func() { provider.Close() })
		file := filepath.Join(t.TempDir(), "key")
		writeKey := func(key string) {
			if err := os.WriteFile(file, []byte(key), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		writeKey("the-valid-key")
		in := apptest.Start(t, apptest.Options{Gateways: 2, Config: fmt.Sprintf(`
gateway:
  upstreams: [{name: main, wire: openai, base_url: %q, key_file: %q}]
  models: [{name: large, upstream: main}]
`, "http://"+bubble.TestHost+":9000", file)})
		key := in.CreateKey("acme")
		sendFor := func(duration time.Duration) {
			for range duration / (10 * time.Second) {
				response, err := in.SendRequest(t.Context(), key, "/v1/chat/completions", `{"model":"large","messages":[{"role":"user","content":"hello"}]}`)
				if err != nil {
					t.Fatal(err)
				}
				response.Body.Close()
				if response.StatusCode != http.StatusOK {
					t.Fatalf("a caller got %s", response.Status)
				}
				time.Sleep(10 * time.Second)
			}
		}
		readChat := func() (text string) {
			for _, message := range in.Chat.Taken() {
				text += string(message.Payload) + "\n"
			}
			return text
		}

		writeKey("<no value>")
		sendFor(2 * time.Minute)
		status, _ := in.RunCommand("status")
		if !strings.Contains(readChat(), "uses an earlier API key") || !strings.Contains(strings.Join(strings.Fields(status), " "), "falls back to its previous API key") {
			t.Errorf("the chat has %s, and the status is:\n%s", readChat(), status)
		}

		writeKey("the-valid-key")
		sendFor(11 * time.Minute)
		if !strings.Contains(readChat(), "(unusable provider key) is now resolved") || in.Pager.PagerDuty.CountWakeUps() != 0 {
			t.Errorf("after the repair, the chat has %s, and %d pages were sent", readChat(), in.Pager.PagerDuty.CountWakeUps())
		}
	})
}
