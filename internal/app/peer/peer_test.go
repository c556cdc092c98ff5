package peer_test

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"andon/internal/app/peer"
)

const (
	originHeader = "Andon-Forwarded"
	streamedSize = 512 << 10 // twice the largest body that a standby keeps for another attempt
)

// startPair returns a standby whose leader serves the API with serve, once it has refused so many requests.
func startPair(t *testing.T, refusals int64, serve http.HandlerFunc) (standby, leader *peer.Router) {
	standby, leader = peer.NewRouter([]byte("key"), nil), peer.NewRouter([]byte("key"), nil)
	var asked atomic.Int64
	leader.Lead(map[peer.Site]http.Handler{peer.API: serve}, func() bool { return asked.Add(1) > refusals })
	server := httptest.NewServer(leader.Handler(peer.API, nil))
	t.Cleanup(server.Close)
	standby.Follow(server.URL)
	return standby, leader
}

func send(rt *peer.Router, r *http.Request) string {
	w := httptest.NewRecorder()
	rt.Handler(peer.API, nil).ServeHTTP(w, r)
	return w.Body.String()
}

func expect(t *testing.T, got, want string) {
	t.Helper()
	if !strings.Contains(got, want) {
		t.Errorf("got %.200q, want %.200q", got, want)
	}
}

// captureOrigin returns the signed origin with which a standby that has this key forwards r.
func captureOrigin(t *testing.T, key string, r *http.Request) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.WriteString(w, r.Header.Get(originHeader))
	}))
	defer server.Close()
	standby := peer.NewRouter([]byte(key), nil)
	standby.Follow(server.URL)
	unsigned := r.Clone(t.Context())
	unsigned.Header.Del(originHeader)
	return send(standby, unsigned)
}

func echo(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	w.Write(body)
}

func TestForward_RepeatsOnlyWhatIsSafe(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ method, path, key, body, want string }{
		{"GET", "/api/v1/keys", "", "again", "again"},
		{"POST", "/api/v1/corrections", "k", "again", "again"},
		{"POST", "/api/v1/corrections", "", "again", "leader_lost"},
		{"POST", "/api/v1/keys", "k", "", "leader_lost"},
		{"POST", "/api/v1/corrections", "k", strings.Repeat("x", streamedSize), "leader_lost"},
	} {
		var calls atomic.Int64
		standby, _ := startPair(t, 0, func(w http.ResponseWriter, r *http.Request) {
			if calls.Add(1) == 1 {
				panic(http.ErrAbortHandler)
			}
			echo(w, r)
		})
		r := httptest.NewRequest(c.method, c.path, strings.NewReader(c.body))
		r.Header.Set("Idempotency-Key", c.key)
		expect(t, send(standby, r), c.want)
	}
}

func TestForward_HoldsUntilThereIsALeader(t *testing.T) {
	t.Parallel()
	standby, _ := startPair(t, 3, echo)
	for _, body := range []string{"held", strings.Repeat("x", streamedSize)} {
		expect(t, send(standby, httptest.NewRequest("POST", "/", strings.NewReader(body))), body)
	}
}

func TestForward_GivesUpWithoutALeader(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		standby := peer.NewRouter([]byte("key"), nil)
		standby.Follow("")
		expect(t, send(standby, httptest.NewRequest("POST", "/", nil)), "no_leader")
		browser := httptest.NewRequest("GET", "/", nil)
		browser.Header.Set("Accept", "text/html,application/xhtml+xml,*/*;q=0.8")
		expect(t, send(standby, browser), "No control plane is the leader.\n\nNothing has changed")
	})
}

func TestForward_LeavesAFrozenLeader(t *testing.T) {
	t.Parallel()
	frozen := make(chan struct{})
	standby, _ := startPair(t, 0, func(_ http.ResponseWriter, r *http.Request) { close(frozen); <-r.Context().Done() })
	go func() {
		<-frozen
		standby.Lead(map[peer.Site]http.Handler{peer.API: http.NotFoundHandler()}, func() bool { return true })
	}()
	expect(t, send(standby, httptest.NewRequest("GET", "/", nil)), "404")
}

func TestOrigin_ReachesLeaderAndCannotBeForged(t *testing.T) {
	t.Parallel()
	standby, leader := startPair(t, 0, func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintln(w, r.RemoteAddr, r.Host, r.Header["X-Forwarded-For"], r.TLS != nil, r.TLS != nil && len(r.TLS.PeerCertificates) > 0)
	})
	issuer := httptest.NewTLSServer(nil)
	defer issuer.Close()
	r := httptest.NewRequest("GET", "/a%2Fb?x=1;y", nil)
	expect(t, send(standby, r), "192.0.2.1:1234 example.com [] false false")
	r.Header.Set("X-Forwarded-For", "192.0.2.9")
	r.TLS = &tls.ConnectionState{PeerCertificates: []*x509.Certificate{issuer.Certificate()}}
	expect(t, send(standby, r), "[192.0.2.9] true false")
	r.TLS.VerifiedChains = [][]*x509.Certificate{r.TLS.PeerCertificates}
	expect(t, send(standby, r), "true true")

	r.Header.Set(originHeader, captureOrigin(t, "another key", r))
	expect(t, send(leader, r), "forbidden")
	expect(t, send(standby, r), "forbidden")
	r.Header.Set(originHeader, captureOrigin(t, "key", r))
	expect(t, send(leader, r), "192.0.2.1:1234")
	r.Header.Set(originHeader, strings.Replace(r.Header.Get(originHeader), "192.0.2.1", "127.0.0.1", 1))
	expect(t, send(leader, r), "forbidden")
}
