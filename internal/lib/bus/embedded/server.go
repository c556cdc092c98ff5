// Package embedded runs the NATS server of the message bus inside this process, and authenticates its clients.
// It is separate from package bus so that programs and tests that only connect to a server need not link one.
package embedded

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"andon/internal/lib/bus"
	"andon/internal/lib/netproxy"
	"andon/internal/lib/netx"
)

// Options configure an embedded server. With the zero value it only serves this process.
type Options struct {
	Listen  string // host:port for gateways on other machines; "" opens no port; port 0 picks a free one
	Later   bool   // the port is only opened by Server.Listen, so that this process can use the bus before
	Standby bool   // the server starts as after Server.SetStandby(true)
	Token   string // shared secret for clients; "": tokens are not accepted

	Network netx.Network // on which Listen is opened; default: the operating system's

	NodeToken string // secret of connections with all permissions, see Server.ConnectThrough; "": a random one

	TLS      *tls.Config  // of the listener; nil: none
	Optional bool         // connections without TLS are also accepted
	Shared   *Permissions // permissions of clients with the token; nil: everything

	// Own authenticates a client by its certificate, which TLS has verified, and returns its
	// name and permissions. nil: client certificates are not accepted. Without Token and Own
	// every client is accepted, which is only allowed on a loopback address.
	Own func(cert *x509.Certificate) (name string, p Permissions, err error)

	Logger *slog.Logger // logs refused connections; nil: no log
}

// Permissions are the subjects that a connection may use, with wildcards as in NATS.
type Permissions struct {
	Publish, Subscribe []string
	Deaf               []string // subjects that are excluded from Subscribe
}

// Server is a NATS server inside this process. It stores no messages.
type Server struct {
	ns     *server.Server
	door   *authenticator
	log    *firstFatal
	tls    bool
	listen string                 // the address that Listen will open; "": none
	addr   atomic.Pointer[string] // address of the open listener; nil: none

	network netx.Network
	relayed net.Listener // nil unless the port is open on a network that NATS cannot use itself
}

// tlsTimeout limits a TLS handshake.
const tlsTimeout = 5 * time.Second

// Start starts a server. It returns an error if it cannot listen on the address, unless
// Options.Later is set.
func Start(o Options) (*Server, error) {
	so := &server.Options{
		ServerName:    "andon",
		NoSigs:        true, // the program handles signals itself
		NoLog:         true,
		MaxPayload:    bus.MaxPayload,
		MaxPending:    4 * bus.MaxPayload, // unsent data for one client, before it is disconnected as too slow
		WriteDeadline: 10 * time.Second,
		DontListen:    true, // Server.Listen opens the port.
		// These are not used, and each would open a file or a port.
		JetStream: false,
		HTTPPort:  0,
	}
	if o.Listen != "" {
		host, port, err := net.SplitHostPort(o.Listen)
		if err != nil {
			return nil, fmt.Errorf("the listen address of the message bus is invalid: %w", err)
		}
		if o.Token == "" && o.Own == nil && !netproxy.IsLoopback(host) {
			return nil, fmt.Errorf("the message bus needs a token or certificates to listen on %s, because other machines can reach that address", o.Listen)
		}
		n, err := strconv.ParseUint(port, 10, 16)
		if err != nil {
			return nil, fmt.Errorf("the listen address of the message bus has the invalid port %q", port)
		}
		so.Host, so.Port = host, int(n)
		if n == 0 {
			so.Port = server.RANDOM_PORT
		}
	}
	d := newAuthenticator(o)
	so.CustomClientAuthentication = d
	if o.TLS != nil && o.Listen != "" {
		so.TLSConfig, so.TLS, so.AllowNonTLS, so.TLSTimeout = o.TLS, true, o.Optional, tlsTimeout.Seconds()
	}
	ns, err := server.NewServer(so)
	if err != nil {
		return nil, fmt.Errorf("cannot start the message bus: %w", err)
	}
	log := &firstFatal{}
	ns.SetLoggerV2(log, false, false, false)
	go ns.Start() // in a goroutine, since a listener that hangs would block the caller
	if !ns.ReadyForConnections(10 * time.Second) {
		ns.Shutdown()
		return nil, fmt.Errorf("cannot start the message bus: %w", errors.Join(errors.New("the server was not ready after 10 seconds"), log.get()))
	}
	s := &Server{ns: ns, door: d, log: log, tls: so.TLS && !o.Optional, network: o.Network, listen: o.Listen}
	if o.Later {
		return s, nil
	}
	if err := s.Listen(); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// Addr returns the address for other processes, host:port; "" if the server is in-process
// only.
func (s *Server) Addr() string {
	if addr := s.addr.Load(); addr != nil {
		return *addr
	}
	return ""
}

// URL returns Addr in the form that bus.Dial needs; "" if the server is in-process only.
func (s *Server) URL() string {
	addr := s.Addr()
	switch {
	case addr == "":
		return ""
	case s.tls:
		return "tls://" + addr
	}
	return "nats://" + addr
}

// Connect returns a connection inside this process, without a socket and with all permissions.
func (s *Server) Connect(name string) (*bus.Bus, error) {
	return bus.ConnectInProcess(s.OpenPipe, name, "", s.door.inner)
}

// ConnectAs is [Server.Connect] with a name, as in [bus.DialAs].
func (s *Server) ConnectAs(name, as string) (*bus.Bus, error) {
	return bus.ConnectInProcess(s.OpenPipe, name, as, s.door.inner)
}

// OpenPipe returns a raw connection to the server, for [Server.ConnectThrough] in this process or another.
func (s *Server) OpenPipe() (net.Conn, error) { return s.ns.InProcessConn() }

// ConnectThrough is [Server.ConnectAs] to whichever server dial reaches, each time that it reconnects. That server
// needs the same Options.NodeToken. Like [bus.Dial], it returns whether or not it is connected.
func (s *Server) ConnectThrough(dial func() (net.Conn, error), name, as string) (*bus.Bus, error) {
	return bus.DialPipe(dial, name, as, s.door.inner)
}

// FindConnections returns the IDs of the connections that authenticated with a certificate under this name.
func (s *Server) FindConnections(name string) []uint64 { return s.door.of(s.ns, name) }

// Disconnect closes all connections that authenticated with a certificate under this name.
// Options.Own is called again when they reconnect.
func (s *Server) Disconnect(name string) {
	for _, id := range s.FindConnections(name) {
		s.ns.DisconnectClientByID(id) // an error means that it is already closed
	}
}

// Close stops the server, waits until it has stopped, and closes all connections to it.
func (s *Server) Close() {
	if s.relayed != nil {
		s.relayed.Close()
	}
	s.ns.Shutdown()
	s.ns.WaitForShutdown()
}
