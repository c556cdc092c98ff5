// Package netx is the seam between Andon and the network. Servers and clients get a Network from their configuration
// instead of calling package net, so that a test can run them on the network in memory of package memnet.
package netx

import (
	"context"
	"net"
	"net/netip"
)

// Network opens TCP listeners and connections. The zero value is the operating system's network. Connections are
// never wrapped, so the seam costs nothing once they are open.
type Network struct {
	stack Stack
}

// Stack implements a Network.
type Stack interface {
	Listen(ctx context.Context, address string) (net.Listener, error)
	Dial(ctx context.Context, options *net.Dialer, protocol, address string) (net.Conn, error)
	LookupIP(ctx context.Context, host string) ([]netip.Addr, error)
}

// DialFunc opens a connection. It fits http.Transport.DialContext.
type DialFunc = func(ctx context.Context, protocol, address string) (net.Conn, error)

// New returns a Network that uses stack instead of the operating system.
func New(stack Stack) Network { return Network{stack: stack} }

// IsSystem reports whether this is the operating system's network, the only one that a library can use if it opens
// its own sockets.
func (n Network) IsSystem() bool { return n.stack == nil }

// Listen listens at host:port. Port 0 picks a free port. The listener's address is a *net.TCPAddr.
func (n Network) Listen(ctx context.Context, address string) (net.Listener, error) {
	return n.chooseStack().Listen(ctx, address)
}

// DialContext connects to host:port with the default options of package net.
func (n Network) DialContext(ctx context.Context, protocol, address string) (net.Conn, error) {
	return n.chooseStack().Dial(ctx, &net.Dialer{}, protocol, address)
}

// Dialer returns a function that connects with these options, such as a timeout.
func (n Network) Dialer(options net.Dialer) DialFunc {
	return func(ctx context.Context, protocol, address string) (net.Conn, error) {
		return n.chooseStack().Dial(ctx, &options, protocol, address)
	}
}

// LookupIP returns the addresses of a host, which may itself be an IP address.
func (n Network) LookupIP(ctx context.Context, host string) ([]netip.Addr, error) {
	if ip, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{ip}, nil
	}
	return n.chooseStack().LookupIP(ctx, host)
}

func (n Network) chooseStack() Stack {
	if n.IsSystem() {
		return system{}
	}
	return n.stack
}

// system is the operating system's Stack.
type system struct{}

func (system) Listen(ctx context.Context, address string) (net.Listener, error) {
	return new(net.ListenConfig).Listen(ctx, "tcp", address)
}

func (system) Dial(ctx context.Context, options *net.Dialer, protocol, address string) (net.Conn, error) {
	return options.DialContext(ctx, protocol, address)
}

func (system) LookupIP(ctx context.Context, host string) ([]netip.Addr, error) {
	return net.DefaultResolver.LookupNetIP(ctx, "ip", host)
}
