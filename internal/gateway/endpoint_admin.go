package gateway

import (
	"io"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus/promhttp"

	"andon/internal/lib/profiling"
)

// adminHandler serves health checks, metrics and signed emergency orders, which stop a model
// without the control plane.
func (g *Gateway) adminHandler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, "ok\n") })
	mux.HandleFunc("GET /readyz", g.serveReadiness)
	mux.Handle("GET /metrics", promhttp.HandlerFor(g.metrics.registry, promhttp.HandlerOpts{}))
	mux.Handle("POST /emergency", g.newEmergencyHandler())
	mux.HandleFunc("GET "+profiling.Root, g.serveProfile)
	return mux
}

func (g *Gateway) serveProfile(w http.ResponseWriter, r *http.Request) {
	if !g.cfg.Pprof {
		http.Error(w, "This gateway does not serve profiles. To turn them on, set gateway.pprof to true and restart it.", http.StatusNotFound)
		return
	}
	profiling.Serve(w, r)
}

// serveReadiness answers GET /readyz, on both listeners.
func (g *Gateway) serveReadiness(w http.ResponseWriter, r *http.Request) {
	if ok, why := g.Ready(); !ok {
		w.WriteHeader(http.StatusServiceUnavailable)
		io.WriteString(w, why+"\n")
		return
	}
	g.readiness.NoteCheck(r.UserAgent(), time.Now())
	io.WriteString(w, "ok\n")
}
