package integration

import (
	"encoding/json/v2"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"andon/internal/app/apptest"
	"andon/internal/gateway/formerkeys"
	"andon/internal/lib/testx/bubble"
)

func TestFormerKeys_RequestsAreFoundUnderTheKey(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := apptest.Start(t, apptest.Options{Log: io.Discard})
		run := func(args ...string) string {
			t.Helper()
			output, exitCode := in.RunCommand(args...)
			if exitCode != 0 {
				t.Fatalf("%v: %s", args, output)
			}
			return output
		}
		sendRefused := func(secret string, requests int) {
			t.Helper()
			for range requests {
				response := sendAndDiscard(t, in, secret, "/v1/chat/completions", `{"model":"sim-large","messages":[]}`)
				if response.StatusCode != http.StatusUnauthorized {
					t.Fatalf("A request got %s.", response.Status)
				}
			}
			time.Sleep(time.Minute)
		}
		expectRecords := func(want int, filter ...string) {
			t.Helper()
			output := run(append([]string{"requests", "list", "-o", "json"}, filter...)...)
			if got := strings.Count(output, `"invalid_api_key"`); got != want {
				t.Errorf("%v finds %d refused requests, want %d:\n%s", filter, got, want, output)
			}
		}
		createKey := func(args ...string) (id, secret string) {
			t.Helper()
			var key struct {
				ID     string `json:"id"`
				Secret string `json:"secret"`
			}
			output := run(append([]string{"keys", "create", "-o", "json"}, args...)...)
			if err := json.Unmarshal([]byte(output), &key); err != nil {
				t.Fatal(err, output)
			}
			return key.ID, key.Secret
		}

		revoked, revokedSecret := createKey("--org", "acme")
		expired, expiredSecret := createKey("--org", "globex", "--for", "1m")
		run("keys", "revoke", revoked, "--reason", "leaked")
		time.Sleep(2 * time.Second)
		sendRefused(revokedSecret, 3)
		expectRecords(3, "--key", revoked)
		expectRecords(3, "--org", "acme", "--outcome", "refused")

		sendRefused(expiredSecret, 2)
		expectRecords(2, "--key", expired)
		sendRefused(revokedSecret+"x", 5)
		expectRecords(5)

		// The new gateway has never had the key, and the old one's records have gone with its disk.
		in.ReplaceGateway("gateway-1")
		sendRefused(revokedSecret, 200)
		expectRecords(formerkeys.RecordsPerMinute, "--key", revoked)
		if alerts := in.Pager.PagerDuty.ListOpen(); len(alerts) > 0 {
			t.Errorf("The flood has paged someone: %v", alerts)
		}
	})
}
