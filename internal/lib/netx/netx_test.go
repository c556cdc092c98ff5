package netx_test

import (
	"errors"
	"io"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"andon/internal/lib/netx"
	"andon/internal/lib/netx/memnet"
	"andon/internal/lib/testx"
)

// onBothNetworks checks that the network in memory behaves like the operating system's.
func onBothNetworks(t *testing.T, test func(*testing.T, netx.Network)) {
	t.Run("system", func(t *testing.T) { test(t, netx.Network{}) })
	t.Run("memory", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) { test(t, memnet.New().Host("acme")) })
	})
}

func openListener(t *testing.T, network netx.Network) net.Listener {
	t.Helper()
	listener, err := network.Listen(t.Context(), "127.0.0.1:0")
	expectError(t, "listening", err, nil)
	t.Cleanup(func() { listener.Close() })
	return listener
}

func openConnection(t *testing.T, network netx.Network) (client, server net.Conn) {
	t.Helper()
	listener := openListener(t, network)
	client, err := network.DialContext(t.Context(), "tcp", listener.Addr().String())
	expectError(t, "dialing", err, nil)
	server, err = listener.Accept()
	expectError(t, "accepting", err, nil)
	t.Cleanup(func() {
		client.Close()
		server.Close()
	})
	return client, server
}

func expectError(t *testing.T, action string, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Fatalf("%s returned %v, want %v", action, got, want)
	}
}

func expectText(t *testing.T, from net.Conn, want string) {
	t.Helper()
	got, err := io.ReadAll(from)
	if err != nil || string(got) != want {
		t.Fatalf("read %d bytes %.20q and the error %v, want %d bytes %.20q", len(got), got, err, len(want), want)
	}
}

func TestNetwork_DeliversMoreThanItsBufferAndHalfCloses(t *testing.T) {
	onBothNetworks(t, func(t *testing.T, network netx.Network) {
		client, server := openConnection(t, network)
		if client.LocalAddr().(*net.TCPAddr).Port != server.RemoteAddr().(*net.TCPAddr).Port {
			t.Errorf("the client is at %s, but the server sees %s", client.LocalAddr(), server.RemoteAddr())
		}
		request := strings.Repeat("0123456", 1<<20)
		go func() {
			io.WriteString(client, request)
			client.(interface{ CloseWrite() error }).CloseWrite()
		}()
		expectText(t, server, request)
		io.WriteString(server, "response")
		server.Close()
		expectText(t, client, "response")
	})
}

func TestNetwork_DeadlinesAndCloseEndAWait(t *testing.T) {
	onBothNetworks(t, func(t *testing.T, network netx.Network) {
		client, _ := openConnection(t, network)
		time.AfterFunc(time.Millisecond, func() { client.SetReadDeadline(time.Now()) })
		_, err := client.Read(make([]byte, 1))
		expectError(t, "reading from a silent peer", err, os.ErrDeadlineExceeded)

		client.SetWriteDeadline(time.Now().Add(time.Millisecond))
		_, err = client.Write(make([]byte, 64<<20))
		expectError(t, "writing to a peer that does not read", err, os.ErrDeadlineExceeded)

		client.SetDeadline(time.Time{})
		time.AfterFunc(time.Millisecond, func() { client.Close() })
		_, err = client.Read(make([]byte, 1))
		expectError(t, "reading during Close", err, net.ErrClosed)
	})
}

func TestNetwork_OnlyTheFirstWriteToAClosedPeerSucceeds(t *testing.T) {
	onBothNetworks(t, func(t *testing.T, network netx.Network) {
		client, server := openConnection(t, network)
		server.Close()
		expectText(t, client, "")
		_, err := io.WriteString(client, "first")
		expectError(t, "the first write", err, nil)
		testx.WaitFor(t, "a later write fails", func() bool {
			_, err := io.WriteString(client, "later")
			return errors.Is(err, syscall.EPIPE)
		})
	})
}

func TestNetwork_ReportsWhyItCannotListenOrDial(t *testing.T) {
	onBothNetworks(t, func(t *testing.T, network netx.Network) {
		listener := openListener(t, network)
		address := listener.Addr().String()
		_, err := network.Listen(t.Context(), address)
		expectError(t, "listening twice", err, syscall.EADDRINUSE)

		dial := network.Dialer(net.Dialer{Control: func(string, string, syscall.RawConn) error { return os.ErrPermission }})
		_, err = dial(t.Context(), "tcp", address)
		expectError(t, "dialing a forbidden address", err, os.ErrPermission)

		listener.Close()
		_, err = listener.Accept()
		expectError(t, "accepting after Close", err, net.ErrClosed)

		client, _ := openConnection(t, network)
		_, err = network.DialContext(t.Context(), "tcp", client.LocalAddr().String())
		expectError(t, "dialing a port without a listener", err, syscall.ECONNREFUSED)
	})
}

func TestRelayAll_PassesOnBytesAndTheEnd(t *testing.T) {
	onBothNetworks(t, func(t *testing.T, network netx.Network) {
		front := openListener(t, network)
		back, server := openConnection(t, network)
		go netx.RelayAll(front, func() (net.Conn, error) { return back, nil })
		client, err := network.DialContext(t.Context(), "tcp", front.Addr().String())
		expectError(t, "dialing", err, nil)
		defer client.Close()
		io.WriteString(client, "echo")
		io.CopyN(server, server, int64(len("echo")))
		server.Close()
		expectText(t, client, "echo")
	})
}
