package app

import (
	"net/http"
	"testing"
)

// stopBrowser stops Chromium, if a test of make test-slow has started it.
var stopBrowser = func() {}

func TestMain(m *testing.M) {
	// Tests share the default transport, and httptest.Server.Close would close its connections under other
	// tests. The wrapper hides CloseIdleConnections.
	http.DefaultTransport = struct{ http.RoundTripper }{http.DefaultTransport}
	m.Run()
	stopBrowser()
}
