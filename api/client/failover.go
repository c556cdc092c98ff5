package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"andon/internal/lib/timex"
)

// MaxServers limits the addresses that New accepts.
const MaxServers = 16

const (
	failoverTimeout  = 20 * time.Second // no new attempt begins later than this after the first
	retryPause       = 200 * time.Millisecond
	probeHeadStart   = 150 * time.Millisecond // of each server over the next
	probeInterval    = time.Second            // while a request is running
	probeTimeout     = 2 * time.Second        // if another server or another attempt is possible
	lastProbeTimeout = 10 * time.Second       // if the request fails otherwise
)

// serverList holds the control planes of one installation. Copies of a Client share it.
type serverList struct {
	bases     []string
	preferred atomic.Int64 // index of the server to try first
}

// hasSeveral reports whether New got several addresses, and the caller has not replaced Base since.
func (c *Client) hasSeveral() bool { return c.servers != nil && c.servers.bases[0] == c.Base }

// Addresses returns all the client's addresses, in the form that New takes.
func (c *Client) Addresses() string {
	if !c.hasSeveral() {
		return c.Base
	}
	return strings.Join(c.servers.bases, ",")
}

// Current returns the address of the control plane that the client tries first. After a successful
// request, that is the one that answered.
func (c *Client) Current() string {
	if !c.hasSeveral() {
		return c.Base
	}
	return c.servers.bases[c.servers.preferred.Load()]
}

// isRepeatable reports whether sending a request twice has the same effect as sending it once. Only the
// route that creates corrections honors an idempotency key.
func isRepeatable(method, path string, header http.Header) bool {
	route, _, _ := strings.Cut(path, "?")
	return method == http.MethodGet || method == http.MethodHead ||
		method == http.MethodPost && route == "/corrections" && header.Get("Idempotency-Key") != ""
}

// classifyFailure reports whether another attempt may succeed, and whether a leader may have received this one.
func classifyFailure(err error) (temporary, delivered bool) {
	if u, ok := errors.AsType[*Unreached](err); ok {
		return true, u.Unsure
	}
	p, ok := errors.AsType[*Problem](err)
	switch {
	case !ok:
		return false, true
	case p.Code == "no_leader":
		return true, false
	}
	return p.Status == http.StatusBadGateway || p.Status == http.StatusServiceUnavailable || p.Status == http.StatusGatewayTimeout, true
}

// sendToAny sends a request to a server that is alive, and again only if it cannot apply twice.
func (c *Client) sendToAny(ctx context.Context, method, path string, header http.Header, in any) (*http.Response, error) {
	_, isUpload := in.(Upload) // its body can be read only once
	repeatable := isRepeatable(method, path, header)
	var unsure error // of an attempt that may have been applied; later failures must not hide that
	for deadline := time.Now().Add(failoverTimeout); ; {
		i, err := c.findServer(ctx)
		if err != nil {
			return nil, cmp.Or(unsure, c.describeUnreached(ctx, err, false))
		}
		attempt, stop := c.watchServer(ctx, c.servers.bases[i], repeatable)
		resp, err := c.sendTo(attempt, c.servers.bases[i], method, path, header, in)
		if err == nil {
			resp.Body = watchedBody{resp.Body, stop}
			return resp, nil
		}
		if attempt.Err() != nil {
			err = c.describeUnreached(ctx, context.Cause(attempt), method != http.MethodGet)
		}
		stop()
		temporary, delivered := classifyFailure(err)
		if !temporary {
			return nil, err
		}
		if delivered {
			unsure = err
		}
		c.servers.preferred.Store(int64((i + 1) % len(c.servers.bases)))
		if isUpload || delivered && !repeatable || time.Now().After(deadline) || timex.Sleep(ctx, retryPause) != nil {
			return nil, cmp.Or(unsure, err)
		}
	}
}

// findServer returns the index of the first server that reports good health, or else of one that answers
// at all. A frozen server still accepts connections, and would apply a command whenever it wakes up.
func (c *Client) findServer(ctx context.Context) (int, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type result struct {
		index   int
		healthy bool
		err     error
	}
	bases, first := c.servers.bases, int(c.servers.preferred.Load())
	results := make(chan result, len(bases))
	for n := range bases {
		go func() {
			r := result{index: (first + n) % len(bases)}
			if r.err = timex.Sleep(ctx, time.Duration(n)*probeHeadStart); r.err == nil {
				r.healthy, r.err = c.probeHealth(ctx, bases[r.index], lastProbeTimeout)
			}
			results <- r
		}()
	}
	found := -1
	var errs []error
	for range bases {
		r := <-results
		if r.healthy {
			found = r.index
			break
		}
		if errs = append(errs, r.err); r.err == nil && found < 0 {
			found = r.index
			defer time.AfterFunc(probeInterval, cancel).Stop()
		}
	}
	if found < 0 {
		return 0, errors.Join(errs...)
	}
	c.servers.preferred.Store(int64(found))
	return found, nil
}

// watchServer returns a context that ends when a server freezes. A timeout could not tell that from a
// slow command or a quiet event stream. A server that refuses the probe may be finishing its requests.
func (c *Client) watchServer(ctx context.Context, base string, repeatable bool) (_ context.Context, stop func()) {
	timeout := lastProbeTimeout
	if repeatable {
		timeout = probeTimeout
	}
	ctx, cancel := context.WithCancelCause(ctx)
	go func() {
		for timex.Sleep(ctx, probeInterval) == nil {
			if _, err := c.probeHealth(ctx, base, timeout); errors.Is(err, context.DeadlineExceeded) {
				cancel(fmt.Errorf("%s has stopped responding", base))
			}
		}
	}()
	return ctx, func() { cancel(nil) }
}

// watchedBody ends the watch of a server when its response is closed.
type watchedBody struct {
	io.ReadCloser
	stop func()
}

func (b watchedBody) Close() error {
	defer b.stop()
	return b.ReadCloser.Close()
}

// probeHealth reports whether a server accepts commands. It returns an error if there is no answer.
func (c *Client) probeHealth(ctx context.Context, base string, timeout time.Duration) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, base+"/healthz", nil)
	if err != nil {
		return false, err
	}
	resp, err := c.HTTP.Do(req)
	if err != nil {
		return false, err
	}
	defer resp.Body.Close()
	io.CopyN(io.Discard, resp.Body, 4<<10) // so that the request can use the same connection
	return resp.StatusCode == http.StatusOK, nil
}
