package egress

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"time"

	"andon/internal/lib/netproxy"
)

// proxiedLookupTime limits a lookup behind a proxy, where a firewall may drop all queries for outside names.
const proxiedLookupTime = 2 * time.Second

// endsInNumber matches hosts such as 10.1 and 0xa000001. Go takes them for names, but a proxy may read an IP address.
var endsInNumber = regexp.MustCompile(`(?i)(^|\.)(\d+|0x[0-9a-f]*)\.*$`)

// DialPlain opens a connection without TLS, which is allowed only on loopback and never uses a proxy.
func (p Policy) DialPlain(ctx context.Context, _, address string) (net.Conn, error) {
	return p.dialDirectly(ctx, address, true)
}

// DialTLS opens a TLS connection for a library that takes no http.Client, such as one for WebSockets.
func (p Policy) DialTLS(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := p.dialForTLS(ctx, network, address)
	if err != nil {
		return nil, err
	}
	settings := p.cloneTLS()
	settings.ServerName, _, _ = net.SplitHostPort(address) // The dial has checked the address.
	secure := tls.Client(conn, settings)
	if err := secure.HandshakeContext(ctx); err != nil {
		conn.Close()
		return nil, netproxy.ExplainAuthority(err)
	}
	return secure, nil
}

// dialForTLS opens a connection on which the caller will speak TLS, through the proxy if there is one.
func (p Policy) dialForTLS(ctx context.Context, _, address string) (net.Conn, error) {
	proxy, err := p.chooseProxy(ctx, &url.URL{Scheme: "https", Host: address})
	if err != nil {
		return nil, err
	}
	if proxy == nil {
		return p.dialDirectly(ctx, address, false)
	}
	ctx, cancel := context.WithTimeout(ctx, connectTime)
	defer cancel()
	conn, err := p.Network.DialContext(ctx, "tcp", proxy.Address)
	if err != nil {
		return nil, &netproxy.Error{Proxy: proxy, Cause: err}
	}
	conn, err = proxy.Open(ctx, conn, address)
	return conn, explainProxyRefusal(err, address)
}

// explainProxyRefusal adds the remedy to an error with which a proxy has refused a tunnel.
func explainProxyRefusal(err error, address string) error {
	refusal, ok := errors.AsType[*netproxy.Error](err)
	switch {
	case !ok || refusal.Status == 0:
		return err
	case refusal.Status == http.StatusProxyAuthRequired:
		return fmt.Errorf("%w, so check the user name and password in HTTPS_PROXY", err)
	}
	return fmt.Errorf("%w, so check that it allows and can reach %s", err, address)
}

// chooseProxy returns the proxy for a target, or nil for a direct connection. A proxy may choose any of the host's
// addresses, so one forbidden address refuses the host.
func (p Policy) chooseProxy(ctx context.Context, target *url.URL) (*netproxy.Proxy, error) {
	if p.Proxy == nil {
		p.Proxy = http.ProxyFromEnvironment
	}
	proxy, err := p.Proxy(&http.Request{URL: target})
	if proxy == nil || err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, proxiedLookupTime)
	defer cancel()
	addresses, err := p.resolveHost(ctx, target.Hostname())
	if _, isRefused := errors.AsType[*Refused](err); isRefused { // After any other error, the proxy may know the name.
		return nil, err
	}
	if slices.ContainsFunc(addresses, netip.Addr.IsLoopback) { // The proxy's loopback is another machine.
		return nil, nil
	}
	for _, a := range addresses {
		if err := p.check(a, false); err != nil {
			return nil, err
		}
	}
	return netproxy.New(proxy), nil
}

// resolveHost returns a host's addresses without checking them.
func (p Policy) resolveHost(ctx context.Context, host string) ([]netip.Addr, error) {
	a, err := netip.ParseAddr(host)
	switch {
	case err == nil:
		return []netip.Addr{a}, nil
	case endsInNumber.MatchString(host):
		return nil, &Refused{host + " is neither a host name nor an IP address in the standard form, so correct the URL"}
	case Example(host) && !p.Configured:
		return nil, &Refused{host + " is an example host, so replace it with the real address in the plan"}
	}
	return p.Network.LookupIP(ctx, host)
}

// listAllowed returns the addresses of a host that the policy allows, at least one.
func (p Policy) listAllowed(ctx context.Context, host string, plain bool) (allowed []netip.Addr, err error) {
	all, err := p.resolveHost(ctx, host)
	if err != nil {
		return nil, err
	}
	err = errors.New("the host name does not resolve to an IP address")
	for _, a := range all {
		err = p.check(a, plain)
		if err == nil {
			allowed = append(allowed, a.Unmap())
		}
	}
	if len(allowed) == 0 {
		return nil, err
	}
	return allowed, nil
}

// dialDirectly connects to the first allowed address of a host that answers.
func (p Policy) dialDirectly(ctx context.Context, address string, plain bool) (conn net.Conn, err error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	all, err := p.listAllowed(ctx, host, plain)
	for _, a := range all {
		attempt, cancel := context.WithTimeout(ctx, connectTime/time.Duration(min(len(all), 4)))
		conn, err = p.Network.DialContext(attempt, "tcp", net.JoinHostPort(a.String(), port))
		cancel()
		if err == nil {
			break
		}
	}
	return conn, err
}
