package front

import (
	"bytes"
	"io"
	"net"
	"testing"
)

func TestSharedConn_SendsEachWriteAtOnceAndAllBeforeClosing(t *testing.T) {
	near, far := net.Pipe()
	c, event := newSharedConn(near), make([]byte, 5)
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
	c, accepted := newSharedConn(near), make(chan int)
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
