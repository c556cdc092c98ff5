// Package egress makes HTTP clients for addresses that someone else has chosen, such as the webhook
// of a customer.
//
// It guarantees that a client connects only to addresses that its Policy allows. A name is resolved
// for each connection, and the address that was checked is the one that is dialled, so a name that
// changes its address gains nothing. Redirects are never followed. Behind a proxy the receiver's
// address is checked, not the proxy's.
package egress

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"andon/internal/lib/netproxy"
	"andon/internal/lib/netx"
	"andon/internal/lib/slicesx"
)

// Policy says where a client may connect. Loopback and public addresses are allowed; link-local,
// multicast and unspecified ones never are. Plain HTTP is for loopback only.
type Policy struct {
	Private []netip.Prefix // private networks that are allowed

	// Configured means that an administrator has written the address into the configuration. All
	// private networks are allowed, and a proxy gets the name, which it alone may be able to resolve.
	Configured bool

	Network netx.Network                          // default: the operating system's
	Proxy   func(*http.Request) (*url.URL, error) // default: HTTPS_PROXY and NO_PROXY
	TLS     *tls.Config                           // default: the system's roots
}

// Refused is the error for an address that a Policy does not allow.
type Refused struct{ why string }

func (r *Refused) Error() string { return r.why }

const connectTime = 10 * time.Second

// internal lists the networks that are not on the internet, besides those of netip.Addr.IsPrivate.
var internal = prefixes("0.0.0.0/8", "100.64.0.0/10", "192.0.0.0/24", "198.18.0.0/15", "240.0.0.0/4", "::/96", "64:ff9b:1::/48", "2001::/32", "fec0::/10")

var nat64, sixToFour = netip.MustParsePrefix("64:ff9b::/96"), netip.MustParsePrefix("2002::/16")

func prefixes(texts ...string) (out []netip.Prefix) {
	return slicesx.Map(texts, netip.MustParsePrefix)
}

func within(networks []netip.Prefix, a netip.Addr) bool {
	return slices.ContainsFunc(networks, func(p netip.Prefix) bool { return p.Contains(a) })
}

// Never reports whether an address is refused under every policy: cloud metadata services answer on
// link-local addresses, and no single intended host on the others.
func Never(a netip.Addr) bool {
	a = a.Unmap()
	return a.IsLinkLocalUnicast() || a.IsMulticast() || a.IsUnspecified()
}

// check returns a *Refused unless the policy allows an address.
func (p *Policy) check(a netip.Addr, plain bool) error {
	a = a.Unmap().WithZone("")
	if a.IsLoopback() {
		return nil
	}
	switch b := a.As16(); { // these lead to the IPv4 address that they contain
	case nat64.Contains(a):
		a = netip.AddrFrom4([4]byte(b[12:]))
	case sixToFour.Contains(a):
		a = netip.AddrFrom4([4]byte(b[2:]))
	}
	switch {
	case Never(a) || a.IsLoopback() || plain:
		return &Refused{fmt.Sprintf("the address %s is refused, because Andon never sends to link-local, multicast or unspecified addresses, and uses plain HTTP only on loopback", a)}
	case (a.IsPrivate() || within(internal, a)) && !p.Configured && !within(p.Private, a):
		return &Refused{fmt.Sprintf("the address %s is in a private network. To send to it, add the network to control.private_networks", a)}
	}
	return nil
}

// Example reports whether a host's name is reserved for documentation (RFC 2606), as those in the
// example plans are. Clients do not look such names up.
func Example(host string) bool {
	host = "." + strings.TrimSuffix(strings.ToLower(host), ".")
	return slices.ContainsFunc([]string{".example", ".invalid", ".example.com", ".example.net", ".example.org"}, func(end string) bool { return strings.HasSuffix(host, end) })
}

// allowed returns the addresses of a host that the policy allows, at least one.
func (p *Policy) allowed(ctx context.Context, host string, plain bool) (out []netip.Addr, err error) {
	var all []netip.Addr
	if a, notAddress := netip.ParseAddr(host); notAddress == nil {
		all = append(all, a)
	} else if Example(host) && !p.Configured {
		return nil, &Refused{host + " is an example host, so replace it with the real address in the plan"}
	} else if all, err = p.Network.LookupIP(ctx, host); err != nil {
		return nil, err
	}
	err = errors.New("the host name does not resolve to an IP address")
	for _, a := range all {
		if refused := p.check(a, plain); refused != nil {
			err = refused
		} else {
			out = append(out, a.Unmap())
		}
	}
	if len(out) == 0 {
		return nil, err
	}
	return out, nil
}

func (p *Policy) setDefaults() {
	if p.Proxy == nil {
		p.Proxy = http.ProxyFromEnvironment
	}
	if p.TLS == nil {
		p.TLS = &tls.Config{MinVersion: tls.VersionTLS12}
	}
}

// Client returns a client whose requests end after timeout. A refusal wraps *Refused.
func (p Policy) Client(timeout time.Duration) *http.Client {
	p.setDefaults()
	return &http.Client{Transport: &router{&p, p.direct(true), p.direct(false)}, Timeout: timeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
}

func (p *Policy) transport() *http.Transport {
	return &http.Transport{DialContext: p.Network.DialContext, TLSClientConfig: p.TLS.Clone(), TLSHandshakeTimeout: connectTime, ForceAttemptHTTP2: true,
		MaxIdleConns: 256, MaxIdleConnsPerHost: 64, IdleConnTimeout: time.Minute, MaxResponseHeaderBytes: 32 << 10}
}

// direct returns a transport that checks each address as it dials it.
func (p *Policy) direct(plain bool) *http.Transport {
	t := p.transport()
	t.DialContext = func(ctx context.Context, _, address string) (conn net.Conn, err error) {
		host, port, err := net.SplitHostPort(address)
		if err != nil {
			return nil, err
		}
		all, err := p.allowed(ctx, host, plain)
		for _, a := range all {
			one, cancel := context.WithTimeout(ctx, connectTime/time.Duration(min(len(all), 4)))
			conn, err = p.Network.DialContext(one, "tcp", net.JoinHostPort(a.String(), port))
			if cancel(); err == nil {
				break
			}
		}
		return conn, err
	}
	return t
}

// router sends a request directly or through the proxy.
type router struct {
	*Policy
	plain, secure *http.Transport
}

func (r *router) CloseIdleConnections() {
	r.plain.CloseIdleConnections()
	r.secure.CloseIdleConnections()
}

func (r *router) RoundTrip(req *http.Request) (*http.Response, error) {
	resp, err := r.route(req)
	return resp, netproxy.ExplainAuthority(err)
}

func (r *router) route(req *http.Request) (*http.Response, error) {
	if req.URL.Scheme != "https" {
		return r.plain.RoundTrip(req)
	}
	proxy, err := r.Proxy(req)
	if err != nil {
		return nil, err
	}
	if proxy == nil {
		return r.secure.RoundTrip(req)
	}
	name := req.URL.Hostname()
	all, err := r.allowed(req.Context(), name, false)
	if _, refused := errors.AsType[*Refused](err); refused || err != nil && !r.Configured {
		return nil, err
	}
	if slices.ContainsFunc(all, netip.Addr.IsLoopback) { // the proxy's loopback is another machine
		return r.secure.RoundTrip(req)
	}
	t := r.transport()
	t.Proxy, t.DisableKeepAlives = http.ProxyURL(proxy), true
	if !r.Configured { // the proxy gets the checked address, so that it does not resolve the name again
		req = req.Clone(req.Context())
		port := cmp.Or(req.URL.Port(), "443")
		req.Host, req.URL.Host = req.URL.Host, net.JoinHostPort(slices.MinFunc(all, netip.Addr.Compare).String(), port)
		t.TLSClientConfig.ServerName = name
		t.DialTLSContext = func(ctx context.Context, _, address string) (net.Conn, error) { // a proxy with https has its own name
			conn, err := r.Network.DialContext(ctx, "tcp", address)
			if err != nil {
				return nil, err
			}
			own := r.TLS.Clone()
			own.ServerName = proxy.Hostname()
			return tls.Client(conn, own), nil
		}
	}
	return t.RoundTrip(req)
}
