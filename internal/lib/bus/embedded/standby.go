package embedded

import "github.com/nats-io/nats-server/v2/server"

// SetStandby makes the server refuse the clients of other processes, or accept them again. When it
// returns from SetStandby(true), their connections are closed, so they look for the leader's server.
// Connections from Connect and ConnectAs are not affected.
func (s *Server) SetStandby(standby bool) {
	s.door.standby.Store(standby)
	if !standby {
		return
	}
	all, err := s.ns.Connz(&server.ConnzOptions{Limit: server.DEFAULT_MAX_CONNECTIONS})
	if err != nil {
		return // the server has stopped, and all connections with it
	}
	for _, c := range all.Conns {
		if c.IP != "" { // connections inside the process have no address
			s.ns.DisconnectClientByID(c.Cid) // an error means that it is already closed
		}
	}
}
