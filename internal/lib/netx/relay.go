package netx

import (
	"io"
	"net"
	"sync"
)

// Relay copies bytes between two connections until one of them ends, and then closes both.
func Relay(a, b net.Conn) {
	forward := func(to, from net.Conn) {
		_, _ = io.Copy(to, from) // The peer learns of an error when its connection closes.
		to.Close()
	}
	var directions sync.WaitGroup
	directions.Go(func() { forward(a, b) })
	forward(b, a)
	directions.Wait()
}
