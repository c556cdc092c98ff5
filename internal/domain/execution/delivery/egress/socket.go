package egress

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/url"
)

// SocketDialer applies a Policy to a WebSocket library that opens its own connections. The library must call
// ChooseProxy and then Dial, for one connection at a time. A proxy gets the host's name, and not the checked address.
type SocketDialer struct {
	policy    Policy
	isPlain   bool
	usesProxy bool
}

// NewSocketDialer returns a dialer that connects only where the policy allows.
func (p Policy) NewSocketDialer() *SocketDialer {
	p.setDefaults()
	return &SocketDialer{policy: p}
}

// ChooseProxy returns the proxy for a handshake, or nil for a direct connection.
func (d *SocketDialer) ChooseProxy(handshake *http.Request) (*url.URL, error) {
	d.isPlain = handshake.URL.Scheme != "https"
	d.usesProxy = false
	if d.isPlain {
		return nil, nil
	}
	proxy, err := d.policy.Proxy(handshake)
	if proxy == nil || err != nil {
		return nil, err
	}
	_, err = d.policy.allowed(handshake.Context(), handshake.URL.Hostname(), false)
	if _, refused := errors.AsType[*Refused](err); refused || err != nil && !d.policy.Configured {
		return nil, err
	}
	d.usesProxy = true
	return proxy, nil
}

// Dial connects to the chosen proxy, or else to an address of the host that the policy allows.
func (d *SocketDialer) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	if d.usesProxy {
		return d.policy.Network.DialContext(ctx, network, address)
	}
	return d.policy.direct(d.isPlain).DialContext(ctx, network, address)
}
