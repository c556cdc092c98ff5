// Package peer carries HTTP requests from a standby control plane to the leader.
//
// A request is sent twice only if the first attempt cannot have changed anything, or if the leader recognizes the
// repetition. The leader sees the address, scheme and verified certificate of the client, which the standby signs.
package peer

import (
	"context"
	"crypto/tls"
	"encoding/json/v2"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"andon/api"
)

// Site names a group of routes. Requests for all sites reach the leader on the port of its API.
type Site string

// The sites.
const (
	API      Site = "api" // with the console
	Reports  Site = "reports"
	Internal Site = "internal" // has no listener, so only other nodes reach it
)

const (
	holdTimeout = 8 * time.Second // longer than an election
	retryPause  = 25 * time.Millisecond
	dialTimeout = 2 * time.Second
	formerGrace = 500 * time.Millisecond // for a former leader to finish its responses
)

// Router sends each request to the current leader, which may be this process. It is safe for concurrent use.
type Router struct {
	key  []byte
	hold time.Duration
	// Commands get a new connection each, because a failure on a reused one leaves their outcome unknown.
	pooled, fresh *http.Transport

	databaseDown atomic.Bool
	caretaker    atomic.Pointer[Caretaker]

	mu     sync.Mutex
	leader *leader
}

// leader is where requests go. Without sites and address, they wait.
type leader struct {
	sites    map[Site]http.Handler // of this process
	valid    func() bool           // whether this process still leads
	commands sync.WaitGroup        // the requests to sites that are not reads
	address  string                // of another process
	ctx      context.Context       // ends shortly after the leader has changed
	end      context.CancelFunc
}

// NewRouter returns a Router that knows no leader yet. All nodes need the same key. secure returns the TLS
// configuration for a connection to a host.
func NewRouter(key []byte, secure func(host string) *tls.Config) *Router {
	dialer := &net.Dialer{Timeout: dialTimeout}
	t := &http.Transport{DialContext: dialer.DialContext, DisableCompression: true, MaxIdleConnsPerHost: 16, IdleConnTimeout: time.Minute,
		DialTLSContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			host, _, _ := net.SplitHostPort(address) // the transport always adds a port
			return (&tls.Dialer{NetDialer: dialer, Config: secure(host)}).DialContext(ctx, network, address)
		}}
	rt := &Router{key: key, hold: holdTimeout, pooled: t, fresh: t.Clone()}
	rt.fresh.DisableKeepAlives = true
	rt.replaceLeader(&leader{})
	return rt
}

// Lead serves requests in this process, as long as valid returns true.
func (rt *Router) Lead(sites map[Site]http.Handler, valid func() bool) {
	rt.replaceLeader(&leader{sites: sites, valid: valid})
}

// Follow forwards requests to the node with this URL, or holds them if it is "".
func (rt *Router) Follow(address string) {
	if rt.current().address != address {
		rt.replaceLeader(&leader{address: address})
	}
}

// Leads reports whether requests are served in this process.
func (rt *Router) Leads() bool {
	l := rt.current()
	return l.sites != nil && l.valid()
}

// Follows reports whether requests are forwarded to another process.
func (rt *Router) Follows() bool { return rt.current().address != "" }

// SetDatabaseDown sets whether the error no_leader names the database as its cause.
func (rt *Router) SetDatabaseDown(down bool) { rt.databaseDown.Store(down) }

// Caretaker answers some requests of the API in this process while there is no leader, and reports whether it has.
type Caretaker func(http.ResponseWriter, *http.Request) bool

// SetCaretaker sets who gets the requests that would otherwise wait for a leader. It may be nil.
func (rt *Router) SetCaretaker(serve Caretaker) { rt.caretaker.Store(&serve) }

// serveByCaretaker reports whether a caretaker has served a request.
func (rt *Router) serveByCaretaker(site Site, w http.ResponseWriter, r *http.Request) bool {
	serve := rt.caretaker.Load()
	return site == API && serve != nil && *serve != nil && (*serve)(w, r)
}

// Resign ends Lead and holds new requests. The returned function waits for the commands that are still running.
func (rt *Router) Resign() (wait func()) { return rt.replaceLeader(&leader{}).commands.Wait }

// Close closes the connections to other nodes.
func (rt *Router) Close() {
	rt.replaceLeader(&leader{}).end()
	rt.pooled.CloseIdleConnections()
}

func (rt *Router) replaceLeader(next *leader) (former *leader) {
	next.ctx, next.end = context.WithCancel(context.Background())
	rt.mu.Lock()
	defer rt.mu.Unlock()
	if former, rt.leader = rt.leader, next; former != nil {
		time.AfterFunc(formerGrace, former.end)
	}
	return former
}

func (rt *Router) current() *leader {
	rt.mu.Lock()
	defer rt.mu.Unlock()
	return rt.leader
}

// Handler returns the handler for a site's listener. A standby answers the paths in own itself.
func (rt *Router) Handler(site Site, own map[string]http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case site == API && r.Header.Get(originHeader) != "":
			rt.serveForwarded(w, r)
		case rt.serveLocally(site, w, r):
		case own[r.URL.Path] != nil && isRead(r):
			own[r.URL.Path].ServeHTTP(w, r)
		default:
			rt.forward(site, w, r)
		}
	})
}

// serveForwarded answers another node. It never forwards again, so requests cannot loop.
func (rt *Router) serveForwarded(w http.ResponseWriter, r *http.Request) {
	site, original, ok := rt.restoreOrigin(r)
	if !ok {
		Fail(w, "forbidden", "Only a control plane of this installation can set the header "+originHeader+". Remove it from your request.")
	} else if !rt.serveLocally(site, w, original) {
		w.WriteHeader(http.StatusMisdirectedRequest)
	}
}

// serveLocally serves a request if this process leads, and reports whether it did.
func (rt *Router) serveLocally(site Site, w http.ResponseWriter, r *http.Request) bool {
	rt.mu.Lock()
	l := rt.leader
	leads := l.sites[site] != nil && l.valid()
	if leads && !isRead(r) {
		l.commands.Add(1)
		defer l.commands.Done()
	}
	rt.mu.Unlock()
	if leads {
		l.sites[site].ServeHTTP(w, r)
	}
	return leads
}

func isRead(r *http.Request) bool { return r.Method == http.MethodGet || r.Method == http.MethodHead }

// Fail answers with an error of the API.
func Fail(w http.ResponseWriter, code, detail string) {
	p := api.NewProblem(code, detail)
	api.SetProblemHeaders(w.Header())
	w.Header().Set("Cache-Control", "no-store")
	if p.Retry = p.Retry && code != "leader_lost"; p.Retry {
		w.Header().Set("Retry-After", "1")
	}
	w.WriteHeader(p.Status)
	json.MarshalWrite(w, p)
}
