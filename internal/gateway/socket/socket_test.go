package socket

import (
	"bytes"
	"crypto/tls"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"net/http/httptest"
	"os"
	"runtime"
	"testing"
	"time"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// pair returns both ends of a TCP connection.
func pair(t *testing.T) (near *Conn, far *net.TCPConn) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	a, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { a.Close() })
	b, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { b.Close() })
	a.SetDeadline(time.Now().Add(time.Minute))
	return New(a), b.(*net.TCPConn)
}

// Bytes arrive unchanged, however they are split, in both directions.
func TestBytesArrive(t *testing.T) {
	for name, connect := range map[string]func(*testing.T) (c *Conn, near, far net.Conn){
		"TCP": func(t *testing.T) (*Conn, net.Conn, net.Conn) {
			c, far := pair(t)
			return c, c, far
		},
		"TLS": func(t *testing.T) (*Conn, net.Conn, net.Conn) {
			s := httptest.NewTLSServer(nil) // for its certificate
			s.Close()
			c, far := pair(t)
			near, other := tls.Client(c, &tls.Config{InsecureSkipVerify: true}), tls.Server(split{far}, s.TLS)
			go other.Handshake()
			if err := near.Handshake(); err != nil {
				t.Fatal(err)
			}
			return c, near, other
		},
		"memory": func(*testing.T) (*Conn, net.Conn, net.Conn) {
			a, b := net.Pipe()
			c := New(a)
			return c, c, b
		},
	} {
		t.Run(name, func(t *testing.T) {
			c, near, far := connect(t)
			want := make([]byte, 1<<20)
			rand.NewChaCha8([32]byte{}).Read(want)
			go func() {
				io.CopyN(far, far, int64(len(want)))
				far.Close()
			}()
			go func() {
				rnd := rand.New(rand.NewPCG(1, 2))
				for rest := want; len(rest) > 0; runtime.Gosched() {
					n, err := near.Write(rest[:min(len(rest), 1+rnd.IntN(1<<rnd.IntN(17)))])
					if rest = rest[n:]; err != nil {
						return
					}
				}
			}()
			r, got, buf := NewReader(c, near), []byte(nil), make([]byte, 3000)
			for r.Wait() == nil {
				n, _ := r.Read(buf)
				got = append(got, buf[:n]...)
				r.Rest()
			}
			if _, err := r.Read(buf); err != io.EOF || !bytes.Equal(got, want) {
				t.Errorf("%d bytes of %d, then %v", len(got), len(want), err)
			}
		})
	}
}

// split sends each TLS record in two parts.
type split struct{ net.Conn }

func (s split) Write(p []byte) (int, error) {
	n, _ := s.Conn.Write(p[:len(p)/2])
	runtime.Gosched()
	more, err := s.Conn.Write(p[n:])
	return n + more, err
}

// sizes reports the size of a Reader's buffer when it reads.
type sizes struct {
	io.Reader
	read chan int
}

func (s sizes) Read(p []byte) (int, error) {
	defer func() { s.read <- len(p) }()
	return s.Reader.Read(p)
}

func TestWaitingHoldsNoBuffer(t *testing.T) {
	if !nonblocking {
		t.Skip("this system waits with a buffer")
	}
	c, far := pair(t)
	src := sizes{c, make(chan int, 16)}
	r := NewReader(c, src)
	try, held := r.try, -1
	r.try = func(fd uintptr) bool {
		done := try(fd)
		if !done && held < 0 {
			held = r.Size()
			far.Write([]byte("x"))
		}
		return done
	}
	if err := r.Wait(); err != nil || held < 0 || held > 16 || r.Size() != BufferSize || <-src.read != BufferSize {
		t.Errorf("%v; it waited with %d bytes, and has %d", err, held, r.Size())
	}
	if r.Rest(); r.Buffered() != 1 {
		t.Error("a byte is lost")
	}
}

// A reset must not look like the end of an answer, although the system reports it only once.
func TestErrorsComeAgain(t *testing.T) {
	c, far := pair(t)
	r := NewReader(c, c)
	c.SetReadDeadline(time.Unix(1, 0))
	if err := r.Wait(); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("after the deadline: %v", err)
	}
	c.SetReadDeadline(time.Now().Add(time.Minute))
	far.SetLinger(0)
	far.Close()
	first := r.Wait()
	if _, again := r.ReadByte(); first == nil || first == io.EOF || again != first {
		t.Errorf("%v, then %v", first, again)
	}
}

func TestWatcher(t *testing.T) {
	w := NewWatcher()
	if w == nil {
		t.Skip("this system has no watcher")
	}
	defer w.Close()
	called := make(chan string, 8)
	watch := func(name string) (*Conn, *net.TCPConn) {
		c, far := pair(t)
		if !w.Add(c, func() { called <- name }) {
			t.Fatal("declined")
		}
		return c, far
	}
	expect := func(want string) {
		t.Helper()
		select {
		case got := <-called:
			if got != want {
				t.Fatalf("called for %s, want %s", got, want)
			}
		case <-time.After(time.Minute):
			t.Fatalf("not called for %s", want)
		}
	}
	silent, _ := watch("silent")
	removed, far := watch("removed")
	w.Remove(removed)
	far.Close()
	sends, far := watch("sends")
	far.Write([]byte("x"))
	expect("sends")
	if sends.Silent() || !silent.Silent() {
		t.Error("Silent is wrong")
	}
	_, far = watch("leaves")
	far.Close()
	expect("leaves")
	w.Remove(sends)
	if !w.Add(sends, func() { called <- "again" }) {
		t.Fatal("declined the second time")
	}
	expect("again") // its byte is still there
	if removed.Close(); w.Add(removed, func() {}) {
		t.Error("a closed connection is watched")
	}
}
