package access

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"runtime"
	"strconv"
	"time"

	"andon/internal/cli/term"
	"andon/internal/lib/words"
)

// browserGrant is what a browser has handed over. Its text is useless without the verifier, which stays in this process.
type browserGrant struct{ text, verifier string }

// awaitGrant prints a link, and waits on a local port until a browser on this machine comes back with a grant. purpose
// completes the words "To", as in "log in".
func (c *command) awaitGrant(ctx context.Context, purpose string, makeLink func(port, state, challenge string) string) (browserGrant, error) {
	listener, err := c.Network.Listen(ctx, "127.0.0.1:0")
	if err != nil {
		return browserGrant{}, fmt.Errorf("cannot open a local port for the browser login: %w", err)
	}
	port := strconv.Itoa(listener.Addr().(*net.TCPAddr).Port)
	state := rand.Text()
	verifier := rand.Text() + rand.Text()
	sum := sha256.Sum256([]byte(verifier))
	results, stop := serveCallback(listener, state)
	defer stop()

	if isRemote, _ := detectDesktop(c.Getenv, runtime.GOOS); isRemote {
		c.Eprintf("To use the browser on your own computer, first forward this port: ssh -N -L %s:127.0.0.1:%s HOST\n", port, port)
	}
	link := makeLink(port, state, base64.RawURLEncoding.EncodeToString(sum[:]))
	c.Eprintf("To %s, open this link in a browser on this machine:\n%s\n", purpose, link)
	select {
	case <-ctx.Done():
		return browserGrant{}, errors.New("the login timed out; run the command again")
	case result := <-results:
		if code := result.Get("error"); code != "" {
			return browserGrant{}, &term.Problem{
				Status: http.StatusUnauthorized,
				Code:   words.Shorten(code, 64),
				Detail: words.Shorten(result.Get("detail"), 300),
				Hint:   cmp.Or(words.Shorten(result.Get("hint"), 300), term.LogIn.With().Command()),
			}
		}
		return browserGrant{text: result.Get("grant"), verifier: verifier}, nil
	}
}

// serveCallback passes on the query of the first request that has the state.
func serveCallback(listener net.Listener, state string) (results <-chan url.Values, stop func()) {
	first := make(chan url.Values, 1)
	handle := func(w http.ResponseWriter, r *http.Request) {
		query := r.URL.Query()
		if r.URL.Path != "/" || query.Get("state") != state {
			http.NotFound(w, r)
			return
		}
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		w.Header().Set("Connection", "close")
		_, _ = io.WriteString(w, "You can close this window and return to the terminal.\n")
		select {
		case first <- query:
		default: // The browser has come back before.
		}
	}
	server := &http.Server{ReadHeaderTimeout: 10 * time.Second, MaxHeaderBytes: 64 << 10, Handler: http.HandlerFunc(handle)}
	served := make(chan struct{})
	go func() {
		defer close(served)
		_ = server.Serve(listener)
	}()
	return first, func() {
		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
		defer cancel()
		if server.Shutdown(ctx) != nil {
			_ = server.Close()
		}
		<-served
	}
}
