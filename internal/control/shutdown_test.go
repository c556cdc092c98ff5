package control_test

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"andon/internal/control"
	"andon/internal/lib/testx/bubble"
)

func TestServer_ShutdownWaitsForRequestsButNotForUnusedConnections(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		respondSlowly := func(w http.ResponseWriter, _ *http.Request) {
			time.Sleep(time.Second)
			io.WriteString(w, "finished")
		}
		server := control.NewServer(http.HandlerFunc(respondSlowly), nil, slog.New(slog.DiscardHandler))
		defer server.Close()
		listener, err := bubble.Listen(t, "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		go server.Serve(listener)
		unused, err := bubble.Dial(t, listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer unused.Close()
		busy, err := bubble.Dial(t, listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer busy.Close()
		io.WriteString(busy, "GET / HTTP/1.1\r\nHost: control\r\n\r\n")
		synctest.Wait()

		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		if err := server.Shutdown(ctx); err != nil {
			t.Errorf("Shutdown returned %v, want no error", err)
		}
		response, err := io.ReadAll(busy)
		if err != nil || !strings.HasSuffix(string(response), "finished") {
			t.Errorf("the running request got %q and %v, want its whole response", response, err)
		}
	})
}
