package notices_test

import (
	"net/http"
	"testing"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) {
	// Tests share the default transport, and httptest.Server.Close would close its connections under other
	// tests. The wrapper hides CloseIdleConnections.
	http.DefaultTransport = struct{ http.RoundTripper }{http.DefaultTransport}
	goleak.VerifyTestMain(m)
}
