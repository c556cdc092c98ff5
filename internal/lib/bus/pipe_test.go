package bus_test

import (
	"net"
	"sync"
	"testing"
	"time"

	"andon/internal/lib/bus"
	"andon/internal/lib/bus/embedded"
	"andon/internal/lib/testx/bubble"
)

// A process that is paused during its start, for example by its CPU limit, must still reach its own bus.
func TestConnectInProcess_OutlastsAPauseInTheHandshake(t *testing.T) {
	bubble.Run(t, func(t *testing.T) {
		server, err := embedded.Start(embedded.Options{Token: "s3cret"})
		if err != nil {
			t.Fatal(err)
		}
		defer server.Close()
		var pause sync.Once
		open := func() (net.Conn, error) {
			pipe, err := server.OpenPipe()
			return pausedConn{Conn: pipe, pause: &pause}, err
		}
		b, err := bus.ConnectInProcess(open, "control", "", "s3cret")
		if err != nil {
			t.Fatal(err)
		}
		b.Close()

		if _, err := bus.ConnectInProcess(server.OpenPipe, "control", "", "wrong"); err == nil {
			t.Error("a wrong token was accepted")
		}
	})
}

// pausedConn waits before its first write for longer than a handshake may take.
type pausedConn struct {
	net.Conn
	pause *sync.Once
}

func (c pausedConn) Write(p []byte) (int, error) {
	c.pause.Do(func() { time.Sleep(3 * time.Second) })
	return c.Conn.Write(p)
}
