package app

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"andon/internal/app/peer"
	"andon/internal/control"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/lib/postgres"
	"andon/internal/lib/store"
	"andon/internal/lib/timex"
	"andon/ledger"
)

// Names in the store.
const (
	operatorTokenFile = "operator.token" // empty while the first operator is being created
	restoredFile      = "restored"       // why the ledger may lack entries, until a leader has acted on that
	handoverFile      = "handover"       // the last checkpoint of a leader that shut down cleanly
)

// leaderPoll is how often a leader looks for other nodes, and saves the checkpoint on its own disk.
const leaderPoll = 250 * time.Millisecond

// handoverGrace is how long the end of a term waits for running requests, and then for jobs to save their progress.
const handoverGrace = 250 * time.Millisecond

// leadership is one term of a node.
type leadership struct {
	*App   // a view of the process with the store, the bus connection and the control plane of this term
	term   *postgres.Term
	record ledger.Log
	ctx    context.Context // ends when the term should end
	resign context.CancelFunc
	beside sync.Map // the names of the gateways in the standbys' processes

	actuators sync.Map // by the name of a standby: the digests of its actuators
}

func (n *node) newLeadership(term *postgres.Term) *leadership {
	a := n.app
	l := &leadership{term: term, App: &App{cfg: n.cfg.Load(), log: a.log, dev: a.dev, reports: a.reports, server: a.server, store: term.Files()}}
	l.ctx, l.resign = context.WithCancel(term.Context())
	return l
}

// close releases the lease, and what configureTerm has opened.
func (l *leadership) close() {
	l.resign()
	l.term.Release()
	if l.bus != nil {
		l.bus.Close()
	}
	if l.record != nil {
		l.record.Close()
	}
}

// beginTerm starts a control plane and sends it all requests. After an error, the lease is free again.
func (n *node) beginTerm(ctx context.Context, term *postgres.Term) (err error) {
	a := n.app
	l := n.newLeadership(term)
	defer func() {
		if err != nil {
			n.endTerm(ctx, l)
		}
	}()
	n.register(ctx)
	cc, err := n.configureTerm(ctx, l, false)
	if err != nil {
		return err
	}
	n.readCluster(ctx) // drops a leader that has died
	if l.control, err = control.New(cc); err != nil {
		return err
	}
	if lost := n.memory.read().Lost; lost.Detail != "" {
		l.control.Alarm(lossAlarm, "detail", lost.Detail)
	}
	if err := errors.Join(l.store.Remove(restoredFile), l.store.Remove(handoverFile), l.shareFirstOperator()); err != nil {
		return err
	}
	n.memory.update(func(m *remembered) { m.Lost = loss{} })
	l.publishLedgerKey(cc.LedgerKey)
	l.configureStatusPage()
	l.readmit()
	form, err := l.newReportForm()
	if err := errors.Join(err, n.copyFiles(l.store), n.rememberTerm(ctx, l)); err != nil {
		return err
	}
	if err := inTime(ctx, l.control.Start); err != nil {
		return err
	}
	a.admits.Store(l.control)
	if latest := (&App{cfg: n.cfg.Load(), log: a.log, dev: a.dev}); latest.cfg != l.cfg { // a reload came in between
		latest.reconfigureControl(l.control)
	}
	if a.server != nil {
		a.server.SetStandby(false)
	}
	n.leading.Store(l)
	n.router.Lead(map[peer.Site]http.Handler{peer.API: l.control.Handler(), peer.Reports: form, peer.Internal: l.routeInternal()}, term.Valid)
	a.log.Info("this control plane is now the leader", "node", n.self.Name, "term", term.Number)
	return nil
}

// configureTerm opens the ledger and the bus for a term. An interim term has no state.
func (n *node) configureTerm(ctx context.Context, l *leadership, interim bool) (cc core.Config, err error) {
	cc = n.base
	if err := n.app.ca.Reload(l.store); err != nil {
		return cc, err
	}
	signers, vkey, rekeyed, err := l.openLedgerKeys(l.cfg.Layout())
	if err != nil {
		return cc, err
	}
	record, err := ledger.OpenStore(l.term.Ledger(), signers[0], signers[1:]...)
	if err != nil {
		return cc, err
	}
	l.record = record
	if n.state == nil && !interim {
		if n.state, err = l.openState(ctx, record); err != nil {
			return cc, err
		}
	}
	if l.bus, err = l.startBus(); err != nil {
		return cc, err
	}
	cc.Log, cc.LedgerKey, cc.Rekeyed, cc.State = record, vkey, rekeyed, n.state
	if err := n.app.storePseudonyms(l.store); err != nil {
		return cc, err
	}
	cc.Bus, cc.Store, cc.OpenSigner, cc.Pseudonyms = l.bus, l.store, l.openSigner, n.app.pseudonyms
	cc.Models, cc.UpstreamNames = l.models(), l.upstreamNames()
	cc.Alerts = l.cfg.Control.Endpoints()
	cc.LocalStore = store.Dir(l.cfg.Data)
	if !l.usesSimMail() {
		cc.Notices.Mail = l.cfg.Notices().Mail
	}
	cc.Term, cc.Leading, cc.Nodes = l.term.Number, l.term.Valid, func() []core.Node { return l.addActuators(n.listNodes()) }
	cc.WaitReplicated, cc.VerifyLedger = l.term.WaitReplicated, n.db.VerifyLedger
	cc.Usage = l.term.Usage()
	cc.Backlog = n.backlog
	cc.FollowsLeader = n.sawLeader
	cc.Beside = func(gateway string) bool { _, ok := l.beside.Load(gateway); return ok }
	if cc.BuiltIn, err = n.db.ListGateways(ctx); err != nil {
		return cc, err
	}

	marks, err := l.store.ReadMany([]string{restoredFile, handoverFile})
	seen := n.memory.read()
	if why, marked := marks[restoredFile]; marked {
		cc.Restored = cmp.Or(strings.TrimSpace(string(why)), "a backup was restored")
	} else if interim || seen.Lost.needsRestore(n.state) {
		cc.Restored = seen.Lost.Detail
	} else if string(marks[handoverFile]) == seen.Checkpoint && n.seenTerm > 0 && n.seenTerm+1 == cc.Term {
		cc.Hearing = time.Nanosecond // No entry can be missing, so commands need not wait for the gateways' reports.
	}
	return cc, err
}

// listNodes returns all nodes, with this one as the leader.
func (n *node) listNodes() []core.Node {
	all := append([]core.Node{{Name: n.self.Name, Leader: true, Address: n.self.Address, Bus: n.self.Bus, Version: n.self.Version}}, *n.peers.Load()...)
	slices.SortFunc(all, func(a, b core.Node) int { return strings.Compare(a.Name, b.Name) })
	return all
}

// addActuators adds to each standby the actuators that it has reported in this term.
func (l *leadership) addActuators(nodes []core.Node) []core.Node {
	for i := range nodes {
		if digests, ok := l.actuators.Load(nodes[i].Name); ok {
			nodes[i].Actuators = digests.(map[string]string)
		}
	}
	return nodes
}

// lead returns when the term has ended.
func (n *node) lead(ctx context.Context, l *leadership) {
	defer context.AfterFunc(n.candidacy, l.resign)()
	for copied := n.app.ca.Pool(); l.ctx.Err() == nil; { // Errors are left to the lease, which ends the term if they last.
		n.rememberTerm(l.ctx, l)
		n.register(l.ctx)
		n.readCluster(l.ctx)
		l.control.AnnounceNodes(l.ctx)
		l.control.View(func(s *state.State) { n.saved.request(s, n.db.Files()) })
		if trusted := n.app.ca.Pool(); trusted != copied && n.copyFiles(l.store) == nil {
			copied = trusted
		}
		timex.Sleep(l.ctx, leaderPoll)
	}
	if cause := context.Cause(l.term.Context()); cause != nil {
		l.log.Warn("this control plane is no longer the leader", "term", l.term.Number, "error", cause)
	} else {
		l.log.Info("this control plane is handing over its leadership", "term", l.term.Number)
		n.announceSuccessors(l)
	}
	n.endTerm(ctx, l)
}

// announceSuccessors tells the gateways of standbys that have only just appeared, before the leader goes away.
func (n *node) announceSuccessors(l *leadership) {
	ctx, cancel := context.WithTimeout(l.term.Context(), time.Second)
	defer cancel()
	n.readCluster(ctx)
	l.control.AnnounceNodes(ctx)
}

func (n *node) rememberTerm(ctx context.Context, l *leadership) error {
	last := core.Read(l.control.Core, func(s *state.State) time.Time {
		return s.Last
	})
	return n.memory.rememberHead(ctx, l.record, last)
}

// endTerm releases the lease as soon as no command runs, and then cleans up.
func (n *node) endTerm(ctx context.Context, l *leadership) {
	ctx = context.WithoutCancel(ctx)
	waitBriefly(n.router.Resign())
	began := n.leading.Swap(nil) != nil
	hasFailed := !began || !l.term.Valid()
	l.resign()
	if l.server != nil {
		l.server.SetStandby(true)
	}
	n.app.admits.Store(nil)
	if c := l.control; c != nil {
		c.EndLifetime()
		stopped := waitBriefly(func() {
			if err := c.Stop(ctx); err != nil && l.term.Valid() {
				l.log.Warn("cannot stop the control plane cleanly", "error", err)
			}
		})
		c.BetweenCommands(func(*state.State) {
			if head, err := l.record.Checkpoint(ctx); err == nil && began && n.candidacy.Err() != nil && l.term.Valid() {
				l.store.Write(handoverFile, head) // only saves the next leader some time
			}
			l.term.Release()
		})
		n.rememberTerm(ctx, l)
		<-stopped
	}
	l.term.Release()
	if hasFailed && n.state != nil && (l.control == nil || l.control.Broken == nil) {
		n.setStateAside(l.record)
	} else {
		n.discardState()
	}
	n.sawLeader = false
	l.close()
}

// waitBriefly starts f, and returns when it has finished or handoverGrace is over.
func waitBriefly(f func()) (finished <-chan struct{}) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		f()
	}()
	select {
	case <-done:
	case <-time.After(handoverGrace):
	}
	return done
}

// shareFirstOperator creates the first operator of a new installation, and stores the token for all nodes. Unlike a
// start on SQLite, it never replaces a token that someone may have.
func (l *leadership) shareFirstOperator() error {
	if l.cfg.Control.InitialToken != "" && !l.dev {
		return l.operator()
	}
	stored, err := l.store.Read(operatorTokenFile)
	if store.IsUnavailable(err) {
		return err
	}
	interrupted := err == nil && len(stored) == 0
	hasOperators := core.Read(l.control.Core, func(s *state.State) bool { return len(s.Operators) > 0 })
	if hasOperators && !interrupted {
		if l.control.TokenValid(strings.TrimSpace(string(stored))) {
			return nil
		}
		if token, _ := l.readOperatorToken(); l.control.TokenValid(token) { // from before a migration
			return l.store.Write(operatorTokenFile, []byte(token+"\n"))
		}
		return l.store.Remove(operatorTokenFile)
	}
	if err := l.store.Write(operatorTokenFile, []byte{}); err != nil {
		return err
	}
	token, created, err := l.control.EnsureOperator(firstOperator)
	if err == nil && !created {
		token, err = l.control.ReplaceToken(firstOperator)
	}
	if err != nil {
		return err
	}
	return l.store.Write(operatorTokenFile, []byte(token+"\n"))
}
