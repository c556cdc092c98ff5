package front

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"runtime"
	"testing"
	"time"
)

// waiting starts a stream that waits for the end of its context, and returns once it is watched.
func waiting(t *testing.T) (s *Server, client net.Conn, c *conn, ended chan struct{}) {
	t.Helper()
	ended = make(chan struct{})
	conns := make(chan *conn, 1)
	addr, s := start(t, func(w http.ResponseWriter, r *http.Request) {
		io.ReadAll(r.Body)
		w.Header().Set("Content-Type", "text/event-stream")
		io.WriteString(w, "first")
		w.(http.Flusher).Flush()
		conns <- w.(*response).c
		<-r.Context().Done()
		close(ended)
	})
	client, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	io.WriteString(client, "POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 2\r\n\r\nok")
	if _, err := http.ReadResponse(bufio.NewReader(client), nil); err != nil {
		t.Fatal(err)
	}
	c = <-conns
	for limit := time.Now().Add(time.Minute); stateOf(c) == armed; time.Sleep(time.Millisecond) {
		if time.Now().After(limit) {
			t.Fatal("the watch has not begun")
		}
	}
	return s, client, c, ended
}

func stateOf(c *conn) int {
	c.wmu.Lock()
	defer c.wmu.Unlock()
	return c.state
}

func TestWaitingStreamHoldsNothing(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux watches without a goroutine")
	}
	_, _, c, _ := waiting(t)
	c.wmu.Lock() // The connection takes this lock before it uses its buffers again.
	defer c.wmu.Unlock()
	held := c.r.Size() + cap(c.w.head) + cap(c.w.buf)
	if c.state != watched || held > 16 || c.w.header != nil {
		t.Errorf("state %d, %d bytes of buffers, header %v", c.state, held, c.w.header)
	}
}

func TestWatchedStreamEnds(t *testing.T) {
	for name, end := range map[string]func(*Server, net.Conn){
		"client leaves": func(_ *Server, client net.Conn) { client.Close() },
		"server closes": func(s *Server, _ net.Conn) { go s.Close() },
	} {
		t.Run(name, func(t *testing.T) {
			s, client, _, ended := waiting(t)
			end(s, client)
			select {
			case <-ended:
			case <-time.After(time.Minute):
				t.Fatal("the handler was not told")
			}
		})
	}
}

// Requests of one connection share memory, whichever parser reads them, and nothing else.
func TestRequestsSeeNothingOfEarlierOnes(t *testing.T) {
	addr, _ := start(t, func(w http.ResponseWriter, r *http.Request) {
		b, _ := io.ReadAll(r.Body)
		io.WriteString(w, r.URL.String()+"|"+r.Header.Get("Authorization")+"|"+r.Header.Get("Added")+"|"+w.Header().Get("Added")+"|"+string(b))
		r.Header.Set("Added", "x")
		w.Header().Set("Added", "x")
		r.URL.Fragment = "added"
	})
	got := gist(talk(t, addr, "POST /a?k=1 HTTP/1.1\r\nHost: x\r\nAuthorization: one\r\nContent-Length: 2\r\n\r\nok"+
		"GET /b HTTP/1.1\r\nHost: x\r\n\r\n"+"PUT /c HTTP/1.1\r\nHost: x\r\nAuthorization: two\r\n\r\n"+"GET /d HTTP/1.1\r\nHost: x\r\n\r\n"))
	if want := "200/a?k=1|one|||ok 200/b|||| 200/c|two||| 200/d|||| "; got != want {
		t.Errorf("\n got %q\nwant %q", got, want)
	}
}
