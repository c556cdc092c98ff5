package control

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/hex"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/platform/operators"
	"andon/internal/lib/netx"
	"andon/internal/lib/profiling"
	"andon/internal/ops"
)

// apiPathRoot begins the paths of all versions of the API. The console has no page below it.
var apiPathRoot = path.Dir(ops.Prefix) + "/"

// NewServer returns a server with the limits of the API. secure is nil for plaintext.
func NewServer(handler http.Handler, secure *tls.Config, log *slog.Logger) *http.Server {
	server := &http.Server{
		Handler:           handler,
		TLSConfig:         secure,
		ReadHeaderTimeout: 10 * time.Second,
		ReadTimeout:       time.Minute,
		WriteTimeout:      time.Minute, // event streams set a deadline for each write
		IdleTimeout:       2 * time.Minute,
		MaxHeaderBytes:    64 << 10,
		ErrorLog:          slog.NewLogLogger(log.Handler(), slog.LevelWarn),
	}
	netx.CloseUnusedOnShutdown(server)
	return server
}

// Serve runs a server from NewServer until it is shut down.
func Serve(s *http.Server, l net.Listener, log *slog.Logger) {
	serve := s.Serve
	if s.TLSConfig != nil {
		serve = func(l net.Listener) error { return s.ServeTLS(l, "", "") }
	}
	if err := serve(l); !errors.Is(err, http.ErrServerClosed) {
		log.Error("the control API stopped unexpectedly", "error", err)
	}
}

// pathMatcher finds the pattern and the parameters of a request's path, and passes the request to the matchedWriter
// that it was given. All handlers of the process share it, because a mux compares each new pattern with the others.
var pathMatcher = sync.OnceValue(func() *http.ServeMux {
	paths := map[string]bool{"/": true}
	for _, spec := range ops.All() {
		paths[spec.Path()] = true
	}
	mux := http.NewServeMux()
	for pattern := range paths {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			matched := w.(matchedWriter)
			matched.serve(matched.ResponseWriter, r)
		})
	}
	return mux
})

// matchedWriter tells pathMatcher which function serves a request.
type matchedWriter struct {
	http.ResponseWriter
	serve http.HandlerFunc
}

// routes returns the handler for all routes.
func (c *Control) routes() http.Handler {
	mux := pathMatcher()
	byPath := map[string]map[string]*core.Route{}
	table := core.Table(c.modules)
	for i := range table {
		rt := &table[i]
		pattern := rt.Path()
		if byPath[pattern] == nil {
			byPath[pattern] = map[string]*core.Route{}
		}
		byPath[pattern][rt.Method()] = rt
	}
	serve := func(w http.ResponseWriter, r *http.Request) {
		if methods := byPath[r.Pattern]; methods != nil {
			c.dispatch(w, r, methods)
			return
		}
		if r.URL.Path == ProfileAccessPath {
			c.serveProfileAccess(w, r)
			return
		}
		if c.pages != nil && !strings.HasPrefix(r.URL.Path, apiPathRoot) {
			c.pages.ServeHTTP(w, r)
			return
		}
		c.fail(w, r, api.NewProblem("unknown_route", "There is no API endpoint at this path. "+ops.GetOpenAPI.Spec.Pattern()+" lists all endpoints."))
	}
	return c.guarded(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Cache-Control", "no-store")
		// The mux would redirect a path that is not clean, but a command must not be sent
		// twice or to another address.
		isClean := r.URL.Path == path.Clean(r.URL.Path) || r.URL.Path == profiling.Root
		if !isClean || r.Method == http.MethodConnect {
			c.fail(w, r, api.NewProblem("unknown_route", "The URL path is not valid. Remove double or trailing slashes and any \".\" or \"..\" segments."))
			return
		}
		mux.ServeHTTP(matchedWriter{w, serve}, r)
	}))
}

func (c *Control) dispatch(w http.ResponseWriter, r *http.Request, methods map[string]*core.Route) {
	method := r.Method
	if method == http.MethodHead {
		method = http.MethodGet // net/http omits the body
	}
	rt := methods[method]
	if rt == nil {
		var allow []string
		for m := range methods {
			allow = append(allow, m)
			if m == http.MethodGet {
				allow = append(allow, http.MethodHead)
			}
		}
		slices.Sort(allow)
		w.Header().Set("Allow", strings.Join(allow, ", "))
		p := api.NewProblem("method_not_allowed", "This endpoint does not accept the method "+api.Short(r.Method)+". Use a method from the Allow header.")
		p.Allowed = allow
		c.fail(w, r, p)
		return
	}
	cl := &core.Call{W: w, R: r, IsBatch: rt.Batch, KeyOf: c.audit.KeyOf, Pseudonymizer: c.registry.Pseudonymizer()}
	if !rt.Open {
		var err error
		if !operators.IsSlackClick(r.Context()) { // A click has no connection of its own.
			err = c.trust.Certified(r)
		}
		if err == nil {
			err = c.operators.Enter(w, cl, rt)
		}
		if err == nil {
			err = cl.WaitOption(rt)
		}
		if err != nil {
			c.fail(w, r, err)
			return
		}
	}
	cl.PlainAddress(rt)
	r = cl.R
	r.Body = http.MaxBytesReader(w, r.Body, c.findMaxBody(r, rt.Spec))
	began := time.Now()
	err := c.ServeReplicated(cl, func() error {
		err := rt.Serve(cl)
		if w := (*core.PendingError)(nil); errors.As(err, &w) {
			return c.approvals.Waiting(cl, w)
		}
		return err
	})
	if rt.Command != "" && !cl.Preview {
		result := "done"
		if err != nil {
			p := api.AsProblem(err)
			result = p.Code
			c.drills.Refused(cl.Op, rt.Command, p)
			c.reviews.Refused(cl.Op, rt.Command, r.PathValue("id"), err)
		}
		c.Metrics.Commands.WithLabelValues(rt.Command, result).Inc()
		c.Metrics.Seconds.WithLabelValues(rt.Command).Observe(time.Since(began).Seconds())
		who := "none"
		if cl.Op != nil {
			who = cl.Op.ID
		}
		c.Log.Info("command", "type", rt.Command, "operator", who, "result", result, "took", time.Since(began))
	}
	if err != nil {
		c.fail(w, r, err)
	}
}

// fail answers with a problem. The cause of an internal error is only logged, with the
// instance that the answer contains.
func (c *Control) fail(w http.ResponseWriter, r *http.Request, err error) {
	p := *api.AsProblem(err)
	if abandoned := r.Method == http.MethodGet && errors.Is(r.Context().Err(), context.Canceled); p.Status >= 500 && !abandoned {
		var b [8]byte
		rand.Read(b[:])
		p.Instance = "urn:andon:error:" + hex.EncodeToString(b[:])
		c.Log.Error("request failed", "instance", p.Instance, "method", r.Method, "path", r.URL.Path, "code", p.Code, "error", err)
	}
	if p.Retry && w.Header().Get("Retry-After") == "" {
		w.Header().Set("Retry-After", "5")
	}
	if p.Status == http.StatusUnauthorized && c.alerts.Browsed(w, r) {
		return
	}
	if p.Status == http.StatusUnauthorized && w.Header().Get("WWW-Authenticate") == "" {
		w.Header().Set("WWW-Authenticate", `Bearer realm="andon"`)
	}
	data, err := json.Marshal(&p, jsontext.AllowInvalidUTF8(true)) // it may contain text from the request
	if err != nil {
		panic("control: encode problem: " + err.Error())
	}
	api.SetProblemHeaders(w.Header())
	w.WriteHeader(p.Status)
	w.Write(append(data, '\n'))
}

// findMaxBody returns the limit of a request's body. Anybody can send many requests to an open route.
func (c *Control) findMaxBody(r *http.Request, spec *ops.Spec) int64 {
	if spec.Open && !c.trust.HasGatewayCertificate(r) {
		return min(spec.MaxBody, ops.MaxAnonymousBody)
	}
	return spec.MaxBody
}
