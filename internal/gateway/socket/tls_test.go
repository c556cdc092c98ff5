package socket

import (
	"bytes"
	"crypto/tls"
	"io"
	"net/http/httptest"
	"strings"
	"testing"
)

// securePair returns both ends of a TLS connection, and the socket below the near one.
func securePair(t *testing.T) (c *Conn, near, far *tls.Conn) {
	s := httptest.NewTLSServer(nil) // for its certificate
	s.Close()
	c, raw := pair(t)
	near, far = tls.Client(c, &tls.Config{InsecureSkipVerify: true}), tls.Server(New(raw), s.TLS)
	done := make(chan error)
	go func() { done <- far.Handshake() }()
	if err := near.Handshake(); err != nil || <-done != nil {
		t.Fatal("the handshake failed:", err)
	}
	return c, near, far
}

type arrivedReader struct {
	c   *Conn
	src io.Reader
}

func (a arrivedReader) Read(p []byte) (int, error) { return a.c.ReadArrived(a.src, p) }

func TestReadArrived_JoinsRecordsAndWaitsForNone(t *testing.T) {
	c, near, far := securePair(t)
	r, below := NewReader(c, arrivedReader{c, near}), far.NetConn().(*Conn)
	event := []byte("data: " + strings.Repeat("x", 50) + "\n\n")
	for _, whole := range []int{1, 2, 100} {
		// One segment has some whole records and the first half of another.
		below.mode = queuing
		for range whole + 1 {
			far.Write(event)
		}
		below.dequeue(below.sendNow((*below.queue)[:len(*below.queue)-len(event)/2]))
		for _, events := range []int{whole, 1} {
			if err := r.Wait(); err != nil || r.Buffered() != events*len(event) {
				t.Fatalf("%d bytes are buffered instead of %d events: %v", r.Buffered(), events, err)
			}
			r.Discard(r.Buffered())
			below.Flush()
		}
	}
}

func TestWriteWithoutWaiting_KeepsTheOrderForAPeerThatDoesNotRead(t *testing.T) {
	c, near, far := securePair(t)
	var want bytes.Buffer
	for i := 0; c.queue == nil || len(*c.queue) < 100_000; i++ {
		part := bytes.Repeat([]byte{byte(i)}, 50_000)
		if want.Write(part); !c.WriteWithoutWaiting(near, part) {
			t.Fatal("the write was declined")
		}
	}
	large := bytes.Repeat([]byte("0123456789"), 30_000)
	want.WriteString("head" + string(large) + "last")
	done := make(chan error)
	go func() {
		err := c.WriteTogether(near, []byte("head"), large)
		near.Write([]byte("last"))
		near.CloseWrite()
		done <- err
	}()
	if got, err := io.ReadAll(far); err != nil || <-done != nil || !bytes.Equal(got, want.Bytes()) {
		t.Errorf("%d of %d bytes arrived, or not in order: %v", len(got), want.Len(), err)
	}
}

func TestWriteWithoutWaiting_DeclinesDuringAnotherWrite(t *testing.T) {
	c, near, far := securePair(t)
	done := make(chan error)
	go func() {
		_, err := c.Write(make([]byte, 64<<20))
		done <- err
	}()
	far.NetConn().Read(make([]byte, 1)) // The write has begun, and cannot end.
	if c.WriteWithoutWaiting(near, []byte("end")) {
		t.Error("the write was accepted")
	}
	c.Close()
	<-done
}
