package gateway

import (
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"andon/internal/gateway/upstream"
	"andon/internal/wire"
	"andon/internal/wire/eventstream"
	"andon/internal/wire/wires"
)

// A response reaches its caller as a whole (request_12_respond_plain.go) or as a stream of events
// (request_12_respond_stream.go). This file has what both share.

// streams reports whether the answer is a stream of events, whether or not the caller asked
// for one.
func (x *exchange) streams(resp *http.Response) bool {
	if !answered(resp) {
		return false
	}
	if x.rt.Frames {
		return hasFrames(resp)
	}
	const events = "text/event-stream"
	kind := resp.Header.Get("Content-Type")
	return len(kind) >= len(events) && strings.EqualFold(kind[:len(events)], events) ||
		(x.rt.Stream && !x.rt.SSE || x.rt.Lines && x.env.Stream) && !x.webPage(resp)
}

// answered reports whether the provider's status is a success.
func answered(resp *http.Response) bool { return resp.StatusCode/100 == 2 }

// hasFrames reports whether a response is AWS's event stream. AWS sends its errors as JSON, also on streaming routes.
func hasFrames(resp *http.Response) bool {
	kind, _, _ := strings.Cut(resp.Header.Get("Content-Type"), ";")
	return resp.StatusCode == http.StatusOK && strings.EqualFold(strings.TrimSpace(kind), eventstream.ContentType)
}

// deny withholds an answer from its caller, who has received nothing of it yet: run then
// refuses the call or tries the fallback. It returns what forward has to return.
func (x *exchange) deny(c *call, why *reason, fallback string) bool {
	x.late, x.lateFallback = why, fallback
	return false
}

// sendHead is copyHead, unless a keep-alive has sent the head.
func (x *exchange) sendHead(c *call, resp *http.Response, n int64) {
	if !x.outcome.hasResponded() {
		x.copyHead(c, resp, n)
	}
}

var contentJSON = []string{"application/json"}

// copyHead copies the head of the provider's answer to the caller, without what concerns only
// the provider's connection or address; n is the length of the body, -1 if it is not known.
func (x *exchange) copyHead(c *call, resp *http.Response, n int64) {
	x.early.stopKeepAlives()
	x.beginResponse(resp.StatusCode)
	h := x.w.Header()
	named := resp.Header["Connection"]
	for k, vs := range resp.Header {
		switch k {
		case "Connection", "Keep-Alive", "Proxy-Connection", "Proxy-Authenticate", "Te", "Trailer", "Transfer-Encoding", "Upgrade", "Content-Length":
			continue
		}
		routes := !x.isBehindEnvoy() // Otherwise Envoy decides where callers may be sent, and may have added the header.
		if strings.HasPrefix(k, "Andon-") || routes && upstream.LeadsElsewhere(k) || len(named) > 0 && upstream.IsHopByHop(named, k) {
			continue
		}
		vs = x.redactHeader(c, vs)
		if is, absolute := upstream.HoldsAddress(k); is && routes {
			if at, ok := x.localAddress(c.model.Endpoint.Host, vs[0], absolute); ok && len(vs) == 1 {
				if wires.IsUploadHeader(k) {
					at = x.addUploadToken(c, at)
				}
				h[k] = []string{at}
			}
			continue
		}
		if k == "Vary" && h[k] != nil { // set by serveCORS
			vs = append(h[k], vs...)
		}
		h[k] = vs
	}
	x.limits.rateHeaders(h)
	if h["Content-Type"] == nil {
		h["Content-Type"] = nil // keeps net/http from guessing one
	}
	if n >= 0 {
		h["Content-Length"] = []string{strconv.FormatInt(n, 10)}
	}
	if resp.StatusCode != http.StatusOK {
		x.w.WriteHeader(resp.StatusCode)
	}
}

// deadline moves the write deadline on: a client that reads nothing for writeTimeout counts as
// disconnected. To save system calls it does so only every few seconds.
func (x *exchange) deadline(c *call) {
	if now := time.Now(); now.Sub(x.timed) > writeTimeout/6 {
		x.timed = now
		c.client.SetWriteDeadline(now.Add(writeTimeout))
	}
}

// A provider must not send callers to an address that bypasses this gateway, where no
// correction would apply. So redirects become an error, and headers that name another address
// are rewritten or removed.

// localAddress rewrites an address of the provider to one of this gateway. ok is false if the address
// is not one of the provider that was asked.
func (x *exchange) localAddress(host *upstream.Host, address string, absolute bool) (out string, ok bool) {
	u, err := url.Parse(address)
	if err != nil || u.Opaque != "" || u.User != nil || strings.Contains(address, `\`) { // browsers read it as a slash
		return "", false
	}
	if u.Host == "" && u.Scheme != "" || u.Host != "" && !strings.EqualFold(u.Host, host.Name) {
		return "", false
	}
	path := u.EscapedPath()
	if u.Host != "" || strings.HasPrefix(path, "/") {
		if path, ok = host.Called(path, x.r.URL.EscapedPath()); !ok {
			return "", false
		}
		if absolute {
			path = x.scheme() + "://" + x.r.Host + path
		}
	} else if absolute {
		return "", false
	}
	if q := wires.WithoutKey(u.RawQuery, ""); q != "" {
		path += "?" + q
	}
	return path, true
}

// redirects reports whether an answer sends its client to another address. The one other
// status of this class is 304 to a GET: the client's own copy is still valid.
func (x *exchange) redirects(resp *http.Response) bool {
	return resp.StatusCode/100 == 3 && (resp.StatusCode != http.StatusNotModified || x.r.Method != http.MethodGet)
}

// redirected is the error that the caller gets instead of a redirect.
func (x *exchange) redirected(c *call, resp *http.Response) *wire.Problem {
	x.tellOperator(c, resp, "responds with a redirect, so its base_url is probably wrong", resp.Header.Get("Location"))
	return &wire.Problem{Status: http.StatusBadGateway, Code: "upstream_redirect", Title: "Upstream failed",
		Detail: "The provider responded with a redirect (status " + strconv.Itoa(resp.StatusCode) + "), which this gateway does not follow. Ask the gateway's operator to correct the provider's address."}
}
