//go:build real

package realtest

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
)

// TestEnvoy_IdleTimeout shows that the manual's stream_idle_timeout is what ends a response that has not begun.
func TestEnvoy_IdleTimeout(t *testing.T) {
	p := startProcessor(t)
	silent := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		<-r.Context().Done()
	}))
	t.Cleanup(silent.Close)
	url := startEnvoy(t, p.address, silent.Listener.Addr().String(), "stream_idle_timeout: 3600s", "stream_idle_timeout: 2s")
	p.expect(t, url, envoyChat("hello", false), http.StatusGatewayTimeout, "stream timeout")
}
