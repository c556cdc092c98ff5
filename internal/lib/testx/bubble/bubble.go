// Package bubble runs a test in virtual time, on a network in memory. Such a test gives the same result on a busy or
// paused machine, and can wait for production timeouts, because time passes only while all its goroutines wait.
//
//	func TestLease_Expires(t *testing.T) {
//		t.Parallel()
//		bubble.Run(t, func(t *testing.T) {
//			server := startServer(t, Config{Network: bubble.Network(t)})
//			time.Sleep(time.Minute)
//			response, err := bubble.Client(t).Get(server.URL)
//			…
//		})
//	}
//
// Outside of Run, the functions for the network use the operating system's. So the same harness also serves
// benchmarks, and the tests that need the real clock.
//
// The rules of package synctest apply:
//
//   - Call t.Parallel and t.Run outside the bubble.
//   - The clock stands still while a goroutine waits for a real socket, a process or a mutex, or loops without
//     waiting. If a test hangs, run it with -timeout 30s, and look for the goroutine of its bubble that is not
//     marked as durable. If that waits for a sync.Mutex whose holder sleeps, use a syncx.LongMutex.
//   - Work takes no time, so a bubble cannot test overload or speed.
//   - A channel or a timer must not be shared with another bubble, for example through a global pool. The
//     decoders of zstd bodies are in such a pool, so test those bodies on the real clock. So are the NATS
//     client's timers, so import package bustest if the bus reconnects.
//   - The time of a file is real, unless package durable has written it.
package bubble

import (
	"context"
	"net/http"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"andon/internal/lib/netx/memnet"
)

// start is when every test begins, on a Monday morning. Package synctest begins in 2000, before the laws that Andon
// knows and before the dates in its examples.
var start = time.Date(2026, time.December, 7, 9, 0, 0, 0, time.UTC)

// windDown is the time after a test in which goroutines can end that only wait for a timeout.
const windDown = 10 * time.Minute

// TestHost is the name of the host on which the test itself runs.
const TestHost = "test"

// environment is what one running bubble has instead of the operating system's network.
type environment struct {
	network *memnet.Network
	client  *http.Client
}

// environments has an *environment for the name of each test that is in a bubble.
var environments sync.Map

// Run runs a test in a new bubble. It panics if one of the test's goroutines outlives the test's cleanup.
func Run(t *testing.T, test func(*testing.T)) {
	t.Helper()
	isSkipped := false
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(start))
		network := memnet.New()
		lifetime, endRequests := context.WithCancel(context.Background())
		environments.Store(t.Name(), &environment{network: network, client: newClient(lifetime, network.Host(TestHost))})
		t.Cleanup(func() {
			isSkipped = t.Skipped()
			endRequests()
			Hosts(t).CloseConnections()
			time.Sleep(windDown)
			environments.Delete(t.Name())
		})
		test(t)
	})
	if isSkipped { // Package synctest would report the test as passed.
		t.SkipNow()
	}
}

// Case runs one row of a table whose rows share what the bubble has started, and names the row if it is the first to
// fail. It takes the place of t.Run, which a bubble does not allow. Give independent rows a bubble each instead.
func Case(t *testing.T, name string, check func(*testing.T)) {
	t.Helper()
	hadFailed := t.Failed()
	defer func() {
		if t.Failed() && !hadFailed {
			t.Logf("the failure above is in the case %q", name)
		}
	}()
	check(t)
}

// Hosts returns the bubble's whole network, to add hosts and to cut or delay their links.
func Hosts(t testing.TB) *memnet.Network {
	t.Helper()
	env := findEnvironment(t)
	if env == nil {
		t.Fatal("this test needs a network in memory, so wrap it in bubble.Run")
	}
	return env.network
}

// findEnvironment returns nil outside of a bubble.
func findEnvironment(t testing.TB) *environment {
	found, _ := environments.Load(t.Name())
	env, _ := found.(*environment)
	return env
}
