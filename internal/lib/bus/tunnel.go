package bus

import (
	"net"
	"time"

	"github.com/nats-io/nats.go"
)

// OpenPipe returns a raw connection to the server, for [Server.ConnectThrough] in this process or another.
func (s *Server) OpenPipe() (net.Conn, error) { return s.ns.InProcessConn() }

// ConnectThrough is [Server.ConnectAs] to whichever server dial reaches, each time that it reconnects. That server
// needs the same Options.NodeToken. Like [Dial], it returns whether or not it is connected.
func (s *Server) ConnectThrough(dial func() (net.Conn, error), name, as string) (*Bus, error) {
	return connect("", name, as, s.door.inner, nats.InProcessServer(pipeDialer(dial)), nats.CustomInboxPrefix("_INBOX."+as),
		nats.CustomReconnectDelay(func(int) time.Duration { return 50 * time.Millisecond }))
}

type pipeDialer func() (net.Conn, error)

func (d pipeDialer) InProcessConn() (net.Conn, error) { return d() }
