package follow

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"andon/correction"
	"andon/internal/lib/durable"
	"andon/order"
)

const clusterFile = "cluster.json"

// probation is how long a control plane must keep issuing leases with an earlier term before the
// gateway follows it. That is longer than a leader's own lease, which a deposed leader cannot renew.
// So whoever lasts is the leader of a database whose term went back, for example in a restore.
const probation = 6 * time.Second

// A control plane that leases no longer name may be restarting, and may lead before the next lease names
// it again. Only a few are remembered, because each dead address slows the search for the leader.
const (
	maxFormerNodes = 2
	keepFormerNode = 24 * time.Hour
)

// errDeposed reports a message from a control plane with an earlier term than the gateway has seen.
var errDeposed = errors.New("the reply comes from a control plane that is no longer the leader")

// Cluster is what signed leases have told a gateway about its control planes: the leader's term and
// everyone's addresses. It is kept on disk. The exported methods are safe for concurrent use.
type Cluster struct {
	// Set these before the agent starts. Either may be nil.
	OnBuses     func(urls []string) // is called when the result of Buses has changed
	LeaveServer func()              // makes the bus try its other servers

	file  string
	log   *slog.Logger
	known atomic.Pointer[knownCluster]

	// Only the goroutine that sends heartbeats uses these.
	unsaved   bool
	candidate *candidate
}

type knownCluster struct {
	Term  uint64      `json:"term"`
	Nodes []knownNode `json:"nodes"`
}

type knownNode struct {
	order.Node
	MissingSince int64 `json:"missing_since,omitzero"` // Unix time of the first lease that did not name it
}

// candidate is an earlier term on probation, with the monotonic times of its first and last lease.
type candidate struct {
	term        uint64
	first, last int64
}

// OpenCluster reads what an earlier process has stored in the gateway's data folder. It logs and ignores
// a damaged file, which the next lease replaces.
func OpenCluster(dir string, log *slog.Logger) *Cluster {
	c := &Cluster{file: filepath.Join(dir, clusterFile), log: log}
	var known knownCluster
	if err := durable.ReadJSON(c.file, &known); err != nil && !errors.Is(err, fs.ErrNotExist) {
		log.Warn("cannot read the stored addresses of the control planes, so the gateway starts with the configured ones", "file", c.file, "error", err)
		known, c.unsaved = knownCluster{}, true
	}
	c.known.Store(&known)
	return c
}

// Seed sets the control planes that the gateway was told of when it joined, unless a lease has named some since.
// Call it before the agent starts.
func (c *Cluster) Seed(nodes []order.Node) {
	known := *c.known.Load()
	if len(known.Nodes) == 0 {
		known.Nodes = mergeNodes(nil, &order.Lease{Nodes: nodes})
		c.known.Store(&known)
		c.unsaved = c.unsaved || len(nodes) > 0
	}
}

// Buses returns the URLs of the control planes' embedded buses.
func (c *Cluster) Buses() []string { return c.listURLs(func(n order.Node) string { return n.Bus }) }

// APIs returns the base URLs of the control planes' HTTP APIs.
func (c *Cluster) APIs() []string { return c.listURLs(func(n order.Node) string { return n.API }) }

func (c *Cluster) listURLs(of func(order.Node) string) (urls []string) {
	for _, n := range c.known.Load().Nodes {
		if u := of(n.Node); u != "" {
			urls = append(urls, u)
		}
	}
	return urls
}

// term returns the term of the last accepted lease; 0 if the control plane uses SQLite.
func (c *Cluster) term() uint64 { return c.known.Load().Term }

// acceptLease learns from a verified lease, or returns errDeposed. sent and received are the monotonic
// times of the heartbeat and the lease.
func (c *Cluster) acceptLease(l *order.Lease, sent, received int64) error {
	before := c.known.Load()
	if l.Term < before.Term {
		if !c.passProbation(l.Term, sent, received) {
			return fmt.Errorf("%w (its term is %d, and the gateway has seen term %d)", errDeposed, l.Term, before.Term)
		}
		c.log.Warn("the control plane's term went back, probably because its database was restored or replaced; the gateway follows it", "term", l.Term, "previous", before.Term)
	}
	c.candidate = nil
	buses := c.Buses()
	now := &knownCluster{Term: l.Term, Nodes: mergeNodes(before.Nodes, l)}
	c.known.Store(now)
	if c.OnBuses != nil && !slices.Equal(buses, c.Buses()) {
		c.OnBuses(c.Buses())
	}
	if c.unsaved || now.Term != before.Term || !slices.Equal(now.Nodes, before.Nodes) {
		err := durable.Bound(c.file, func() error { return durable.WriteJSON(c.file, now) })
		if err != nil && !c.unsaved {
			c.log.Warn("cannot store the addresses of the control planes, so the gateway may not find the leader after a restart", "error", err)
		}
		c.unsaved = err != nil
	}
	return nil
}

func (c *Cluster) passProbation(term uint64, sent, received int64) bool {
	if c.candidate == nil {
		c.seekLeader() // the later leader may still be there
	}
	if c.candidate == nil || c.candidate.term != term || sent-c.candidate.last >= int64(probation) {
		c.candidate = &candidate{term: term, first: received}
	}
	c.candidate.last = received
	return sent-c.candidate.first >= int64(probation)
}

// seekLeader makes the bus try its other servers: those of the other control planes, or the other external ones.
func (c *Cluster) seekLeader() {
	if c.LeaveServer != nil {
		c.LeaveServer()
	}
}

// choosePatience returns how long heartbeats may go unanswered at one bus server. hasMoved says that the gateway has
// already left a server since the last answer.
//
// A control plane closes its own bus when it stops leading, so a gateway rarely has to leave it. An external server
// stays open when it loses its routes, so the gateway leaves while it can still keep its lease. Once that has ended,
// the control plane is probably down, and each move would only interrupt the messages between gateways.
func (c *Cluster) choosePatience(lease time.Duration, hasLease, hasMoved bool) time.Duration {
	switch {
	case len(c.Buses()) > 0, hasMoved && !hasLease:
		return max(lease, 2*probation)
	case hasMoved:
		return lease / 6
	}
	return lease / 2
}

// mergeNodes returns the nodes of a lease, followed by those that went missing most recently.
func mergeNodes(before []knownNode, l *order.Lease) (nodes []knownNode) {
	for _, n := range l.Nodes[:min(len(l.Nodes), order.MaxNodes)] {
		nodes = append(nodes, knownNode{Node: n})
	}
	limit := len(nodes) + maxFormerNodes
	for _, n := range before {
		if n.MissingSince == 0 {
			n.MissingSince = l.At.Unix()
		}
		if len(nodes) < limit && !slices.Contains(l.Nodes, n.Node) && l.At.Sub(time.Unix(n.MissingSince, 0)) < keepFormerNode {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// takeInTerm is take, unless the order comes from a deposed leader and may loosen something. term is that of its
// sender, or 0 if the sender names none.
func (a *Agent) takeInTerm(signed []byte, term uint64, received time.Time) {
	current := a.cfg.Cluster.term()
	if term == 0 || term >= current || a.onlyAddsStops(signed) {
		a.take(signed, received)
		return
	}
	a.orders.WithLabelValues("rollback").Inc()
	a.log.Warn("refused a policy update from a control plane that is no longer the leader", "term", term, "current", current)
	a.ask(a.beat)
}

// onlyAddsStops reports whether an order does nothing but add stops. A gateway takes such an order from an earlier term
// too, because its sender may be the leader of a restored database, whose stops must not wait for the probation.
func (a *Agent) onlyAddsStops(signed []byte) bool {
	o, _, err := order.OpenOrder(signed, a.follower.Trust())
	if err != nil {
		return false
	}
	for i := range o.Put {
		replaces := func(c *correction.Correction) bool { return c.ID == o.Put[i].ID }
		if o.Put[i].Kind != correction.Stop || slices.ContainsFunc(a.State().Corrections, replaces) {
			return false
		}
	}
	o.Put = nil
	return o.Empty()
}
