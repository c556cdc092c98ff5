package front

import (
	"bytes"
	"crypto/tls"
	"io"
	"math/rand/v2"
	"net"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"andon/internal/gateway/socket"
)

func sharePlainConn(nc net.Conn) *sharedConn {
	sock := socket.New(nc)
	return newSharedConn(sock, sock)
}

func TestSharedConn_SendsEachWriteAtOnceAndAllBeforeClosing(t *testing.T) {
	near, far := net.Pipe()
	c, event := sharePlainConn(near), make([]byte, 5)
	c.Write([]byte("event"))
	if _, err := io.ReadFull(far, event); err != nil || string(event) != "event" {
		t.Fatalf("read %q, %v", event, err)
	}
	var want bytes.Buffer
	go func() {
		for i := range 300 {
			c.Write(bytes.Repeat([]byte{byte(i)}, 1000))
		}
		c.Close()
	}()
	for i := range 300 {
		want.Write(bytes.Repeat([]byte{byte(i)}, 1000))
	}
	if got, err := io.ReadAll(far); err != nil || !bytes.Equal(got, want.Bytes()) {
		t.Errorf("%d of %d bytes arrived, or not in order: %v", len(got), want.Len(), err)
	}
}

func TestSharedConn_HoldsLittleForAPeerThatDoesNotRead(t *testing.T) {
	near, far := net.Pipe()
	c, accepted := sharePlainConn(near), make(chan int)
	go func() {
		total := 0
		for n, err := 0, error(nil); err == nil; total += n {
			n, err = c.Write(make([]byte, 1000))
		}
		accepted <- total
	}()
	far.Read(make([]byte, 1))
	far.Close()
	if total := <-accepted; total > 2*(mostUnsent+1000) {
		t.Errorf("%d bytes were accepted", total)
	}
}

type writeCounter struct {
	net.Conn
	writes atomic.Int32
}

func (c *writeCounter) Write(p []byte) (int, error) {
	c.writes.Add(1)
	return c.Conn.Write(p)
}

func TestSharedConn_SendsSeveralTLSRecordsInOneWrite(t *testing.T) {
	issuer := httptest.NewTLSServer(nil) // for its certificate
	issuer.Close()
	near, far := net.Pipe()
	counter := &writeCounter{Conn: near}
	sock := socket.New(counter)
	c := newSharedConn(tls.Server(sock, &tls.Config{Certificates: issuer.TLS.Certificates, SessionTicketsDisabled: true}), sock)
	defer c.Close()
	defer far.Close()
	client := tls.Client(far, &tls.Config{InsecureSkipVerify: true})
	random := rand.NewChaCha8([32]byte{})
	for i, size := range []int{1, maxRecord + 1, 3 * maxRecord, 10, 20 * maxRecord} {
		want := make([]byte, size)
		random.Read(want)
		before := counter.writes.Load()
		c.Write(want)
		got := make([]byte, size)
		if _, err := io.ReadFull(client, got); err != nil || !bytes.Equal(got, want) {
			t.Fatalf("%d bytes did not arrive unchanged: %v", size, err)
		}
		writes := int(counter.writes.Load() - before)
		if i > 0 && writes > 1+size/socket.BulkSize { // The first round includes the handshake.
			t.Errorf("%d bytes took %d writes", size, writes)
		}
	}
}
