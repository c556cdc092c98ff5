package netx

import (
	"net"
	"net/http"
	"sync"
)

// CloseUnusedOnShutdown makes the server's Shutdown close the connections that have not sent a request yet.
// Browsers and Go's HTTP client open such connections in advance. Otherwise, Shutdown waits more than
// five seconds for them, although it would not serve their requests. The function sets server.ConnState.
func CloseUnusedOnShutdown(server *http.Server) {
	unused := &unusedConnections{open: map[net.Conn]bool{}}
	server.ConnState = unused.track
	server.RegisterOnShutdown(unused.closeAll)
}

// unusedConnections are the connections of a server that have not sent a request.
type unusedConnections struct {
	mu             sync.Mutex
	open           map[net.Conn]bool
	isShuttingDown bool
}

// track follows a connection's state.
func (u *unusedConnections) track(conn net.Conn, state http.ConnState) {
	u.mu.Lock()
	defer u.mu.Unlock()
	switch {
	case state != http.StateNew:
		delete(u.open, conn)
	case u.isShuttingDown:
		conn.Close() // The server accepted it just before it closed its listener.
	default:
		u.open[conn] = true
	}
}

// closeAll closes the connections, including those that appear later.
func (u *unusedConnections) closeAll() {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.isShuttingDown = true
	for conn := range u.open {
		conn.Close()
	}
}
