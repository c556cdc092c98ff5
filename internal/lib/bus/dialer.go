package bus

import (
	"bufio"
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	"andon/internal/lib/netx"
	"andon/internal/lib/slicesx"
)

// A frozen server closes no connection and still accepts new ones, so only its silence gives it away.
// A gateway has at least two thirds of its lease, 10 s by default, to notice that and find the new leader.
const (
	pingInterval = time.Second
	maxSilence   = 3 * time.Second // after which a client with several servers leaves the current one

	dialTimeout      = 5 * time.Second
	quickDialTimeout = time.Second      // for each of several servers,
	quickSearch      = 15 * time.Second // until none was found for this long, perhaps because the network is slow

	slowUpload = 256 << 10 // bytes per second; a ping waits behind what was sent before it
)

// dialer opens the network connections of one Bus. The client library calls Dial once at a time.
type dialer struct {
	network   netx.Network
	several   atomic.Bool               // there is another server to move to
	searching atomic.Bool               // no server has greeted since Dial was last called
	since     atomic.Pointer[time.Time] // the first Dial since the bus was last connected
	current   atomic.Pointer[link]      // the latest connection; nil inside a process
}

// Dial returns a connection on which a server has begun its greeting. It tries the addresses of a host
// name in random order, because the first may belong to a standby.
func (d *dialer) Dial(network, address string) (net.Conn, error) {
	d.searching.Store(true)
	now, timeout := time.Now(), dialTimeout
	d.since.CompareAndSwap(nil, &now)
	if since := d.since.Load(); d.several.Load() && (since == nil || now.Sub(*since) < quickSearch) {
		timeout = quickDialTimeout
	}
	deadline := now.Add(timeout)
	ctx, cancel := context.WithDeadline(context.Background(), deadline)
	defer cancel()
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	hosts := []string{host}
	if host != "" {
		ips, err := d.network.LookupIP(ctx, host)
		if err != nil {
			return nil, err
		}
		hosts = slicesx.Map(ips, func(ip netip.Addr) string { return ip.Unmap().String() })
	}
	for tried, i := range rand.Perm(len(hosts)) {
		share := time.Until(deadline) / time.Duration(len(hosts)-tried)
		var l *link
		if l, err = d.openLink(network, net.JoinHostPort(hosts[i], port), time.Now().Add(share)); err == nil {
			d.current.Store(l)
			d.searching.Store(false)
			return l, nil
		}
	}
	return nil, err
}

func (d *dialer) openLink(network, address string, deadline time.Time) (*link, error) {
	ctx, cancel := context.WithDeadline(context.Background(), deadline)
	defer cancel()
	conn, err := d.network.DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	l := &link{Conn: conn, in: bufio.NewReaderSize(conn, 16)}
	conn.SetReadDeadline(deadline) // the client library sets its own next
	if _, err := l.in.Peek(1); err != nil {
		conn.Close()
		return nil, fmt.Errorf("the server at %s accepted the connection but did not respond", address)
	}
	l.open, l.cancel = context.WithCancel(context.Background())
	l.silence = time.AfterFunc(maxSilence, func() {
		if d.several.Load() {
			l.Close()
		}
	})
	return l, nil
}

// link is a connection that closes itself when its server is silent. It counts any byte as a sign of
// life, because the answer to a ping can wait for a long time behind a large message.
type link struct {
	net.Conn
	in      *bufio.Reader
	silence *time.Timer
	open    context.Context // ends when the link is closed
	cancel  context.CancelFunc
}

func (l *link) Read(p []byte) (int, error) {
	n, err := l.in.Read(p)
	if n > 0 {
		l.silence.Reset(maxSilence)
	}
	return n, err
}

func (l *link) Close() error {
	l.cancel()
	return l.Conn.Close()
}

// allowUpload gives the server the time to read a large request before its silence counts.
func (l *link) allowUpload(bytes int) {
	if bytes >= slowUpload {
		l.silence.Reset(maxSilence + time.Duration(bytes/slowUpload)*time.Second)
	}
}
