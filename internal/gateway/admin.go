package gateway

import (
	"errors"
	"io"
	"net/http"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"andon/internal/gateway/follow"
	"andon/order"
)

// adminHandler serves health checks, metrics and signed emergency orders, which stop a model
// without the control plane.
func (g *Gateway) adminHandler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, "ok\n") })
	mux.HandleFunc("GET /readyz", g.serveReadiness)
	mux.Handle("GET /metrics", promhttp.HandlerFor(g.metrics.registry, promhttp.HandlerOpts{}))
	mux.HandleFunc("POST /emergency", g.handleEmergency)
	return mux
}

type adminProblem struct {
	Type   string `json:"type"`
	Title  string `json:"title"`
	Status int    `json:"status"`
	Code   string `json:"code"`
	Detail string `json:"detail"`
}

func (g *Gateway) handleEmergency(w http.ResponseWriter, r *http.Request) {
	received := time.Now()
	data, err := io.ReadAll(http.MaxBytesReader(w, r.Body, follow.MaxEmergency))
	if err != nil {
		writeProblem(w, http.StatusRequestEntityTooLarge, "body_too_large", "The emergency order is larger than 1 MiB. Split it into smaller orders.")
		return
	}
	answer, err := g.obeyEmergency(r.Context(), data, received)
	if err != nil {
		status, code := http.StatusInternalServerError, "internal"
		switch {
		case errors.Is(err, order.ErrSignature):
			status, code = http.StatusForbidden, "bad_signature"
		case errors.Is(err, order.ErrMalformed):
			status, code = http.StatusUnprocessableEntity, "malformed"
		case errors.Is(err, order.ErrExpired):
			status, code = http.StatusGone, "expired"
		case errors.Is(err, order.ErrAdopted):
			status, code = http.StatusConflict, "adopted"
		case errors.Is(err, order.ErrForged):
			status, code = http.StatusConflict, "id_in_use"
		}
		writeProblem(w, status, code, err.Error())
		return
	}
	w.Header().Set("Content-Type", "application/json")
	json.MarshalWrite(w, answer)
}

func writeProblem(w http.ResponseWriter, status int, code, detail string) {
	w.Header().Set("Content-Type", "application/problem+json")
	w.WriteHeader(status)
	json.MarshalWrite(w, adminProblem{Type: "about:blank", Title: http.StatusText(status), Status: status, Code: code, Detail: detail})
}
