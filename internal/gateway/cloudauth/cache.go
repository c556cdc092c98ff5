package cloudauth

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync/atomic"
	"time"

	"andon/internal/gateway/settings"
	"andon/internal/gateway/upstream"
	"andon/internal/lib/guard"
)

const (
	refreshAhead    = 5 * time.Minute  // before credentials expire
	expiryMargin    = 10 * time.Second // for a request to reach the provider
	rereadInterval  = 15 * time.Minute // for credentials that state no expiry, because their file may be replaced
	minFetchPause   = 5 * time.Second
	maxFailurePause = 30 * time.Second
	fetchTimeout    = 20 * time.Second
)

// cloud is what differs between the clouds.
type cloud interface {
	// fetch returns new credentials. It sets up the cloud's library each time, so that the library reads its files
	// again and cannot answer from a cache of its own.
	fetch(ctx context.Context) (*credential, error)

	// diagnose says what may help after the provider has answered req with status 401 or 403.
	diagnose(req *upstream.Outbound, resp *http.Response) remedy
}

type remedy int

const (
	noRemedy remedy = iota
	signAgain
	fetchAgain
)

// credential is the result of one fetch.
type credential struct {
	expires   time.Time // zero if it does not expire
	authorize func(req *upstream.Outbound)
}

// isValid reports whether the credential can be sent. c may be nil.
func (c *credential) isValid() bool {
	return c != nil && (c.expires.IsZero() || time.Until(c.expires) > expiryMargin)
}

// refreshDelay returns how long to wait before fetching the next credential. If it expires soon, half of the
// remaining time is left for that, because some clouds keep returning the same token until it is almost used up.
func (c *credential) refreshDelay() time.Duration {
	if c.expires.IsZero() {
		return rereadInterval
	}
	left := time.Until(c.expires)
	if left > refreshAhead+minFetchPause {
		return left - refreshAhead
	}
	return left / 2
}

// state is what the last fetch has left. It is never changed.
type state struct {
	credential *credential   // nil until a fetch has succeeded
	err        error         // nil if the last fetch succeeded
	replaced   chan struct{} // closed when there is a newer state
}

// cache keeps the credentials of one upstream valid. It implements upstream.Credentials.
type cache struct {
	auth    settings.Auth
	cloud   cloud
	log     *slog.Logger
	state   atomic.Pointer[state]
	refresh chan struct{}
	stop    context.CancelFunc
}

func startCache(cl cloud, log *slog.Logger) *cache {
	ctx, stop := context.WithCancel(context.Background())
	c := &cache{cloud: cl, log: log, refresh: make(chan struct{}, 1), stop: stop}
	c.state.Store(&state{replaced: make(chan struct{})})
	go c.keepFresh(ctx)
	return c
}

// keepFresh fetches credentials until ctx ends. It is the only writer of c.state.
func (c *cache) keepFresh(ctx context.Context) {
	defer c.publish(nil, errors.New("the upstream was removed or the gateway is shutting down"))
	for failures := 0; ctx.Err() == nil; {
		fresh, err := c.fetch(ctx)
		if ctx.Err() != nil {
			return
		}
		var delay time.Duration
		if err != nil {
			if failures++; failures%10 == 1 {
				c.log.Warn("cannot get cloud credentials; the gateway keeps trying", "error", err, "has_valid_credentials", c.state.Load().credential.isValid())
			}
			delay = min(time.Duration(failures)*minFetchPause, maxFailurePause)
		} else {
			if failures > 0 {
				c.log.Info("cloud credentials are available again")
			}
			failures, delay = 0, fresh.refreshDelay()
		}
		c.publish(fresh, err)
		due := time.After(delay)
		select {
		case <-ctx.Done():
		case <-time.After(minFetchPause):
		}
		select {
		case <-ctx.Done():
		case <-c.refresh:
		case <-due:
		}
	}
}

// fetch returns a valid credential or an error.
func (c *cache) fetch(ctx context.Context) (fresh *credential, err error) {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	if panicked := guard.New(c.log).Do("fetching cloud credentials", func() { fresh, err = c.cloud.fetch(ctx) }); panicked != nil {
		return nil, panicked
	}
	if err == nil && !fresh.isValid() {
		return nil, fmt.Errorf("the credentials expired at %s. Renew them, and check this machine's clock", fresh.expires.UTC().Format(time.RFC3339))
	}
	return fresh, err
}

// publish stores the result of a fetch. After an error, the previous credential stays.
func (c *cache) publish(fresh *credential, err error) {
	old := c.state.Load()
	if err != nil {
		fresh = old.credential
	}
	c.state.Store(&state{fresh, err, make(chan struct{})})
	close(old.replaced)
}

func (c *cache) requestRefresh() {
	select {
	case c.refresh <- struct{}{}:
	default:
	}
}

func (c *cache) Authorize(req *upstream.Outbound) bool {
	current := c.state.Load().credential
	if !current.isValid() {
		return false
	}
	current.authorize(req)
	return true
}

func (c *cache) Await(ctx context.Context) error {
	for {
		s := c.state.Load()
		if s.credential.isValid() {
			return nil
		}
		if s.credential != nil || s.err != nil { // The refresh has failed, or is late because the clock has jumped.
			c.requestRefresh()
		}
		if s.err != nil {
			return s.err
		}
		select {
		case <-s.replaced:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

func (c *cache) Rejected(req *upstream.Outbound, resp *http.Response) bool {
	remedy := c.cloud.diagnose(req, resp)
	if remedy == fetchAgain {
		c.requestRefresh()
	}
	return remedy == signAgain
}
