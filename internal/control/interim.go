package control

import (
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/platform/operators"
	"andon/internal/control/state"
	"andon/internal/lib/bus"
	"andon/internal/ops"
	"andon/ledger"
	"andon/order"
)

// Interim is a control plane that takes only stops, while the state is being rebuilt from a long ledger.
//
// It runs the usual code for authentication, authority rules and new corrections on a state.Skim, and writes a stop to
// the ledger before it sends it, where the rebuild finds it. A Skim lacks the hash of the last order, so a gateway
// supplies that. Interim issues no lease and no state, and runs no background job.
type Interim struct {
	*Control
	skim *state.Skim
	api  http.Handler

	chained chan struct{} // closed once it is known which order the next one follows

	mu       sync.Mutex
	lost     bool              // a gateway has an order that the ledger lacks
	unsent   bool              // a stop was recorded before chained was closed, so no order can be sent
	highest  uint64            // of the revisions that gateways have reported
	orders   map[uint64][]byte // those that were sent, by revision
	lastSent time.Time         // of a request for reports, or a repeated order
}

const (
	gatewayWait = 3 * time.Second        // how long a stop waits for a gateway that has the last order
	settleWait  = 2 * time.Second        // how long its response waits for gateways to confirm it
	repeatPause = 200 * time.Millisecond // between two messages that heartbeats cause
)

// StartInterim skims the ledger, and returns once stops can be taken. cfg.State is ignored. Call Stop before another
// control plane uses the ledger.
func StartInterim(ctx context.Context, cfg core.Config) (*Interim, error) {
	if cfg.Restored != "" {
		return nil, errors.New("a backup was restored, so operators whose access has ended since might be accepted")
	}
	skim, err := state.SkimLedger(ctx, cfg.Log)
	if err != nil {
		return nil, err
	}
	files := cfg.Store
	cfg.State, cfg.Store, cfg.Registerer = skim.State, nil, nil // Services must not judge stored files by a partial state.
	c, err := assemble(cfg)
	if err != nil {
		return nil, err
	}
	c.Cfg.Store = files
	in := &Interim{Control: c, skim: skim, chained: make(chan struct{}), orders: map[uint64][]byte{}}
	if err := in.open(); err != nil {
		return nil, err
	}
	for subject, handle := range map[string]func(bus.Msg){order.SubjectBeat: in.onHeartbeat, order.SubjectSync: in.onSync, order.SubjectAck: c.fleet.Module().Bus[order.SubjectAck]} {
		if err := c.listen(subject, handle); err != nil {
			c.leave()
			return nil, err
		}
	}
	return in, nil
}

// open prepares the services that a stop needs.
func (in *Interim) open() (err error) {
	c := in.Control
	c.connect()
	c.Hooks.CanSign = in.checkEntries
	c.Hooks.Issue = in.issue
	c.Hooks.Settle = in.settle
	// These hooks belong to services that need the whole state.
	c.Hooks.Heard = func([]core.Draft) bool { return true }
	c.Hooks.Evidence = func(_ context.Context, _ *state.State, drafts []core.Draft) []core.Draft { return drafts }
	c.Hooks.Follow = func(*state.State, ledger.Entry) {}
	c.Hooks.Written = func(*state.State, []ledger.Entry) func() { return nil }
	if c.Metrics, err = core.NewMetrics(nil, c.Guard); err != nil {
		return err
	}
	if err := c.trust.OpenSigner(); err != nil {
		return err
	}
	c.Update(func(s *state.State) {
		c.trust.TrustCAs(s)
		c.recall(s)
	})
	if err := c.trust.RecordRekeying(); err != nil { // It fails if there is something to record.
		return fmt.Errorf("the key of the audit log has changed: %w", err)
	}
	if err := c.operators.OpenLogins(operators.KnownActions(core.Table(c.modules))); err != nil {
		return err
	}
	in.api = c.routes()
	return nil
}

// Stop ends the interim, after the running command.
func (in *Interim) Stop() {
	in.EndLifetime()
	in.leave()
	in.Running.Wait()
	in.BetweenCommands(func(*state.State) { in.closeLogins() })
}

// checkEntries lets only new stops into the ledger, whose fold needs nothing that a Skim lacks. Any other entry might
// contradict the whole state, and the ledger could then never be read again.
func (in *Interim) checkEntries(s *state.State, entries []ledger.Entry) error {
	for _, e := range entries {
		b, err := api.Read[entry.CreatedBody](e.Body)
		if e.Type != entry.TypeCreated || err != nil || b.Correction.Kind != correction.Stop || len(b.Replaces) > 0 {
			return api.NewProblem("unavailable", onlyPlainStops)
		}
	}
	if err := in.trust.CanSign(s, entries); err != nil {
		return err
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.lost {
		return api.NewProblem("unavailable", noStops)
	}
	in.unsent = in.unsent || !in.isChained()
	return nil
}

func (in *Interim) isChained() bool {
	select {
	case <-in.chained:
		return true
	default:
		return false
	}
}

// issue sends an order, unless it is unknown which one it follows.
func (in *Interim) issue(s *state.State, o *order.Order, durable time.Time) {
	in.fleet.TrackOrder(s, o, durable)
	if !in.isChained() {
		in.Log.Warn("a stop was recorded, but no gateway with the latest policy is connected; gateways get it when the control plane has started")
		return
	}
	in.fleet.Publish(s, o)
	in.mu.Lock()
	defer in.mu.Unlock()
	in.orders[o.Revision] = in.Last
}

// settle holds the response to a stop until gateways have confirmed it. The CLI would wait for that itself, but the
// skim may have used up its time.
func (in *Interim) settle(ctx context.Context, before uint64) {
	if _, asked := ctx.Value(core.WaitKey{}).(time.Time); !asked && in.isChained() {
		ctx = context.WithValue(ctx, core.WaitKey{}, time.Now().Add(settleWait))
	}
	in.fleet.Settle(ctx, before)
}

// onSync learns the last order from a gateway's request for the state.
func (in *Interim) onSync(m bus.Msg) {
	defer m.Decline()
	var q order.SyncRequest
	if json.Unmarshal(m.Data, &q) != nil {
		return
	}
	in.BetweenCommands(func(*state.State) {
		in.Update(func(*state.State) { in.continueFrom(q) })
	})
}

// continueFrom chains the next order to the one that a gateway has, if that is the last one. It changes the state, so
// the caller must exclude both commands and readers.
func (in *Interim) continueFrom(q order.SyncRequest) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.unsent || len(in.orders) > 0 {
		return
	}
	switch in.skim.Compare(q.IssuedAt) {
	case state.Unlisted:
		in.lost = true
	case state.Current:
		if !in.isChained() {
			in.skim.Continue(q.Holds, q.IssuedAt)
			close(in.chained)
		}
	}
}

// onHeartbeat notes what a gateway enforces, and sends it what it has missed.
func (in *Interim) onHeartbeat(m bus.Msg) {
	defer m.Decline()
	b, ok := in.registry.ReadHeartbeat(m)
	if !ok {
		return
	}
	in.mu.Lock()
	in.highest = max(in.highest, b.Revision)
	highest, missed, asks := in.highest, in.orders[b.Revision+1], !in.isChained() && !in.unsent
	due := (asks || missed != nil) && time.Since(in.lastSent) >= repeatPause
	if due {
		in.lastSent = time.Now()
	}
	in.mu.Unlock()
	if in.isChained() {
		in.fleet.Heartbeat(b)
	}
	switch {
	case due && asks:
		in.fleet.RequestReports(highest)
	case due:
		in.fleet.Send(missed)
	}
}

// awaitGateway gives gateways time to reconnect before the first stop.
func (in *Interim) awaitGateway(ctx context.Context) {
	ctx, cancel := context.WithDeadline(ctx, in.Started.Add(gatewayWait))
	defer cancel()
	select {
	case <-in.chained:
	case <-ctx.Done():
	}
}

// Handler returns the few routes of the API that andon stop uses.
func (in *Interim) Handler() http.Handler {
	mux := http.NewServeMux()
	mux.Handle(ops.ListPoints.Spec.Pattern(), in.api)
	mux.Handle(ops.ListModels.Spec.Pattern(), in.api)
	mux.HandleFunc(ops.CreateCorrection.Spec.Pattern(), in.serveStop)
	mux.HandleFunc(ops.GetCorrection.Spec.Pattern(), in.serveCorrection)
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) { RefuseWhileStarting(w, r, true) })
	return mux
}

// serveCorrection shows a correction that the Skim has. The API would claim that the others do not exist.
func (in *Interim) serveCorrection(w http.ResponseWriter, r *http.Request) {
	isKnown := core.Read(in.Core, func(s *state.State) bool { return s.Correction(r.PathValue("id")) != nil })
	if !isKnown {
		RefuseWhileStarting(w, r, true)
		return
	}
	in.api.ServeHTTP(w, r)
}
