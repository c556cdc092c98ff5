package netx

import (
	"io"
	"net"
	"sync"
)

// RelayAll joins each connection of a listener to a new one from open. It returns when the listener is closed.
func RelayAll(listener net.Listener, open func() (net.Conn, error)) {
	for {
		client, err := listener.Accept()
		if err != nil {
			return
		}
		server, err := open()
		if err != nil {
			client.Close()
			continue
		}
		go relayBytes(client, server)
	}
}

// relayBytes copies bytes between two connections until one of them ends, and then closes both.
func relayBytes(a, b net.Conn) {
	forward := func(to, from net.Conn) {
		_, _ = io.Copy(to, from) // The peer learns of an error when its connection closes.
		to.Close()
	}
	var directions sync.WaitGroup
	directions.Go(func() { forward(a, b) })
	forward(b, a)
	directions.Wait()
}
