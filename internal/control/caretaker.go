package control

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"sync"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/platform/operators"
	"andon/internal/control/state"
	"andon/internal/domain/controlconfig"
	"andon/internal/lib/inprocess"
	"andon/internal/lib/store"
	"andon/internal/ops"
	"andon/ledger"
)

// Caretaker is a control plane that has lost its database and finds no leader. It lets gateways start and leave, and
// does nothing else.
//
// It runs the usual services on the last state that its process knew, as a leader with a full disk does. Another
// control plane may be leading without its knowledge, so it never writes, uses no bus and grants no lease. What it
// learns goes into Config.Backlog.
type Caretaker struct {
	control *Control
	api     http.Handler

	mu        sync.RWMutex // held for reading while a request uses the state
	isStopped bool
}

// caretakerRoutes are the operations that a Caretaker serves.
var caretakerRoutes = []*ops.Spec{ops.ProveJoinPin.Spec, ops.JoinGateway.Spec, ops.CheckIn.Spec, ops.FetchPolicy.Spec, ops.LeaveFleet.Spec}

// StartCaretaker returns a caretaker for cfg.State, which nobody may change until Stop has returned. It does not use
// cfg.Log or cfg.Store. listCopies has the result of namedlist.UpdateCopies.
func StartCaretaker(cfg core.Config, listCopies store.Dir) (*Caretaker, error) {
	cfg.Leading = func() bool { return false }
	cfg.Bus = nil
	cfg.Store = nil
	cfg.Registerer = nil
	cfg.Requests = controlconfig.Requests{}
	c, err := assemble(cfg)
	if err != nil {
		return nil, err
	}
	c.connect()
	c.Hooks.Heard = func([]core.Draft) bool { return true }
	c.Hooks.Evidence = func(_ context.Context, _ *state.State, drafts []core.Draft) []core.Draft { return drafts }
	c.Hooks.CanSign = func(*state.State, []ledger.Entry) error {
		return fmt.Errorf("%w: the database is unavailable", api.ErrLedger)
	}
	c.Metrics, err = core.NewMetrics(nil, c.Guard)
	if err != nil {
		return nil, err
	}
	if err := c.trust.OpenSigner(); err != nil {
		return nil, err
	}
	if err := c.namedlist.OpenCopies(listCopies); err != nil {
		return nil, err
	}
	if err := c.operators.OpenLogins(operators.KnownActions(core.Table(c.modules))); err != nil { // for the rate limit of joins
		return nil, err
	}
	c.Update(c.recall)
	c.Service("signing key", c.trust.KeepSignerRenewed)
	return &Caretaker{control: c, api: c.routes()}, nil
}

// Serve answers a request if it is for one of the caretaker's routes, and reports whether it was.
func (ct *Caretaker) Serve(w http.ResponseWriter, r *http.Request) bool {
	var route *ops.Spec
	for _, spec := range caretakerRoutes {
		if r.URL.Path == spec.Path() {
			route = spec
		}
	}
	if route == nil {
		return false
	}
	// Both bodies are buffered, so that a slow client cannot delay Stop, and with it the next leader.
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, ct.control.findMaxBody(r, route)))
	if err != nil {
		ct.control.fail(w, r, api.NewProblem("invalid_json", "The request's body cannot be read, or is too large."))
		return true
	}
	r.Body = io.NopCloser(bytes.NewReader(body))
	response, err := inprocess.Transport{Handler: http.HandlerFunc(ct.serveUnlessStopped)}.RoundTrip(r)
	if err != nil {
		ct.control.fail(w, r, err)
		return true
	}
	defer response.Body.Close()
	maps.Copy(w.Header(), response.Header)
	w.WriteHeader(response.StatusCode)
	io.Copy(w, response.Body) // It fails only if the client has left.
	return true
}

func (ct *Caretaker) serveUnlessStopped(w http.ResponseWriter, r *http.Request) {
	ct.mu.RLock()
	defer ct.mu.RUnlock()
	if ct.isStopped {
		writeUnavailable(w, r, "The control plane can use its database again, and is looking for a leader. Try again.")
		return
	}
	ct.api.ServeHTTP(w, r)
}

// Stop returns once the caretaker no longer uses the state.
func (ct *Caretaker) Stop() {
	ct.mu.Lock()
	ct.isStopped = true
	ct.mu.Unlock()
	if err := ct.control.Stop(context.Background()); err != nil {
		ct.control.Log.Warn("cannot cleanly end the service for gateways without the database", "error", err)
	}
}
