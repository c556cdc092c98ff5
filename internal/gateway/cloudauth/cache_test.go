package cloudauth

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"andon/internal/gateway/upstream"
)

// fakeCloud issues the tokens 1, 2, 3 and so on. Each fetch takes a second.
type fakeCloud struct {
	tokenCloud
	lifetime time.Duration
	fetches  atomic.Int64
	isDown   atomic.Bool
}

func (f *fakeCloud) fetch(context.Context) (*credential, error) {
	n := f.fetches.Add(1)
	if time.Sleep(time.Second); f.isDown.Load() {
		return nil, errors.New("the token service is down")
	}
	return &credential{time.Now().Add(f.lifetime), func(req *upstream.Outbound) { req.AddHeader("Token", fmt.Sprint(n)) }}, nil
}

func startFake(t *testing.T, lifetime time.Duration) (*fakeCloud, *cache) {
	f := &fakeCloud{lifetime: lifetime}
	c := startCache(f, slog.New(slog.DiscardHandler))
	t.Cleanup(func() { c.stop(); time.Sleep(time.Minute) })
	return f, c
}

func expectToken(t *testing.T, c *cache, want string) {
	t.Helper()
	synctest.Wait()
	req, got := new(upstream.Outbound), ""
	if c.Authorize(req) {
		got = req.Header[0].Value
	}
	if got != want {
		t.Fatalf("the request has the token %q, want %q", got, want)
	}
}

func TestCache_RefreshesBeforeExpiry(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		_, c := startFake(t, time.Hour)
		expectToken(t, c, "")
		if err := c.Await(t.Context()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(55*time.Minute + time.Second/2) // The refresh is running.
		expectToken(t, c, "1")
		time.Sleep(time.Second)
		expectToken(t, c, "2")
	})
}

func TestCache_SurvivesAnOutageButSendsNothingExpired(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f, c := startFake(t, time.Hour)
		c.Await(t.Context())
		f.isDown.Store(true)
		time.Sleep(59 * time.Minute)
		expectToken(t, c, "1")
		time.Sleep(time.Minute)
		expectToken(t, c, "")
		began := time.Now()
		if err := c.Await(t.Context()); err == nil || time.Since(began) > 0 {
			t.Errorf("during the outage, a request got %v after %v", err, time.Since(began))
		}
		f.isDown.Store(false)
		if time.Sleep(maxFailurePause + 2*time.Second); !c.Authorize(new(upstream.Outbound)) {
			t.Error("there are no credentials after the outage")
		}
	})
}

func TestCache_RejectionsCauseFewFetches(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f, c := startFake(t, time.Hour)
		c.Await(t.Context())
		for _, tc := range []struct{ status, fetches int }{{403, 1}, {401, 11}} {
			for range 610 {
				c.Rejected(nil, &http.Response{StatusCode: tc.status})
				time.Sleep(100 * time.Millisecond)
			}
			if got := int(f.fetches.Load()); got < tc.fetches || got > tc.fetches+1 {
				t.Errorf("%d fetches after a minute of status %d, want %d", got, tc.status, tc.fetches)
			}
		}
	})
}

func TestCache_AwaitEnds(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		_, c := startFake(t, -time.Minute)
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		if err := c.Await(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("with a request that has ended: %v", err)
		}
		if err := c.Await(t.Context()); err == nil || !strings.Contains(err.Error(), "expired at") {
			t.Errorf("with credentials that arrive expired: %v", err)
		}
		_, c = startFake(t, time.Hour)
		if c.stop(); c.Await(t.Context()) == nil {
			t.Error("a stopped cache has credentials")
		}
	})
}
