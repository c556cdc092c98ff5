package follow

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"andon/internal/gateway/stage"
	"andon/internal/lib/bus"
	"andon/internal/lib/guard"
	"andon/order"
)

// Agent makes one gateway follow the control plane's orders. One goroutine owns the follower
// and does everything that changes what is in force: it verifies, compiles, swaps, sweeps,
// stores and acknowledges. It never waits for the bus, and only briefly for the disk. Heartbeats and requests for states run
// in other goroutines, which send their results to it.
//
//	order ──► Offer ──► compile ──► swap ──► sweep ──► Persist ──► ack accepted, ack enforcing
//	            │ gap, mismatch, compile error
//	            └──► resync, and until then the last good order stays in force
type Agent struct {
	Clock *Clock // the time according to the control plane and this machine
	Lease Lease  // expired until the control plane has answered

	// StoresRequests is set if the last lease came from a control plane that keeps request records in ClickHouse.
	StoresRequests atomic.Bool

	Stages *stage.Set // of restorations; requests may use its counters

	outages atomic.Pointer[knownOutages] // of the last lease

	cfg      Config
	log      *slog.Logger
	guard    *guard.Guard
	gateway  Enforcer
	witness  ledgerWitness
	orders   *prometheus.CounterVec
	follower *order.Follower
	lists    *listStore
	jobs     chan func()
	leased   bool           // whether the lease was valid at the last check
	synced   bool           // a signed state was accepted, by this process or an earlier one
	trouble  string         // why the last order is not in force or not stored
	undone   bool           // a job has panicked: what is in force may be incomplete until enforce has succeeded
	cuts     map[uint64]int // for order.Beat.Cuts; replaced, never changed

	batch      batch        // the accepted orders that are not in force yet
	early      []earlyOrder // the orders that wait for the state that is being fetched
	isFetching atomic.Bool  // a full state is on its way
	fetchError string       // why the last request for it has failed; only fetch uses it

	denial atomic.Pointer[bus.Denial] // why requests have failed since the last full state arrived

	readiness      readiness
	isRevoked      atomic.Bool
	isHeard        atomic.Bool            // the last heartbeat got a valid answer
	isControlOlder atomic.Bool            // the control plane's last answer had a lower protocol
	keepsRawIDs    atomic.Bool            // from the last lease
	isWithheld     atomic.Bool            // the last lease told this new pod not to serve yet
	holdsEmergency atomic.Bool            // the gateway has an emergency order that the audit log lacks
	detour         atomic.Pointer[string] // the address of the control plane whose API supplies the policy; nil: the bus does
	checkIn        chan struct{}          // requests a check-in ahead of time

	envoyObserves peerFault
	modelMissing  peerFault
	modelLate     peerFault
	hookMissing   peerFault
	modes         modeHistory
	failedOver    atomic.Bool    // the last heartbeat has reported a failover
	unkept        map[uint64]int // by revision, the calls ended by orders in force that are not on disk yet; nil: all are on disk
	unkeptSince   time.Time      // when the latest of those orders arrived
	unkeptTook    time.Duration  // how long it took to enforce
	writing       *diskWrite     // the write that has not ended yet, or nil
	diskTrouble   string         // why the last failed write has failed
	needsWrite    bool           // something was accepted since the last write began, or that write has failed
	resync        chan struct{}  // requests the full state
	keys          chan struct{}  // requests the successors of the trusted keys
	beat          chan struct{}  // requests a heartbeat ahead of time
	handing       chan struct{}  // requests that forgotten orders are sent to the control plane
	hasFetched    atomic.Bool    // a control plane has answered this process with its full state
	ahead         bool           // the control plane does not know the revision held here, and has no later one
	wake          *time.Timer    // fires when a verdict changes without a new order
	recheckAt     int64          // when wake is due, on the monotonic clock; 0 if it has fired
	last          Ordered        // what was last put in force, with all its clauses
	restage       bool           // a stage has opened or closed since then
	stageDue      *time.Timer    // fires when a stage may have to be closed

	crashes         []time.Time // see crashesFile; unchanged after Start
	isMarkedRunning bool        // this process has written that file

	enforced []order.Position // the latest that were in force since the last full state, which may begin another history
}

// Open reads the orders that an earlier process has stored in the data folder. Damaged files
// are no error: the agent requests what is missing. Open fails only if it cannot create the
// folder.
func Open(cfg Config) (*Agent, error) {
	if cfg.Cluster == nil {
		cfg.Cluster = OpenCluster(cfg.Data, cfg.Log)
	}
	a := &Agent{cfg: cfg, log: cfg.Log, guard: cfg.Guard, gateway: cfg.Gateway, jobs: make(chan func(), 4096),
		resync: make(chan struct{}, 1), keys: make(chan struct{}, 1), beat: make(chan struct{}, 1), handing: make(chan struct{}, 1),
		checkIn: make(chan struct{}, 1),
		wake:    time.NewTimer(time.Hour), stageDue: time.NewTimer(0), Stages: stage.Open(filepath.Join(cfg.Data, stagesFile), cfg.Log), lists: newListStore(cfg.Data, cfg.Log),
		orders: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "andon_orders_total", Help: "Policy updates that the gateway has received, by result: applied, duplicate, gap (an update was missed), rollback (outdated), untrusted or refused."}, []string{"result"})}
	a.Stages.KeepCounts(filepath.Join(cfg.Data, stageCountsFile), cfg.Boot)
	a.Lease.end()
	trust := cfg.Trust
	if trust.Early == nil {
		trust.Early = a.earliest
	}
	f, err := order.OpenFollower(cfg.Data, trust)
	if err != nil {
		return nil, err
	}
	a.follower = f
	s := f.StateWithoutKeys()
	a.Clock = newClock(time.Now, s.IssuedAt)
	a.lists.open(f.InForceWithoutKeys().Lists)
	a.synced = s.Revision > 0 || !s.IssuedAt.IsZero()
	if err := f.Damage(); err != nil {
		a.log.Error("the policy stored on disk is damaged", "error", err, "revision", s.Revision, "lost", f.Lost())
		if f.Lost() {
			// A correction may be missing. The gateway serves nothing until the control plane
			// has sent the full state.
			a.synced = false
			a.trouble = "the stored policy is damaged, so the gateway is waiting for a full copy from the control plane"
		}
	}
	a.openReadiness()
	a.openRevocation()
	a.holdsEmergency.Store(len(f.Emergencies()) > 0)
	a.openWitness()
	a.restorePeerFaults()
	a.noteMode()
	return a, nil
}

// run is the agent's loop. Other goroutines send it jobs for everything that changes what is
// in force.
func (a *Agent) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			a.job(a.finishStoring)
			return
		case <-a.writing.ended():
			a.job(a.resumeStoring)
		case job := <-a.jobs:
			a.job(job)
			if a.canGrowBatch() {
				continue
			}
		case <-a.wake.C:
			a.recheckAt = 0
			a.job(a.gateway.Recheck)
		case <-a.stageDue.C:
		}
		a.job(a.enforceBatch)
		a.job(a.watchStages)
		a.job(a.updateReadiness)
		a.wake.Reset(time.Minute) // in case schedule fails
		a.job(a.schedule)
	}
}

// Do runs f on the goroutine that changes what is in force, and waits for it. It returns the
// error of ctx, or errUndone if f panicked.
func (a *Agent) Do(ctx context.Context, f func()) error {
	finished := make(chan error, 1)
	select {
	case a.jobs <- a.afterBatch(func() {
		err := errUndone
		defer func() { finished <- err }()
		f()
		err = nil
	}):
	case <-ctx.Done():
		return ctx.Err()
	}
	select {
	case err := <-finished:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// listen subscribes to orders and to successions of the control plane's signing key.
func (a *Agent) listen(b Bus) error {
	_, err := b.Subscribe(order.SubjectOrder, func(m bus.Msg) {
		received := time.Now()
		signed, checkpoint := order.CutCheckpoint(m.Data)
		select {
		case a.jobs <- func() { a.takeInTerm(signed, m.Term, received) }:
		default:
			a.ask(a.resync) // too many at once: the full state replaces them all
		}
		a.witness.passes(checkpoint)
	})
	if err != nil {
		return err
	}
	if _, err = b.Subscribe(order.SubjectSuccession, func(m bus.Msg) {
		a.hand(func() { a.followKeys(m.Data) }) // a lost one is requested when the new key signs something
	}); err != nil {
		return err
	}
	b.OnGap(func(error) { a.ask(a.resync) })
	b.OnReconnect(func() { a.ask(a.resync); a.ask(a.beat) })
	return nil
}

func (a *Agent) ask(what chan struct{}) {
	select {
	case what <- struct{}{}:
	default:
	}
}

// take accepts an order, and puts it in force unless further orders wait that can be compiled with it.
func (a *Agent) take(signed []byte, received time.Time) {
	a.acceptOrder(signed, received)
	if !a.canGrowBatch() {
		a.enforceBatch()
	}
}

// acceptOrder verifies an order, and adds it to the batch.
func (a *Agent) acceptOrder(signed []byte, received time.Time) {
	if a.isControlOlder.Load() {
		a.orders.WithLabelValues("refused").Inc()
		a.ask(a.beat) // Its answer shows whether the control plane has been upgraded since.
		return
	}
	isLost := !a.synced && a.follower.Lost() // An order does not contain what was lost before it.
	step, err := a.follower.OfferWith(signed, func(o *order.Order, head order.Hash) {
		if !a.batch.canAdd(o) {
			a.enforceBatch()
		}
		if !isLost {
			a.batch.addOrder(o, head, received)
		}
	})
	switch {
	case err == nil && step == order.Gap:
		a.orders.WithLabelValues("gap").Inc()
		a.holdEarlyOrder(signed, received)
	case errors.Is(err, order.ErrMismatch), errors.Is(err, order.ErrGap):
		a.orders.WithLabelValues("gap").Inc()
		a.ask(a.resync)
	case errors.Is(err, order.ErrRollback):
		// Either the message was replayed, or the control plane was reset.
		a.orders.WithLabelValues("rollback").Inc()
		a.log.Warn("refused an outdated policy update", "error", err)
		a.ask(a.beat)
	case errors.Is(err, order.ErrUntrusted):
		a.orders.WithLabelValues("untrusted").Inc()
		a.ask(a.keys)
	case err != nil:
		a.enforceBatch() // Its acknowledgment would otherwise clear this refusal.
		a.orders.WithLabelValues("refused").Inc()
		a.log.Error("refused a policy update; the last valid policy stays active", "error", err, "revision", a.State().Revision)
		a.refuse(err)
	default:
		a.orders.WithLabelValues(step.String()).Inc()
		if isLost {
			a.ask(a.resync)
		}
	}
}

// enforce puts the follower's state in force, stores it and acknowledges it. It returns how
// many running calls it has ended.
func (a *Agent) enforce(received time.Time) int {
	accepted := a.batch
	a.batch = batch{}
	s := a.follower.InForceWithoutKeys()
	before := a.gateway.InForce()
	o := Ordered{State: s, Keys: a.follower.KeysInForce(), Emergencies: a.follower.Emergencies(), Lists: a.lists.resolve(s.Lists, before)}
	a.holdsEmergency.Store(len(o.Emergencies) > 0)
	if len(accepted.positions) > 1 {
		o.Cuts = map[string]int{}
	}
	cut, err := a.put(o)
	if err != nil {
		a.trouble = err.Error()
		a.log.Error("cannot apply a policy update; the last valid policy stays active", "error", err)
		a.refuse(err)
		return 0
	}
	now := a.gateway.InForce()
	a.lists.wanted(s.Lists, now.Lists)
	took := time.Since(received)
	a.log.Info("policy applied", "revision", s.Revision, "corrections", now.Corrections, "cut", cut, "took", took)
	a.undone = false
	a.enforced = append(a.enforced, accepted.positions...)
	if accepted.isEmpty() {
		a.enforced = append(a.enforced, order.Position{Revision: now.Revision, Head: now.Head})
	}
	a.enforced = a.enforced[max(0, len(a.enforced)-keptPositions):]
	a.unkept = accepted.splitCuts(cut, o.Cuts, s.Revision)
	for _, revision := range slices.Sorted(maps.Keys(a.unkept)) {
		a.noteCut(revision, a.unkept[revision])
	}
	a.unkeptSince, a.unkeptTook = received, took
	a.store()
	isUnstored := a.needsWrite || a.writing != nil
	if before == nil || !sameLists(before.Lists, now.Lists) || len(a.lists.missing()) > 0 || a.Stages.Any() || isUnstored {
		a.ask(a.beat) // reports which lists are held, the stages, and an order that no acknowledgment has reported
	}
	if a.follower.NeedsState() {
		a.requestState()
	}
	return cut
}

// reportedCuts is for how many revisions heartbeats report the calls that they ended.
const reportedCuts = 16

func (a *Agent) noteCut(revision uint64, cut int) {
	cuts := map[uint64]int{}
	for r, n := range a.cuts {
		if r <= revision && revision-r < reportedCuts { // later ones are of a history that was lost
			cuts[r] = n
		}
	}
	if cut > 0 {
		cuts[revision] += cut
	}
	a.cuts = cuts
}

func (a *Agent) refuse(err error) {
	a.acknowledge(order.Ack{Revision: a.State().Revision, Phase: order.PhaseRefused, Error: err.Error()})
}

func (a *Agent) acknowledge(ack order.Ack) {
	if a.cfg.Bus == nil {
		return
	}
	ack.Gateway, ack.Boot = a.cfg.Name, a.cfg.Boot
	if data, err := Encode(ack); err == nil {
		a.cfg.Bus.Publish(order.SubjectAck, data) // if it is lost, the next heartbeat makes up for it
	}
}

// takeState accepts a full state. descent is the control plane's signed statement whether the
// state continues the one held here.
func (a *Agent) takeState(download *order.Download, descent []byte, received time.Time) error {
	if descent == nil {
		return a.noteProtocol(0)
	}
	d, err := order.OpenDescent(descent, a.follower.Trust())
	if err == nil {
		if d.Term < a.cfg.Cluster.term() && !a.undone { // while undone, no heartbeat could end a probation
			return errDeposed
		}
		if err := a.noteProtocol(d.Protocol); err != nil {
			return err
		}
		a.hasFetched.Store(true)
		a.ask(a.handing)
		err = a.follower.FinishDownload(download, &d)
		a.ahead = err != nil && !d.Descends && !errors.Is(err, order.ErrMismatch)
	}
	if errors.Is(err, order.ErrMismatch) {
		return err // an order arrived meanwhile: the state is requested again
	}
	if kept := a.follower.Kept(); a.ahead || len(kept) > 0 {
		a.log.Error("ALARM: the control plane was restored from a backup and lacks policy updates that this gateway has; the gateway keeps enforcing them and sends them back", "revision", a.State().Revision)
		a.ask(a.handing)
	}
	if errors.Is(err, order.ErrUntrusted) {
		a.log.Warn("the policy is signed by an unknown key; asking the control plane for proof of a key rotation", "error", err)
		a.ask(a.keys)
		return err
	}
	if err != nil {
		a.trouble = err.Error()
		a.log.Error("refused a full copy of the policy; the last valid policy stays active", "error", err)
		a.refuse(err)
		return err
	}
	a.synced, a.enforced = true, nil
	a.enforce(received)
	if a.detour.Load() != nil {
		a.ask(a.checkIn) // Its answer confirms the policy.
	}
	if now := a.gateway.InForce(); now == nil || now.Revision != a.State().Revision {
		return errNotInForce // enforce has logged why
	}
	return nil
}

// errNotInForce reports that an accepted state could not be put in force.
var errNotInForce = errors.New("the gateway cannot apply the policy")

// Emergency puts a signed emergency order in force on this gateway. It does not need the
// control plane. It returns the order and how many running calls it has ended.
//
// With order.ErrNotKept the order is in force but not on disk, and would be lost at a restart.
// The other errors are those of order.Follower.OfferEmergency and of ctx.
func (a *Agent) Emergency(ctx context.Context, signed []byte, received time.Time) (order.Emergency, int, error) {
	var e order.Emergency
	var cut int
	var err error
	if ended := a.Do(ctx, func() { e, cut, err = a.emergency(signed, received) }); ended != nil {
		return order.Emergency{}, 0, ended // the job may still run, and write to these variables
	}
	if errors.Is(err, order.ErrNotKept) && a.awaitStored(ctx, e.ID) {
		err = nil
	}
	return e, cut, err
}

func (a *Agent) emergency(signed []byte, received time.Time) (e order.Emergency, cut int, err error) {
	now, _ := a.Clock.Span()
	return a.acceptEmergency(signed, time.Unix(0, now.Early), received)
}

// acceptEmergency enforces an emergency order, unless its deadline is before the time at.
func (a *Agent) acceptEmergency(signed []byte, at, received time.Time) (e order.Emergency, cut int, err error) {
	e, err = a.follower.AcceptEmergency(signed, at)
	if errors.Is(err, order.ErrDuplicate) {
		a.retryStoring() // It may be in force without being on disk.
		return e, 0, a.checkStored(e.ID)
	}
	if err != nil {
		return e, 0, err
	}
	if a.synced {
		cut = a.enforce(received)
	}
	if !a.follower.HasStored(e.ID) {
		a.store()
	}
	err = a.checkStored(e.ID)
	a.log.Warn("emergency order received", "id", e.ID, "by", e.By, "corrections", len(e.Corrections), "kept", err == nil)
	a.holdsEmergency.Store(true)
	a.ask(a.beat)
	a.ask(a.checkIn)
	return e, cut, err
}

// errUndone reports that a job of the agent has panicked.
var errUndone = errors.New("an internal error occurred while the gateway applied a policy update; see the gateway's log for the cause")

// job runs one job of the agent. If it panics, an order may be only partly in force: then the
// agent reports it as refused, renews no lease, and requests the full state to put it in force
// again.
func (a *Agent) job(f func()) {
	if err := a.guard.Do("order", f); err != nil {
		a.undone = true
		a.trouble = err.Error()
		a.guard.Do("report of a failure", func() { a.refuse(err) })
	}
}
