package gateway

import (
	"errors"
	"net/http"

	"andon/internal/gateway/upstream"
	"andon/internal/lib/netproxy"
	"andon/internal/wire"
)

// answerUnreachable answers a call whose provider sent no valid response. detail describes that, if the provider may
// have received the request. It returns what forward returns.
func (x *exchange) answerUnreachable(c *call, err error, detail string) bool {
	if p := x.filterProblem(); p != nil {
		if !c.state.CompareAndSwap(running, done) {
			return false
		}
		x.fail(p) // The provider is not at fault.
		return true
	}
	if errors.Is(err, upstream.ErrNoHost) {
		x.tally.unused = true
		return x.answerFailure(c, missingUpstream(c.model))
	}
	if _, isMissing := errors.AsType[*upstream.CredentialsError](err); isMissing {
		return x.answerWithoutCredentials(c, err)
	}
	x.g.log.Warn("upstream failed", "request", x.id, "upstream", c.model.Upstream, "error", netproxy.ExplainAuthority(err))
	failure, byProxy := errors.AsType[*netproxy.Error](err)
	if !byProxy {
		if !c.sent {
			detail = "The gateway could not connect to the provider, so the request was not sent."
			x.reportUnreachable(c, err)
		}
		return x.answerFailure(c, retryableFailure("upstream_unreachable", detail))
	}
	x.tally.unused = true
	return x.answerFailure(c, proxyProblem(failure))
}

// answerWithoutCredentials answers a call for whose provider the gateway could not get cloud credentials.
func (x *exchange) answerWithoutCredentials(c *call, err error) bool {
	x.g.log.Warn("upstream failed", "request", x.id, "upstream", c.model.Upstream, "error", err)
	text := "upstream " + c.model.Upstream + " has no valid cloud credentials (the gateway's log has the cause)"
	if c.model.Endpoint.NoteMistake(text) {
		x.g.agent.Announce()
	}
	x.tally.unused = true
	return x.answerFailure(c, retryableFailure("upstream_credentials_unavailable",
		"The gateway could not get its cloud credentials for the provider, so the request was not sent. If this continues, contact the gateway's operator."))
}

func proxyProblem(failure *netproxy.Error) *wire.Problem {
	detail := "The provider could not be reached through the proxy " + failure.Proxy.String() + "."
	if failure.Status != 0 {
		detail = "The provider could not be reached, because " + failure.Error() + "."
	}
	p := retryableFailure("upstream_proxy_failed", detail+" Ask the gateway's operator to check the proxy, its credentials and NO_PROXY.")
	p.Retry = failure.Status == 0 || failure.Status == http.StatusTooManyRequests || failure.Status >= http.StatusInternalServerError
	return p
}
