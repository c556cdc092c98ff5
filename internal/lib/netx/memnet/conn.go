package memnet

import (
	"io"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"
)

// conn is one end of a connection. It implements net.Conn.
type conn struct {
	network       *Network
	local, remote netip.AddrPort
	in, out       *stream
}

func (n *Network) newConnectionLocked(l *link, from, to netip.AddrPort) (client, server *conn) {
	toServer := &stream{link: l, changed: sync.NewCond(&n.mu)}
	toClient := &stream{link: l, changed: sync.NewCond(&n.mu)}
	if slices.Contains(n.exemptPorts, to.Port()) {
		toServer.exemptAt = time.Now()
		toClient.exemptAt = time.Now()
	}
	client = &conn{network: n, local: from, remote: to, in: toClient, out: toServer}
	server = &conn{network: n, local: to, remote: from, in: toServer, out: toClient}
	n.conns[client] = true
	n.conns[server] = true
	return client, server
}

func (c *conn) LocalAddr() net.Addr  { return net.TCPAddrFromAddrPort(c.local) }
func (c *conn) RemoteAddr() net.Addr { return net.TCPAddrFromAddrPort(c.remote) }

func (c *conn) Read(p []byte) (int, error) {
	c.network.mu.Lock()
	defer c.network.mu.Unlock()
	n, err := c.in.readLocked(p)
	return n, c.wrapError("read", err)
}

func (c *conn) Write(p []byte) (int, error) {
	c.network.mu.Lock()
	defer c.network.mu.Unlock()
	n, err := c.out.writeLocked(p)
	return n, c.wrapError("write", err)
}

// Silent reports whether the connection is open and has nothing to read, as peeking at a socket does.
func (c *conn) Silent() bool {
	c.network.mu.Lock()
	defer c.network.mu.Unlock()
	return !c.in.isReaderClosed && !c.in.isReadableLocked()
}

// CloseWrite ends the outgoing direction only.
func (c *conn) CloseWrite() error {
	c.network.mu.Lock()
	defer c.network.mu.Unlock()
	c.out.closeWriterLocked()
	return nil
}

func (c *conn) Close() error {
	c.network.mu.Lock()
	defer c.network.mu.Unlock()
	if c.in.isReaderClosed {
		return c.wrapError("close", net.ErrClosed)
	}
	c.closeLocked()
	return nil
}

func (c *conn) closeLocked() {
	c.in.closeReaderLocked()
	c.out.closeWriterLocked()
	delete(c.network.conns, c)
}

func (c *conn) SetDeadline(t time.Time) error {
	c.SetReadDeadline(t)
	return c.SetWriteDeadline(t)
}

func (c *conn) SetReadDeadline(t time.Time) error {
	c.network.mu.Lock()
	defer c.network.mu.Unlock()
	c.in.readDeadline = t
	c.in.changed.Broadcast()
	return nil
}

func (c *conn) SetWriteDeadline(t time.Time) error {
	c.network.mu.Lock()
	defer c.network.mu.Unlock()
	c.out.writeDeadline = t
	c.out.changed.Broadcast()
	return nil
}

func (c *conn) wrapError(operation string, err error) error {
	if err == nil || err == io.EOF {
		return err
	}
	return &net.OpError{Op: operation, Net: "tcp", Source: c.LocalAddr(), Addr: c.RemoteAddr(), Err: err}
}
