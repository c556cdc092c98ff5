package gateway

import (
	"net/http"
	"slices"
	"strconv"
	"strings"

	"andon/internal/gateway/upstream"
	"andon/internal/wire"
	"andon/internal/wire/wires"
)

var contentJSON = []string{"application/json"}

// appendHead appends the head of the request to the provider; n is the length of the body, -1 if
// it has none.
func (x providerStage) appendHead(b []byte, c *call, n int) []byte {
	m, r := c.model, x.r
	if cap(b) < bufferSize {
		b = borrow()[:0] // a small body is appended to the head, and sent in the same write
	}
	b = appendText(b, r.Method)
	b = append(b, ' ')
	target := len(b)
	name := m.UpstreamModel // empty: the request has it already
	if x.env.Model == name {
		name = ""
	}
	b = m.host.AppendPath(b, x.rt.Path(r.URL.EscapedPath(), name))
	if q := r.URL.RawQuery; q != "" {
		if q = m.host.Query(r.URL.Path, x.rt.Query(wires.WithoutKey(q, x.secret), name)); q != "" {
			b = append(b, '?')
			b = append(b, q...)
		}
	}
	b = appendHeader(endLine(b, target), "Host", m.host.Name)
	if n >= 0 {
		b = append(b, "Content-Length: "...)
		b = strconv.AppendInt(b, int64(n), 10)
		b = append(b, "\r\n"...)
	}
	named := r.Header["Connection"]
	for k, vs := range r.Header {
		if upstream.Stays(k) || k == x.g.countryHeader || m.key != "" && (slices.Contains(wires.AccountHeaders[:], k) || k == m.from.KeyHeader) || len(named) > 0 && listed(named, k) {
			continue
		}
		for _, v := range vs {
			if x.secret == "" || !strings.Contains(v, x.secret) { // some clients send the key in two headers
				b = appendHeader(b, k, v)
			}
		}
	}
	if r.Header["Content-Type"] == nil && n > 0 && x.rt.Body != wire.BodyAny {
		b = appendHeader(b, "Content-Type", "application/json")
	}
	if m.key != "" {
		b = m.from.appendKey(b, m.host, x.wr, r.URL.Path)
	} else if x.g.cfg.Identity.Mode != "keys" {
		b = appendOwn(b, m.host, r)
	}
	return append(b, "\r\n"...)
}

// listed reports whether a Connection header lists k as a hop-by-hop header.
func listed(named []string, k string) bool {
	for _, v := range named {
		for f := range strings.SplitSeq(v, ",") {
			if http.CanonicalHeaderKey(strings.TrimSpace(f)) == k {
				return true
			}
		}
	}
	return false
}

// copyHead copies the head of the provider's answer to the caller, without what concerns only
// the provider's connection or address; n is the length of the body, -1 if it is not known.
func (x providerStage) copyHead(c *call, resp *http.Response, n int64) {
	x.answeredWith(resp.StatusCode)
	h := x.w.Header()
	named := resp.Header["Connection"]
	for k, vs := range resp.Header {
		switch k {
		case "Connection", "Keep-Alive", "Proxy-Connection", "Proxy-Authenticate", "Te", "Trailer", "Transfer-Encoding", "Upgrade", "Content-Length":
			continue
		}
		if strings.HasPrefix(k, "Andon-") || dropped(k) || len(named) > 0 && listed(named, k) {
			continue
		}
		if is, absolute := addressed(k); is {
			if at, ok := x.here(c.model.host, vs[0], absolute); ok && len(vs) == 1 {
				if wires.IsUploadHeader(k) {
					at = x.jobs().sealUpload(c, at)
				}
				h[k] = []string{at}
			}
			continue
		}
		h[k] = vs
	}
	x.limits().rateHeaders(h)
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
