package gateway

import (
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"andon/internal/gateway/upstream"
	"andon/internal/wire"
	"andon/internal/wire/wires"
)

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
