package arrival_test

import (
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"runtime"
	"testing"
	"time"

	"andon/internal/domain/execution/probe/arrival"
)

func TestArrival_ALateReadDoesNotCount(t *testing.T) {
	write, written := make(chan struct{}), make(chan struct{})
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.(http.Flusher).Flush()
		for range write {
			io.WriteString(w, "word")
			w.(http.Flusher).Flush()
			written <- struct{}{}
		}
	}))
	defer s.Close()
	defer close(write)
	transport := &http.Transport{DialContext: arrival.Dial(new(net.Dialer).DialContext)}
	defer transport.CloseIdleConnections()
	r, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, s.URL, nil)
	resp, err := arrival.RoundTrip(transport, r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	for range 100 { // the kernel takes a moment to begin with its timestamps
		sent := time.Now()
		write <- struct{}{}
		<-written
		time.Sleep(10 * time.Millisecond)
		reading := time.Now()
		if _, err := io.ReadFull(resp.Body, make([]byte, 4)); err != nil {
			t.Fatal(err)
		}
		at := arrival.Of(resp.Body)
		if at.Before(sent) || at.After(time.Now()) {
			t.Fatalf("arrived %v after it was sent, and %v before now", at.Sub(sent), time.Since(at))
		}
		if at.Before(reading) || runtime.GOOS != "linux" {
			return
		}
	}
	t.Error("the time is always that of the read")
}
