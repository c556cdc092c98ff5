// Package egress makes HTTP clients for addresses that someone else has chosen, such as the webhook
// of a customer.
//
// It guarantees that a client connects only to addresses that its Policy allows. A name is resolved
// for each connection, and the address that was checked is the one that is dialled, so a name that
// changes its address gains nothing. Redirects are never followed.
//
// A proxy gets the host's name, unless the name resolves to a forbidden address here. The proxy resolves the name
// again, so only the proxy can guard against a name that has another address there.
package egress

import (
	"cmp"
	"crypto/tls"
	"fmt"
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
	// private networks are allowed.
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
func (p Policy) check(a netip.Addr, plain bool) error {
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

// Client returns a client whose requests end after timeout. A refusal wraps *Refused.
func (p Policy) Client(timeout time.Duration) *http.Client {
	return &http.Client{
		Transport:     &router{plain: p.newTransport(p.DialPlain), secure: p.newTransport(p.dialForTLS)},
		Timeout:       timeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

// newTransport returns a transport that makes all its connections with dial.
func (p Policy) newTransport(dial netproxy.DialFunc) *http.Transport {
	return &http.Transport{DialContext: dial, TLSClientConfig: p.cloneTLS(), TLSHandshakeTimeout: connectTime, ForceAttemptHTTP2: true,
		MaxIdleConns: 256, MaxIdleConnsPerHost: 64, IdleConnTimeout: time.Minute, MaxResponseHeaderBytes: 32 << 10}
}

// cloneTLS returns a copy of the policy's TLS settings, or the default ones.
func (p Policy) cloneTLS() *tls.Config {
	return cmp.Or(p.TLS.Clone(), &tls.Config{MinVersion: tls.VersionTLS12})
}

// router chooses the transport by a request's scheme, because plain HTTP has stricter rules.
type router struct {
	plain, secure *http.Transport
}

func (r *router) CloseIdleConnections() {
	r.plain.CloseIdleConnections()
	r.secure.CloseIdleConnections()
}

func (r *router) RoundTrip(req *http.Request) (*http.Response, error) {
	if req.URL.Scheme != "https" {
		return r.plain.RoundTrip(req)
	}
	resp, err := r.secure.RoundTrip(req)
	return resp, netproxy.ExplainAuthority(err)
}
