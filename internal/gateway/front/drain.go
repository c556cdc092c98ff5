package front

import "time"

// reuseWithin is how long a draining server waits for another request after a response that did not tell its client
// to close the connection. A busy client sends one at once, and would lose it if the connection closed just then.
const reuseWithin = 500 * time.Millisecond

// Drain makes each response ask its client to leave: with "Connection: close", or with GOAWAY in HTTP/2. The server
// still accepts connections and serves requests.
func (s *Server) Drain() { s.draining.Store(true) }

// StopAccepting closes the listener, and goes on serving the connections that are open.
func (s *Server) StopAccepting() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.refusing.Store(true); s.l != nil {
		s.l.Close()
	}
}

// Quiet reports whether a draining server has no request to serve, and expects none on an open connection.
func (s *Server) Quiet() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.conns {
		if c.busy.Load() {
			return false
		}
	}
	return s.http2Requests.Load() == 0 && time.Since(s.began) >= time.Duration(s.expectedUntil.Load())
}

// expectReuse notes that a response has ended after which its client may send another request.
func (s *Server) expectReuse() {
	if s.draining.Load() {
		s.expectedUntil.Store(int64(time.Since(s.began) + reuseWithin))
	}
}
