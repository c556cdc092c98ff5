package app

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gofrs/flock"

	"andon/internal/app/config"
	"andon/internal/app/peer"
	"andon/internal/control"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/lib/postgres"
	"andon/internal/lib/store"
	"andon/internal/lib/timex"
	"andon/ledger"
	"andon/order"
)

// node is a control plane on PostgreSQL. It owns the listeners, follows the ledger as a standby, and runs one
// control.Control for each term that it wins.
type node struct {
	app      *App
	self     postgres.Node
	router   *peer.Router
	memory   *nodeMemory
	base     core.Config                   // what all terms have in common
	cfg      atomic.Pointer[config.Config] // a copy, which each reload replaces
	anchor   order.PublicKey               // for the gateway in this process
	orderKey order.PublicKey               // as it was at the start

	leading  atomic.Pointer[leadership] // nil on a standby
	interim  atomic.Pointer[leadership] // a term that takes only stops, while the state is being rebuilt
	peers    atomic.Pointer[[]core.Node]
	trouble  atomic.Pointer[string] // why this node cannot take over; nil: it can
	revision atomic.Uint64
	followed chan struct{} // signals that a standby has read the database

	backlog *core.Backlog // for all terms and caretakers
	saved   *savedFiles

	rebuilding atomic.Bool // the state is being rebuilt, and that takes long

	candidacy context.Context // ends when the node must no longer lead
	retire    context.CancelFunc

	// Only the goroutine that starts the node, and then runs it, uses these.
	listener   net.Listener // of the API, until openListeners has taken it
	unopened   error        // why openListeners has failed
	db         *postgres.DB
	changes    <-chan struct{}
	reader     *ledger.Reader // nil: the ledger must be compared with the remembered checkpoint
	state      *state.State
	former     lastState
	caretaker  *control.Caretaker // nil unless it uses state or former
	sawLeader  bool               // This node has followed a leader, and has had its database since.
	seenTerm   uint64             // the last term that this process has seen running
	guesses    int
	registered time.Time     // zero: this node does not own its name
	listed     postgres.Node // self, as it was last registered
}

// refusal is an error about a database that does not fit this node. Waiting does not help.
type refusal struct{ error }

func isRefusal(err error) bool {
	return errors.As(err, &refusal{}) || errors.Is(err, postgres.ErrWrongKey) || errors.Is(err, postgres.ErrOtherInstallation) || errors.Is(err, ledger.ErrNewerFormat)
}

// deriveKey returns a secret that all nodes share.
func deriveKey(c *config.Config, purpose string) []byte {
	mac := hmac.New(sha256.New, []byte(c.Control.StoreKey))
	mac.Write([]byte("andon node: " + purpose))
	return mac.Sum(nil)
}

// startNode starts the control plane as the leader or as a standby. If the database is unavailable, it starts only
// for the sake of a gateway in this process that has a policy to enforce.
func (a *App) startNode(ctx context.Context) error {
	n, err := a.openNode(ctx)
	if err != nil {
		return err
	}
	canWait := func(err error) bool {
		return !isRefusal(err) && a.parts&Gateway != 0 && a.beforeGateway == nil && ctx.Err() == nil && a.hasOrder()
	}
	term, trouble := n.awaitInstallation(ctx)
	switch {
	case term != nil:
		a.store = term.Files()
		a.onStop("leader's lease", func(context.Context) error { term.Release(); return nil })
	case trouble == nil:
		a.store = n.db.Files()
	case !canWait(trouble):
		return trouble
	default:
		if a.store, err = n.memory.recallAuthority(); err != nil {
			return errors.Join(trouble, err)
		}
	}
	if err := n.openListeners(ctx); err != nil {
		return err
	}
	if err := n.readTrust(term != nil); err != nil {
		return err
	}
	if term != nil {
		if trouble = n.beginTerm(ctx, term); trouble != nil && !canWait(trouble) {
			return trouble
		}
	} else if trouble == nil {
		if _, _, _, err := a.openLedgerKeys(a.cfg.Layout()); err != nil && !errors.Is(err, store.ErrReadOnly) && !canWait(err) {
			return err // Otherwise, only a failover would reveal it.
		}
		trouble = n.copyFiles(a.store)
		n.register(ctx)
	}
	n.noteTrouble(trouble)
	a.OperatorToken, _ = a.readOperatorToken()
	if a.beforeGateway != nil { // andon dev creates its API key in this process
		a.control = a.admits.Load()
	}
	running, cancel := context.WithCancel(context.WithoutCancel(ctx))
	var jobs sync.WaitGroup
	jobs.Go(func() { n.run(running) })
	jobs.Go(func() { n.mirrorLeader(running) })
	jobs.Go(func() { n.saved.keepSaving(running) })
	a.onStop("control plane", func(context.Context) error { n.retire(); cancel(); jobs.Wait(); return nil })
	return nil
}

// openNode checks the data folder, and takes the API's port, which may be part of the node's name.
func (a *App) openNode(ctx context.Context) (*node, error) {
	if a.cfg.Layout().HasLedger() {
		return nil, fmt.Errorf("control.store names a PostgreSQL database, but %s contains a SQLite installation, whose corrections would be lost. If this is a standby, move the folder away and start with an empty one. If it is your first control plane, move its installation into the database: andon ledger migrate", a.cfg.Data)
	}
	lock := flock.New(a.cfg.Data, flock.SetFlag(os.O_RDONLY))
	isLocked, err := lock.TryLock() // Some file systems cannot lock a folder, and the database still elects one leader.
	a.onStop("lock on the data folder", func(context.Context) error { return lock.Unlock() })
	if err == nil && !isLocked {
		return nil, fmt.Errorf("another control plane is using %s. Each one needs its own data folder, so set ANDON_DATA to another", a.cfg.Data)
	}
	memory, err := openNodeMemory(a.cfg, a.log)
	if err != nil {
		return nil, err
	}
	listener, err := a.Network.Listen(ctx, a.cfg.Control.Listen)
	if err != nil {
		return nil, fmt.Errorf("cannot start the control plane: %w", err)
	}
	n := &node{app: a, memory: memory, listener: listener, self: describeNode(&a.cfg.Control, listener.Addr().String()), followed: make(chan struct{}, 1)}
	n.self.Owner = cmp.Or(identifyLock(a.cfg.Data), rand.Text()) // After a crash, the same folder gets its name back at once.
	n.router = peer.NewRouter(deriveKey(a.cfg, "forwarding"), n.configurePeerTLS)
	n.candidacy, n.retire = context.WithCancel(context.WithoutCancel(ctx))
	n.peers.Store(new([]core.Node))
	n.backlog = core.NewBacklog()
	n.saved = newSavedFiles(n, a.cfg.Layout().ListCopies())
	n.reconfigure()
	a.node = n
	a.onStop("database", func(ctx context.Context) error {
		listener.Close()
		n.retire()
		n.discardState()
		if n.db != nil {
			n.register(ctx)
			n.db.Close()
		}
		return nil
	})
	return n, nil
}

// awaitInstallation returns once this node has won a term, or another one has set the installation up.
func (n *node) awaitInstallation(ctx context.Context) (*postgres.Term, error) {
	for range startBound / electionPoll {
		term, err := n.campaignAtStart(ctx)
		if term != nil || err != nil {
			return term, err
		}
		if n.state != nil && len(n.state.Operators) > 0 && n.app.beforeGateway == nil {
			if token, err := n.db.Files().Read(operatorTokenFile); err != nil || len(token) > 0 {
				return nil, nil
			}
		}
		if err := timex.Sleep(ctx, electionPoll); err != nil {
			return nil, err
		}
	}
	if n.app.beforeGateway != nil {
		return nil, errors.New("another control plane is the leader of this database, and a development server cannot be a standby. To start one, run: andon serve")
	}
	return nil, errors.New("another control plane has begun to set up this database, but has not finished. Check its log, and try again")
}

// campaignAtStart is campaign, but waits for the name of a crashed process to expire. If the name stays taken, its
// owner is alive.
func (n *node) campaignAtStart(ctx context.Context) (*postgres.Term, error) {
	const pause = 250 * time.Millisecond
	for waited := time.Duration(0); ; waited += pause {
		term, err := n.campaign(ctx)
		if !errors.Is(err, postgres.ErrNameTaken) {
			return term, err
		}
		if waited == 0 {
			n.app.log.Info("another process has just used this control plane's address; waiting to see whether it still runs", "address", n.self.Address)
		}
		if waited > postgres.NodeLifetime || timex.Sleep(ctx, pause) != nil {
			return nil, refusal{err}
		}
	}
}

// run alternates between leading and following until ctx ends.
func (n *node) run(ctx context.Context) {
	for {
		if l := n.leading.Load(); l != nil {
			n.lead(ctx, l)
		}
		if ctx.Err() != nil {
			return
		}
		term, err := n.campaign(ctx)
		if term != nil {
			if err = n.beginTerm(ctx, term); err == nil {
				n.noteTrouble(nil)
				continue
			}
		} else if err == nil {
			err = n.copyFiles(n.db.Files())
		}
		if ctx.Err() != nil {
			return
		}
		n.noteTrouble(err)
		n.decideOnCaretaker(ctx, err)
		if term != nil {
			timex.Sleep(ctx, time.Second) // lets another node win
		}
		select {
		case n.followed <- struct{}{}:
		default:
		}
		select {
		case <-ctx.Done():
		case <-n.changes:
		case <-time.After(time.Second):
		}
	}
}

// noteTrouble records why this node cannot take over, and logs each change.
func (n *node) noteTrouble(err error) {
	n.router.SetDatabaseDown(errors.Is(err, postgres.ErrUnavailable))
	if err == nil {
		if n.trouble.Swap(nil) != nil {
			n.app.log.Info("this control plane can use its database again")
		}
		return
	}
	why := err.Error()
	if was := n.trouble.Swap(&why); was == nil || *was != why {
		n.app.log.Error("ALARM: this control plane cannot become the leader; gateways keep their last policy while Andon retries", "error", err)
	}
}

// handOver begins a shutdown. If there is a standby, it takes over now. Otherwise this node stays available for
// commands while its gateway drains.
func (n *node) handOver(ctx context.Context) {
	if n == nil || n.candidacy.Err() != nil || len(*n.peers.Load()) == 0 {
		return
	}
	l := n.leading.Load()
	if n.retire(); l == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	// Requests that wait here, and the last counts of the gateway, need the new leader.
	for len(*n.peers.Load()) > 0 && n.router.Call(ctx, pingPath, nil, new(any)) != nil && timex.Sleep(ctx, electionPoll) == nil {
	}
}

func (n *node) describeRole() string {
	if why := n.trouble.Load(); why != nil {
		return "standby that cannot take over yet: " + *why
	}
	if n.leading.Load() != nil {
		return "leader"
	}
	return "standby"
}

// reconfigure makes the App's current settings those of later terms.
func (n *node) reconfigure() {
	copied := *n.app.cfg
	n.cfg.Store(&copied)
}
