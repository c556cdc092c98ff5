package outside

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"regexp"
	"sync"
	"time"

	"andon/internal/domain/preparation/drill/conformance"
	"andon/internal/lib/netx"
	"andon/internal/sim"
)

// maxRequestBytes limits the body of a request to the simulator.
const maxRequestBytes = 1 << 20

// markerPattern finds the word that identifies a test request. The word is in the prompt, because
// that is the only part of a request that every gateway passes on.
var markerPattern = regexp.MustCompile(`check[A-Z2-7]{26}`)

// Provider is the simulated model provider of a check. It counts the test requests that arrive.
type Provider struct {
	listener net.Listener
	server   *http.Server
	sim      http.Handler

	mu       sync.Mutex
	arrivals map[string]*arrivals // by marker
}

// arrivals counts what the provider saw of one test request, which a gateway may send several times.
type arrivals struct {
	total     int
	open      int
	completed int // responses that ended before the gateway disconnected
}

// Listen starts a Provider on a TCP address. The caller must close it.
func Listen(ctx context.Context, network netx.Network, address string) (*Provider, error) {
	// The simulator keeps no journal, because it would show the gateway's provider key to anyone who can connect.
	simulator, err := sim.New(sim.Config{Journal: -1, Models: []string{conformance.Model}})
	if err != nil {
		return nil, err
	}
	listener, err := network.Listen(ctx, address)
	if err != nil {
		return nil, fmt.Errorf("cannot start the simulated provider: %w", err)
	}
	p := &Provider{listener: listener, sim: simulator.Handler(), arrivals: map[string]*arrivals{}}
	protocols := new(http.Protocols)
	protocols.SetHTTP1(true)
	protocols.SetUnencryptedHTTP2(true)
	p.server = &http.Server{Handler: http.HandlerFunc(p.serveRequest), Protocols: protocols, ReadHeaderTimeout: 10 * time.Second, ErrorLog: log.New(io.Discard, "", 0)}
	go p.server.Serve(listener)
	return p, nil
}

// Close closes the listener and all connections.
func (p *Provider) Close() {
	p.server.Close()
	p.listener.Close() // The server may not have taken it over yet.
}

func (p *Provider) serveRequest(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxRequestBytes))
	if err != nil {
		http.Error(w, "The request body is incomplete or larger than 1 MiB.", http.StatusBadRequest)
		return
	}
	r.Body = io.NopCloser(bytes.NewReader(body))
	marker := string(markerPattern.Find(body))
	p.updateArrivals(marker, func(a *arrivals) { a.total++; a.open++ })
	defer p.updateArrivals(marker, func(a *arrivals) {
		if a.open--; r.Context().Err() == nil {
			a.completed++
		}
	})
	p.sim.ServeHTTP(w, r)
}

// updateArrivals ignores requests that this check did not send, such as a gateway's health checks.
func (p *Provider) updateArrivals(marker string, update func(*arrivals)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if a := p.arrivals[marker]; a != nil {
		update(a)
	}
}

// newMarker returns a word that no earlier request had, and starts to count its arrivals.
func (p *Provider) newMarker() string {
	marker := "check" + rand.Text()[:26]
	p.mu.Lock()
	defer p.mu.Unlock()
	p.arrivals[marker] = &arrivals{}
	return marker
}

func (p *Provider) countArrivals(marker string) arrivals {
	p.mu.Lock()
	defer p.mu.Unlock()
	return *p.arrivals[marker]
}
