package gateway

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"andon/internal/gateway/record"
	"andon/internal/gateway/settings"
	"andon/internal/gateway/upstream"
)

// endpoint is a configured upstream, with its key in the form that is sent.
type endpoint struct {
	settings.Upstream
	azure      bool                   // its address is one of Azure's
	mayBeAzure bool                   // or calls to it may be Azure's
	wrong      atomic.Pointer[string] // what the operator has to correct; nil: nothing is known
}

func newEndpoint(u settings.Upstream) (*endpoint, error) {
	base, err := url.Parse(u.BaseURL)
	if err != nil {
		return nil, fmt.Errorf("base_url: %w", err)
	}
	p := &endpoint{Upstream: u, azure: ofAzure(base.Hostname())}
	p.KeyHeader = http.CanonicalHeaderKey(u.KeyHeader)
	return p, p.settleKey()
}

// passesAccount reports whether callers may use routes that go to the provider's account and
// not to a model. mode is how callers are identified.
func (u *endpoint) passesAccount(mode string) bool {
	return u.Account == "pass" || u.Account == "" && u.Key == "" && mode != "keys"
}

// Reasons that are the provider's fault, not a correction's.
var (
	answerLate = reason{status: http.StatusGatewayTimeout, code: "upstream_timeout",
		detail: "the provider accepted the request but did not answer in time"}
	answerUnreadable = reason{status: http.StatusBadGateway, code: "upstream_unreadable",
		detail: "the provider's answer is not valid for this API, so the content filters in force cannot check it"}
)

// upstream reports whether the provider has failed.
func (why *reason) upstream() bool { return strings.HasPrefix(why.code, "upstream_") }

// expect starts the time limit within which the provider has to begin its answer. After it,
// the call is ended, and the model's fallback serves it if there is one. Calls that start
// background jobs have a limit of their own: see exchange.hold.
func (x providerStage) expect(c *call) {
	x.heard()
	if within := c.model.host.AnswerWithin; within > 0 && !c.model.account {
		x.due = time.AfterFunc(within, func() {
			if w, ok := c.mark(cut, &answerLate); ok {
				w.wake()
			}
		})
	}
}

// heard stops that time limit: the provider has begun to answer, or the call has ended.
func (x providerStage) heard() {
	if x.due != nil {
		x.due.Stop()
		x.due = nil
	}
}

// failed answers a call whose provider has failed.
func (x providerStage) failed(c *call, why *reason) {
	c.state.CompareAndSwap(running, done)
	x.told.ended = record.Failed
	x.signals().upstreamFailed(c)
	x.g.log.Warn("upstream failed", "request", x.id, "upstream", c.model.Upstream, "error", why.detail)
	p := x.g.problem(c, why)
	p.Title, p.Retry = "Upstream failed", why.status >= http.StatusInternalServerError
	x.fail(p)
}

// errMoved reports that a new order came into force while the gateway connected to the
// provider, which may take seconds. Nothing was sent, and the call is decided again.
var errMoved = errors.New("decided under an earlier ruleset")

// roundTrip sends the request and receives the head of the answer. It uses an idle connection
// if there is one, and tries once more with a new one if that turns out to be closed: the
// provider has not seen the request then.
func (x providerStage) roundTrip(c *call, rl *ruleset, body []byte) (*upstream.Conn, *http.Response, error) {
	for try := 0; ; try++ {
		conn, err := x.connect(c, try > 0)
		if err != nil {
			return nil, nil, err
		}
		if !x.jobs().hold(c, conn) {
			conn.Close()
			return nil, nil, errCut
		}
		if !conn.Reused && x.g.current.Load() != rl {
			conn.Close()
			return nil, nil, errMoved
		}
		var resp *http.Response
		if err = conn.Send(x.head, body); err == nil {
			if resp, err = conn.Receive(&x.received); err == nil {
				return conn, resp, nil
			}
		}
		conn.Close()
		if !errors.Is(err, upstream.ErrReset) || try > 0 {
			return nil, nil, err
		}
	}
}

// connect returns an idle connection, or opens one unless the call is ended meanwhile. fresh
// demands a new one.
func (x providerStage) connect(c *call, fresh bool) (*upstream.Conn, error) {
	if !fresh {
		if conn := c.model.host.Kept(); conn != nil {
			return conn, nil
		}
	}
	ctx, stop := c.wait(x.r.Context())
	defer stop()
	return c.model.host.Dial(ctx)
}
