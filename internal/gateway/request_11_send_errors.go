package gateway

import (
	"bytes"
	"errors"
	"net"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"time"

	"andon/internal/gateway/catalog"
	"andon/internal/gateway/refusal"
	"andon/internal/gateway/settings"
	"andon/internal/gateway/upstream"
	"andon/internal/lib/netproxy"
	"andon/internal/wire"
	"andon/internal/wire/wires"
)

// Some answers of a provider show that this gateway is configured wrongly: the provider refuses
// the gateway's key, or another server answers at its address. The caller can do nothing about
// it, so it gets a 502, and not a 401 that would make it look for a mistake in its own key. The
// operator finds the cause in the log, in andon status and in the metrics.

const codeKeyRefused = "upstream_key_refused"

// misconfigured returns the error that the caller gets instead of such an answer; nil if the answer is
// for the caller. body is the answer's text, or its beginning.
func (x *exchange) misconfigured(c *call, resp *http.Response, body []byte) *wire.Problem {
	code, detail := "", ""
	switch {
	case isDeniedToCaller(c.model, resp), x.isDeniedToTest(c, resp, body):
		return nil
	case x.ownKey(c) && lacksGoogleRole(c.model, resp.StatusCode, body):
		code = codeKeyRefused
		detail = "The provider does not allow this gateway's own account to use the model (status 403). Ask the gateway's operator to grant that permission."
		wrong := "denies this gateway's account the permission " + string(predictPermission.Find(body)) + ", which is part of the role roles/aiplatform.user"
		x.tellOperator(c, resp, wrong, string(body[:min(len(body), 300)]))
	case x.deniesOnlyThisRequest(c, resp, body):
		return nil
	case c.model.Endpoint.Credentials != nil && upstream.RejectsKey(resp.StatusCode, body) && !x.isSafetyBlock(body):
		code = codeKeyRefused
		wrong := "rejects this gateway's cloud credentials"
		detail = "The provider rejected this gateway's own cloud credentials (status " + strconv.Itoa(resp.StatusCode) + "). Ask the gateway's operator to check them and their permissions."
		if upstream.SaysExpired(resp, body) {
			wrong += " as expired"
			detail = "This gateway's own cloud credentials for the provider have expired. If this continues, ask the gateway's operator to renew them."
		}
		if name := resp.Header.Get("X-Amzn-Errortype"); c.model.Endpoint.Auth.Type == settings.AuthAWS && !strings.HasPrefix(name, "AccessDenied") {
			body = []byte(name) // A message about a signature can quote the session token.
		}
		x.tellOperator(c, resp, wrong, string(body[:min(len(body), 300)]))
	case x.ownKey(c) && upstream.RejectsKey(resp.StatusCode, body) && !x.isSafetyBlock(body):
		code = codeKeyRefused
		detail = "The provider rejected this gateway's own API key (status " + strconv.Itoa(resp.StatusCode) + "). Ask the gateway's operator to correct that key."
		wrong := "rejects this gateway's API key"
		switch e := c.model.Endpoint; {
		case !e.HasKey():
			wrong = "requires an API key, but none is configured"
		case e.KeyFile != "":
			wrong += " from " + e.KeyFile
		}
		x.tellOperator(c, resp, wrong, string(body[:min(len(body), 300)]))
	case answered(resp) && x.webPage(resp):
		code = "upstream_web_page"
		detail = "The provider returned a web page instead of an API response. Ask the gateway's operator to correct the provider's address."
		x.tellOperator(c, resp, "responds with a web page, so its base_url does not point to the API", "")
	default:
		return nil
	}
	if x.g.cfg.Observes() {
		return nil
	}
	x.tally.unused = true
	return &wire.Problem{Status: http.StatusBadGateway, Code: code, Title: "Upstream failed", Detail: detail}
}

// deniesOnlyThisRequest reports whether a response with the status 403 may be about what the caller has sent, as that
// of a firewall is. It is about the gateway's key only if other callers get it too, or if that key has never worked.
func (x *exchange) deniesOnlyThisRequest(c *call, resp *http.Response, body []byte) bool {
	m := c.model
	if resp.StatusCode != http.StatusForbidden || !upstream.RejectsKey(resp.StatusCode, body) || x.isSafetyBlock(body) {
		return false
	}
	if x.probe != nil || upstream.SaysSignatureIsInvalid(resp) || upstream.SaysExpired(resp, body) {
		return false
	}
	isCallersVersion := m.Root != nil && !m.IsConfiguredID(m.UpstreamModel)
	if isCallersVersion && (m.Endpoint.Denials.HasServed() || bytes.Contains(body, []byte("model"))) || x.env.HasProviderKey {
		return true
	}
	caller := x.findCaller()
	sender := caller[0] + 3*caller[1] // They are equal for a caller who has only a user ID.
	isPage := x.webPage(resp)
	if !isPage { // A firewall judges prompts, and one application can send the same prompt for all its users.
		sender ^= x.hashEndUser()
	}
	isCommon := m.Endpoint.Denials.NoteDenied(m.UpstreamModel, sender, time.Now())
	return !isCommon && (m.Endpoint.Denials.HasServed() || isPage)
}

// explainBlockingPage replaces the web page with which a provider's firewall has denied a request, because SDKs would
// show its markup.
func (a *plainAnswer) explainBlockingPage() {
	x := a.x
	if a.resp.StatusCode != http.StatusForbidden || !a.whole || !x.webPage(a.resp) || x.g.cfg.Observes() {
		return
	}
	a.resp.Header["Content-Type"] = contentJSON
	a.body = x.wr.AppendError(nil, &wire.Problem{Status: http.StatusForbidden, Code: "blocked_by_provider", Title: "Request blocked", RequestID: x.id,
		Detail: "The provider has blocked this request with a web page, as a firewall does if a prompt looks like an attack, such as SQL. Change the request, and send it again."})
}

// isDeniedToTest reports whether the provider forbids one of Andon's own requests, such as a chat with an embedding
// model. The control plane gets that error as it is, unless it may quote a credential.
func (x *exchange) isDeniedToTest(c *call, resp *http.Response, body []byte) bool {
	if x.probe == nil || resp.StatusCode != http.StatusForbidden || c.model.Endpoint.Credentials != nil {
		return false
	}
	text := string(body)
	return c.model.Endpoint.RedactKey(text) == text
}

// tellOperator reports what is wrong with the configuration of the provider that was asked.
func (x *exchange) tellOperator(c *call, resp *http.Response, wrong, answer string) {
	answer = c.model.Endpoint.RedactKey(answer)
	x.g.log.Warn("upstream "+wrong, "request", x.id, "upstream", c.model.Upstream, "status", resp.StatusCode, "answer", refusal.Printable(answer))
	if x.probe != nil && !answered(resp) { // The key may lack only the route or the version that the test has chosen.
		return
	}
	text := "upstream " + c.model.Upstream + " " + wrong + " (status " + strconv.Itoa(resp.StatusCode) + ")"
	if c.model.Endpoint.NoteMistake(text) {
		x.g.agent.Announce()
	}
}

// clearMisconfigured takes back what tellOperator and reportUnreachable have reported, since the provider has answered a call.
func (x *exchange) clearMisconfigured(c *call, resp *http.Response) {
	c.model.Endpoint.Unreachable.Clear()
	if e := c.model.Endpoint; e.HasMistake() && answered(resp) && !x.webPage(resp) {
		e.ClearMistake()
		x.g.agent.Announce()
	}
}

// ownKey reports whether the provider got this gateway's credential, or none, and not one of the
// caller. A caller's key for one seller never goes to another.
func (x *exchange) ownKey(c *call) bool {
	return c.model.SendsCredentials() || x.g.cfg.Identity.Mode == "keys" || c.move != nil && !c.model.Serves(x.wr.Name())
}

// isSafetyBlock reports whether an error says that the provider has blocked the request for safety. Several
// providers use the same status for that as for a wrong key.
func (x *exchange) isSafetyBlock(body []byte) bool { return x.wr.Trouble(x.rt, body).Refusal != "" }

var (
	// predictPermission matches the permissions that Vertex AI requires for calling a model.
	predictPermission = regexp.MustCompile(`aiplatform\.endpoints\.[a-zA-Z]+`)
	// deniedEndpoint matches the resource in Vertex AI's error if that is a model which is deployed to an endpoint.
	deniedEndpoint = regexp.MustCompile(`/endpoints/[0-9]+\b`)
)

// webPage reports whether an answer is a web page where the API has none.
func (x *exchange) webPage(resp *http.Response) bool {
	const page = "text/html"
	kind := resp.Header.Get("Content-Type")
	if len(kind) < len(page) || !strings.EqualFold(kind[:len(page)], page) {
		return false
	}
	return x.rt.Op != wire.OpFile && x.rt.Op != wire.OpStored && x.rt.Op != wire.OpAccount // which may return a stored file
}

// lacksGoogleRole reports whether Vertex AI denies calls to the model itself. It ends that error with "or it may not
// exist", as it does for a stored object that the caller has named, so the permission and the resource decide.
func lacksGoogleRole(m *catalog.Model, status int, body []byte) bool {
	if status != http.StatusForbidden || !predictPermission.Match(body) {
		return false
	}
	isCallersEndpoint := deniedEndpoint.Match(body) && !m.IsConfiguredID(m.UpstreamModel)
	return !isCallersEndpoint
}

// isDeniedToCaller reports whether Bedrock denies access to a model ID that the caller chose, which says nothing about
// the gateway's credentials. That can be told only for signed requests, because a bad API key gets the same exception.
func isDeniedToCaller(m *catalog.Model, resp *http.Response) bool {
	return m.Wire == wires.Bedrock && m.Endpoint.Credentials != nil &&
		strings.HasPrefix(resp.Header.Get("X-Amzn-Errortype"), "AccessDenied") && !m.IsConfiguredID(m.UpstreamModel)
}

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

// reportUnreachable shows in the gateway's status that it could not connect to the call's provider, until the provider
// responds again. The report waits for the next heartbeat, so that a single failure among many requests rarely shows.
func (x *exchange) reportUnreachable(c *call, err error) {
	c.model.Endpoint.Unreachable.Renew(time.Now(), func() string {
		if dial, ok := errors.AsType[*net.OpError](err); ok {
			return refusal.Printable(dial.Error())
		}
		return refusal.Printable(err.Error())
	})
}
