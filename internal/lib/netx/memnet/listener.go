package memnet

import (
	"net"
	"net/netip"
	"sync"
)

// listener implements net.Listener. It is open while its network lists it.
type listener struct {
	host    *host
	address netip.AddrPort
	backlog []*conn // These connections are open, but not yet accepted.
	changed *sync.Cond
}

func (l *listener) Addr() net.Addr { return net.TCPAddrFromAddrPort(l.address) }

func (l *listener) Accept() (net.Conn, error) {
	n := l.host.network
	n.mu.Lock()
	defer n.mu.Unlock()
	for n.listeners[l] {
		if len(l.backlog) > 0 {
			c := l.backlog[0]
			l.backlog = l.backlog[1:]
			return c, nil
		}
		l.changed.Wait()
	}
	return nil, newError("accept", l.address, net.ErrClosed)
}

func (l *listener) Close() error {
	n := l.host.network
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.listeners[l] {
		return newError("close", l.address, net.ErrClosed)
	}
	delete(n.listeners, l)
	for _, c := range l.backlog {
		c.closeLocked()
	}
	l.backlog = nil
	l.changed.Broadcast()
	return nil
}
