package memnet

import (
	"errors"
	"io"
	"net"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// The tests of package netx compare this network with the operating system's. These test what only it can do.

func connectHosts(t *testing.T, n *Network) (client, server net.Conn) {
	t.Helper()
	listener, err := n.Host("globex").Listen(t.Context(), ":80")
	if err != nil {
		t.Fatal(err)
	}
	client, err = n.Host("acme").DialContext(t.Context(), "tcp", "globex:80")
	if err != nil {
		t.Fatal(err)
	}
	server, err = listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	return client, server
}

func expectArrival(t *testing.T, from net.Conn, want string, after time.Duration) {
	t.Helper()
	began := time.Now()
	got, err := io.ReadAll(from)
	if took := time.Since(began); err != nil || string(got) != want || took != after {
		t.Errorf("read %q and the error %v after %s, want %q after %s", got, err, took, want, after)
	}
}

func TestCut_HoldsDataUntilTheLinkHeals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New()
		client, server := connectHosts(t, n)
		n.Cut("globex", "acme")
		if _, err := n.Host("acme").DialContext(t.Context(), "tcp", "globex:80"); !errors.Is(err, syscall.EHOSTUNREACH) {
			t.Errorf("dialing across the cut returned %v", err)
		}
		if _, err := n.Host("initech").DialContext(t.Context(), "tcp", "globex:80"); err != nil {
			t.Errorf("dialing from another host returned %v", err)
		}
		io.WriteString(client, "hello")
		client.Close()
		time.AfterFunc(time.Hour, func() { n.Heal("acme", "globex") })
		expectArrival(t, server, "hello", time.Hour)
	})
}

func TestDelay_KeepsTheOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New()
		client, server := connectHosts(t, n)
		n.Delay("acme", "globex", time.Second)
		io.WriteString(server, "slow, ")
		n.Heal("acme", "globex")
		io.WriteString(server, "fast")
		server.Close()
		expectArrival(t, client, "slow, fast", time.Second)
	})
}

func TestHost_ReachesOnlyItsOwnLoopbackAndKnownHosts(t *testing.T) {
	n := New()
	connectHosts(t, n)
	for _, address := range []string{"localhost:80", "127.0.0.1:80", "initech:80", "192.0.2.1:80", "globex", "globex:99999"} {
		if _, err := n.Host("acme").DialContext(t.Context(), "tcp", address); err == nil {
			t.Errorf("acme has connected to %s", address)
		}
	}
	if _, err := n.Host("acme").Listen(t.Context(), "globex:81"); !errors.Is(err, syscall.EADDRNOTAVAIL) {
		t.Errorf("listening at another host's address returned %v", err)
	}
}

func TestSilent_NoticesAClosedPeer(t *testing.T) {
	client, server := connectHosts(t, New())
	if !client.(*conn).Silent() {
		t.Error("an idle connection is not silent")
	}
	server.Close()
	if client.(*conn).Silent() {
		t.Error("a closed connection is silent, so a gateway would reuse it")
	}
}
