package embedded

import (
	"context"
	"errors"
	"fmt"
	"net"

	"andon/internal/lib/netx"
)

// Listen opens the port that Options.Later has postponed. If that fails, it returns an error
// and can be called again. It does nothing if the port is open or none is configured. It is
// not safe for concurrent use.
func (s *Server) Listen() error {
	if s.listen == "" {
		return nil
	}
	address, err := s.openPort()
	if err != nil {
		return fmt.Errorf("cannot start the message bus: %w", err)
	}
	s.listen = ""
	s.addr.Store(new(address.String()))
	return nil
}

// openPort always listens itself first, because the NATS server only logs why it cannot listen.
//
// The NATS server cannot be given a listener, so connections from a network other than the system's are relayed to
// it. It checks their tokens and certificates as usual. But it takes them for local ones, so it does not insist on
// TLS, and SetStandby does not close them.
func (s *Server) openPort() (net.Addr, error) {
	listener, err := s.network.Listen(context.Background(), s.listen)
	if err != nil {
		return nil, err
	}
	if !s.network.IsSystem() {
		s.relayed = listener
		go netx.RelayAll(listener, s.OpenPipe)
		return listener.Addr(), nil
	}
	if err := listener.Close(); err != nil {
		return nil, err
	}
	opened := make(chan struct{})
	s.ns.AcceptLoop(opened)
	<-opened
	if s.ns.Addr() == nil {
		return nil, errors.Join(errors.New("the server could not open its port"), s.log.get())
	}
	return s.ns.Addr(), nil
}
