// Package memnet is a TCP network in memory, for tests in virtual time. A goroutine that waits for a socket stops the
// clock of package synctest, but one that waits for this network does not.
//
// A Network has hosts, each with a name, an IP address and its own loopback interface. A test can cut or delay the
// link between two hosts. Nothing ever leaves the process, whatever the address.
//
// Unlike net.Pipe and gRPC's bufconn, a connection behaves like TCP wherever Andon depends on that. It has a bounded
// buffer, deadlines, TCP addresses and a half-close, and it fails with the operating system's errors.
package memnet

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"andon/internal/lib/netx"
)

// Network connects hosts. It is safe for concurrent use. Create it in the bubble that uses it.
type Network struct {
	mu        sync.Mutex // guards the hosts, links, listeners and connections too
	hosts     map[string]*host
	lastIP    netip.Addr
	links     map[[2]string]*link // by the sorted names of both hosts
	listeners map[*listener]bool
	conns     map[*conn]bool

	exemptPorts []uint16 // see ExemptHandshakes
}

// link is the path between two hosts, in both directions.
type link struct {
	isCut bool
	delay time.Duration
}

// New returns a network without hosts.
func New() *Network {
	return &Network{
		hosts:     map[string]*host{},
		lastIP:    netip.MustParseAddr("10.0.0.0"),
		links:     map[[2]string]*link{},
		listeners: map[*listener]bool{},
		conns:     map[*conn]bool{},
	}
}

// Host returns the network as the named host sees it. A new name adds a host, with the next address in 10.0.0.0/8.
func (n *Network) Host(name string) netx.Network {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.hosts[name] == nil {
		n.lastIP = n.lastIP.Next()
		n.hosts[name] = &host{network: n, name: name, ip: n.lastIP}
	}
	return netx.New(n.hosts[name])
}

// Cut interrupts the link between two hosts. Open connections stay open but deliver nothing, and new ones fail.
func (n *Network) Cut(a, b string) {
	n.changeLink(a, b, func(l *link) { l.isCut = true })
}

// Delay makes everything that two hosts send each other from now on take this long to arrive.
func (n *Network) Delay(a, b string, delay time.Duration) {
	n.changeLink(a, b, func(l *link) { l.delay = delay })
}

// ExemptHandshakes lets a new connection to this port ignore delays and cuts until the virtual clock next moves. Use it
// if a client holds a sync.Mutex during its handshake, because the clock would stop while that client waits.
func (n *Network) ExemptHandshakes(port uint16) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.exemptPorts = append(n.exemptPorts, port)
}

// Heal ends the cut and the delay between two hosts. Open connections then deliver what was sent during the cut.
func (n *Network) Heal(a, b string) {
	n.changeLink(a, b, func(l *link) { *l = link{} })
}

func (n *Network) changeLink(a, b string, change func(*link)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, name := range []string{a, b} {
		if n.hosts[name] == nil { // A test with a misspelled name would otherwise pass without its fault.
			panic(fmt.Sprintf("memnet: cannot change a link of %q, because the hosts are %v", name, slices.Sorted(maps.Keys(n.hosts))))
		}
	}
	change(n.findLinkLocked(a, b))
	for c := range n.conns {
		c.in.changed.Broadcast()
		c.out.changed.Broadcast()
	}
}

func (n *Network) findLinkLocked(a, b string) *link {
	key := [2]string{min(a, b), max(a, b)}
	if n.links[key] == nil {
		n.links[key] = &link{}
	}
	return n.links[key]
}

// CloseConnections closes both ends of every connection, such as the idle ones that HTTP clients keep.
func (n *Network) CloseConnections() {
	n.mu.Lock()
	defer n.mu.Unlock()
	for c := range n.conns {
		c.closeLocked()
	}
}
