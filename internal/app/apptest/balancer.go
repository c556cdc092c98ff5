package apptest

import (
	"context"
	"io"
	"log"
	"net/http"
	"net/http/httputil"
	"net/url"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"andon/internal/lib/testx/bubble"
	"andon/internal/lib/timex"
)

// GatewayHeader is the header in which the balancer names the gateway that has responded.
const GatewayHeader = "X-Gateway"

// The balancer checks gateways as the Helm chart's readiness probe does.
const (
	checkInterval    = 2 * time.Second // It is also the timeout of a check.
	failureThreshold = 3
)

// balancer sends each request to the next ready gateway. It never retries, so callers see every failure.
type balancer struct {
	transport   *http.Transport
	log         *log.Logger
	idleTimeout time.Duration

	mu       sync.Mutex
	backends []*backend // The next one to get a request is first.
}

type backend struct {
	name       string
	isReady    atomic.Bool
	stopChecks context.CancelFunc
}

func (in *Installation) startBalancer(idleTimeout time.Duration) {
	network := bubble.Hosts(in.t).Host(BalancerHost)
	in.balancer = &balancer{
		transport:   &http.Transport{DialContext: network.DialContext, DisableCompression: true},
		log:         log.New(in.log, "balancer: ", 0),
		idleTimeout: idleTimeout,
	}
	in.serveHTTP(BalancerHost, ":80", in.balancer)
}

func (b *balancer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	name, ok := b.chooseGateway()
	if !ok {
		http.Error(w, "The balancer has no ready gateway.", http.StatusBadGateway)
		return
	}
	w.Header().Set(GatewayHeader, name)
	// Otherwise the server closes the request's body under the proxy if the response begins very soon.
	_ = http.NewResponseController(w).EnableFullDuplex()
	proxy := httputil.ReverseProxy{
		Transport: b.transport,
		ErrorLog:  b.log,
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(&url.URL{Scheme: "http", Host: name + requestPort})
			r.SetXForwarded()
		},
	}
	if b.idleTimeout > 0 {
		ctx, cancel := context.WithCancel(r.Context())
		defer cancel()
		idle := time.AfterFunc(b.idleTimeout, cancel)
		defer idle.Stop()
		r = r.WithContext(ctx)
		w = &watchedWriter{ResponseWriter: w, onWrite: func() { idle.Reset(b.idleTimeout) }}
	}
	proxy.ServeHTTP(w, r)
}

// watchedWriter reports each write of a response's body.
type watchedWriter struct {
	http.ResponseWriter
	onWrite func()
}

func (w *watchedWriter) Write(data []byte) (int, error) {
	w.onWrite()
	return w.ResponseWriter.Write(data)
}

// Unwrap lets the proxy flush.
func (w *watchedWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func (b *balancer) chooseGateway() (name string, ok bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for range len(b.backends) {
		next := b.backends[0]
		b.backends = append(b.backends[1:], next)
		if next.isReady.Load() {
			return next.name, true
		}
	}
	return "", false
}

// addGateway checks a gateway's readiness until it is removed or ctx ends.
func (b *balancer) addGateway(ctx context.Context, name string) {
	ctx, cancel := context.WithCancel(ctx)
	added := &backend{name: name, stopChecks: cancel}
	go b.followReadiness(ctx, added)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.backends = append(b.backends, added)
}

func (b *balancer) removeGateway(name string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	index := b.findBackendLocked(name)
	b.backends[index].stopChecks()
	b.backends = slices.Delete(b.backends, index, index+1)
}

func (b *balancer) isReady(name string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.backends[b.findBackendLocked(name)].isReady.Load()
}

func (b *balancer) findBackendLocked(name string) int {
	return slices.IndexFunc(b.backends, func(candidate *backend) bool { return candidate.name == name })
}

func (b *balancer) followReadiness(ctx context.Context, gateway *backend) {
	failures := failureThreshold
	for timex.Sleep(ctx, checkInterval) == nil {
		failures++
		if b.checkReadiness(gateway.name) {
			failures = 0
		}
		gateway.isReady.Store(failures < failureThreshold)
	}
}

func (b *balancer) checkReadiness(name string) bool {
	checker := http.Client{Transport: b.transport, Timeout: checkInterval}
	response, err := checker.Get("http://" + name + adminPort + "/readyz")
	if err != nil {
		return false
	}
	defer response.Body.Close()
	_, err = io.Copy(io.Discard, response.Body)
	return err == nil && response.StatusCode == http.StatusOK
}
