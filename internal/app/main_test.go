package app

import (
	"net/http"
	"os"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"andon/internal/domain/people"
	_ "andon/internal/lib/bus/bustest" // Gateways reconnect in bubbles.
	"andon/internal/lib/testx/bubble"
)

// stopBrowser stops Chromium, if a slow test has started it.
var stopBrowser = func() {}

// removeProgram deletes the program, if a slow test has built it.
var removeProgram = func() {}

func TestMain(m *testing.M) {
	// Tests share the default transport, and httptest.Server.Close would close its connections under other
	// tests. The wrapper hides CloseIdleConnections.
	http.DefaultTransport = struct{ http.RoundTripper }{http.DefaultTransport}
	// The standard parameters take 64 MiB and a fifth of a second for each password.
	people.Standard = people.Params{Memory: 64, Passes: 1, Lanes: 1}
	m.Run()
	stopBrowser()
	removeProgram()
}

// free returns an unused address below the ports that the system gives to connections and to port 0,
// so that it stays free while the installation is stopped. The scripts of cmd/andon use the ports from 20000 on.
func free(t *testing.T) string {
	t.Helper()
	for range 1000 {
		if l, err := bubble.Listen(t, "127.0.0.1:"+strconv.Itoa(int(10000+lastPort.Add(1)%10000))); err == nil {
			l.Close()
			awaitClosed(t, l.Addr().String())
			return l.Addr().String()
		}
	}
	t.Fatal("no port is free")
	return ""
}

// awaitClosed waits until nothing listens at the addresses. A closed listener stays open for a moment if a parallel
// test is starting a program, because the child process has a copy of every socket until it runs that program.
func awaitClosed(t *testing.T, addresses ...string) {
	t.Helper()
	ctx := bounded(t)
	for _, address := range addresses {
		for {
			conn, err := bubble.Dial(t, address)
			if err != nil {
				break
			}
			conn.Close()
			if ctx.Err() != nil {
				t.Fatalf("something still listens at %s", address)
			}
			time.Sleep(10 * time.Millisecond)
		}
	}
}

var lastPort atomic.Int64

func init() { lastPort.Store(int64(os.Getpid()) * 101) } // two runs on one machine begin at different ports
