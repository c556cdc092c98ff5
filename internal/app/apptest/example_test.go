package apptest_test

import (
	"testing"
	"time"

	"andon/internal/app/apptest"
	"andon/internal/lib/testx/bubble"
)

// CONTRIBUTING.md offers this test as the one to copy.
func TestStop_OutlastsAReplacement(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := apptest.Start(t, apptest.Options{Gateways: 3})
		key := in.CreateKey("acme")
		if output, code := in.RunCommand("stop", "sim-large", "--reason", "harmful", "--yes"); code != 0 {
			t.Fatal(output)
		}
		in.ReplaceGateway("gateway-1")
		time.Sleep(time.Minute)

		body := `{"model":"sim-large","messages":[{"role":"user","content":"hello"}]}`
		response, err := in.SendRequest(t.Context(), key, "/v1/chat/completions", body)
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		if response.StatusCode != 503 {
			t.Errorf("the stopped model responded with %s", response.Status)
		}
	})
}
