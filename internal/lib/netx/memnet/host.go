package memnet

import (
	"context"
	"net"
	"net/netip"
	"os"
	"strconv"
	"sync"
	"syscall"
)

// A host picks its ports from the dynamic range of RFC 6335.
const (
	firstDynamicPort = 49152
	dynamicPorts     = 16384
)

var loopback = netip.MustParseAddr("127.0.0.1")

// host is one machine. It implements netx.Stack.
type host struct {
	network     *Network
	name        string
	ip          netip.Addr
	pickedPorts int
}

func (h *host) LookupIP(_ context.Context, name string) ([]netip.Addr, error) {
	if name == "localhost" {
		return []netip.Addr{loopback}, nil
	}
	h.network.mu.Lock()
	defer h.network.mu.Unlock()
	if found := h.network.hosts[name]; found != nil {
		return []netip.Addr{found.ip}, nil
	}
	return nil, &net.DNSError{Err: "no such host", Name: name, IsNotFound: true}
}

func (h *host) resolveAddress(ctx context.Context, address string) (netip.AddrPort, error) {
	name, portText, err := net.SplitHostPort(address)
	if err != nil {
		return netip.AddrPort{}, err
	}
	port, err := strconv.ParseUint(portText, 10, 16)
	if err != nil {
		return netip.AddrPort{}, &net.AddrError{Err: "invalid port", Addr: portText}
	}
	if name == "" {
		return netip.AddrPortFrom(netip.IPv4Unspecified(), uint16(port)), nil
	}
	if ip, err := netip.ParseAddr(name); err == nil {
		return netip.AddrPortFrom(ip.Unmap(), uint16(port)), nil
	}
	ips, err := h.LookupIP(ctx, name)
	if err != nil {
		return netip.AddrPort{}, err
	}
	return netip.AddrPortFrom(ips[0], uint16(port)), nil
}

func (h *host) Listen(ctx context.Context, address string) (net.Listener, error) {
	local, err := h.resolveAddress(ctx, address)
	if err != nil {
		return nil, &net.OpError{Op: "listen", Net: "tcp", Err: err}
	}
	h.network.mu.Lock()
	defer h.network.mu.Unlock()
	if h.findRouteLocked(local.Addr()) != h {
		return nil, newError("listen", local, os.NewSyscallError("bind", syscall.EADDRNOTAVAIL))
	}
	if local.Port() == 0 {
		local = h.pickPortLocked(local.Addr())
	}
	if h.findListenerLocked(local) != nil {
		return nil, newError("listen", local, os.NewSyscallError("bind", syscall.EADDRINUSE))
	}
	l := &listener{host: h, address: local, changed: sync.NewCond(&h.network.mu)}
	h.network.listeners[l] = true
	return l, nil
}

// Dial succeeds or fails at once, so Control is the only option that matters. That function gets no socket.
func (h *host) Dial(ctx context.Context, options *net.Dialer, protocol, address string) (net.Conn, error) {
	remote, err := h.resolveAddress(ctx, address)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: err}
	}
	if err := ctx.Err(); err != nil {
		return nil, newError("dial", remote, err)
	}
	if options.Control != nil {
		if err := options.Control(protocol, remote.String(), nil); err != nil {
			return nil, newError("dial", remote, err)
		}
	}
	if remote.Addr().IsUnspecified() {
		remote = netip.AddrPortFrom(loopback, remote.Port())
	}
	return h.connectTo(remote)
}

func (h *host) connectTo(remote netip.AddrPort) (net.Conn, error) {
	n := h.network
	n.mu.Lock()
	defer n.mu.Unlock()
	target := h.findRouteLocked(remote.Addr())
	if target == nil || n.findLinkLocked(h.name, target.name).isCut {
		return nil, newError("dial", remote, os.NewSyscallError("connect", syscall.EHOSTUNREACH))
	}
	l := target.findListenerLocked(remote)
	if l == nil {
		return nil, newError("dial", remote, os.NewSyscallError("connect", syscall.ECONNREFUSED))
	}
	source := h.ip
	if remote.Addr().IsLoopback() {
		source = loopback
	}
	client, server := n.newConnectionLocked(n.findLinkLocked(h.name, target.name), h.pickPortLocked(source), remote)
	l.backlog = append(l.backlog, server)
	l.changed.Signal()
	return client, nil
}

// findRouteLocked returns the host that h reaches at an address, or nil.
func (h *host) findRouteLocked(ip netip.Addr) *host {
	if ip.IsLoopback() || ip.IsUnspecified() {
		return h
	}
	for _, other := range h.network.hosts {
		if other.ip == ip {
			return other
		}
	}
	return nil
}

func (h *host) findListenerLocked(address netip.AddrPort) *listener {
	for l := range h.network.listeners {
		if l.host != h || l.address.Port() != address.Port() {
			continue
		}
		if l.address == address || l.address.Addr().IsUnspecified() || address.Addr().IsUnspecified() {
			return l
		}
	}
	return nil
}

func (h *host) pickPortLocked(ip netip.Addr) netip.AddrPort {
	for {
		address := netip.AddrPortFrom(ip, uint16(firstDynamicPort+h.pickedPorts%dynamicPorts))
		h.pickedPorts++
		if h.findListenerLocked(address) == nil {
			return address
		}
	}
}

func newError(operation string, address netip.AddrPort, cause error) error {
	return &net.OpError{Op: operation, Net: "tcp", Addr: net.TCPAddrFromAddrPort(address), Err: cause}
}
