package follow

import (
	"context"
	"errors"
	"slices"
	"time"

	"andon/internal/lib/guard"
	"andon/internal/lib/slicesx"
	"andon/order"
)

// While its heartbeats fail, a gateway checks in with the API of every control plane. It hands in its emergency orders,
// takes those of other gateways, and learns where the leader is. A gateway that is not ready also gets its policy that
// way. A ready one never does, because only the leader may loosen what it enforces.

const (
	checkInEvery   = time.Second
	checkInTimeout = 2 * time.Second
	rejoinPause    = 5 * time.Second // after an attempt to join again has failed
)

// ErrRefused means that a control plane does not accept the gateway's credential or join secret.
var ErrRefused = errors.New("the control plane refuses this gateway")

// ControlPlanes reaches the APIs of control planes by their base URLs. It is safe for concurrent use.
type ControlPlanes interface {
	// FindFirst returns the address at which the gateway has joined.
	FindFirst() string

	// CheckIn returns an error that wraps ErrRefused if the gateway is not welcome.
	CheckIn(ctx context.Context, address string, q order.CheckIn) (order.CheckInAnswer, error)

	// FetchPolicy is Bus.Request for the subjects of an order.PolicyRequest.
	FetchPolicy(ctx context.Context, address, subject string, data []byte) ([]byte, error)

	// Rejoin has the leader record the gateway's credential.
	Rejoin(ctx context.Context, address string) error

	// IsBusConnected reports whether the gateway is connected to a server of the bus.
	IsBusConnected() bool
}

// checkIns is the state of the goroutine that checks in.
type checkIns struct {
	agent      *Agent
	planes     ControlPlanes
	nodes      []order.Node    // what the last answers have named; leases may not have done so yet
	offered    map[string]bool // the signed emergency orders that were offered to the agent
	nextRejoin time.Time
}

// reply is one control plane's answer to a check-in.
type reply struct {
	order.CheckInAnswer
	address string
	err     error
}

// keepCheckingIn checks in whenever that is needed, until ctx ends.
func (a *Agent) keepCheckingIn(ctx context.Context) {
	c := checkIns{agent: a, planes: a.cfg.ControlPlanes, offered: map[string]bool{}}
	ticker := time.NewTicker(checkInEvery)
	defer ticker.Stop()
	if !a.cfg.IsPod { // It serves its stored policy at once, so it must learn soon if it was revoked meanwhile.
		a.ask(a.checkIn)
	}
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		case <-a.checkIn:
		}
		if !c.reachesLeader() || a.holdsEmergency.Load() {
			c.checkInEverywhere(ctx)
		} else {
			c.nodes = nil
		}
	}
}

// reachesLeader reports whether heartbeats work, as far as the gateway knows.
func (c *checkIns) reachesLeader() bool { return c.agent.isHeard.Load() && c.planes.IsBusConnected() }

func (c *checkIns) checkInEverywhere(ctx context.Context) {
	var request order.CheckIn
	if c.agent.Do(ctx, func() { request = c.agent.describeHoldings() }) != nil {
		return
	}
	var answers []reply
	var isRefused, isRevoked bool
	addresses := c.listAddresses()
	for _, r := range c.send(ctx, addresses, request) {
		isRefused = isRefused || errors.Is(r.err, ErrRefused)
		isRevoked = isRevoked || errors.Is(r.err, ErrRevoked)
		if r.err == nil {
			answers = append(answers, r)
			c.takeEmergencies(ctx, r.Emergencies)
		}
	}
	if c.reachesLeader() {
		return
	}
	best := chooseAnswer(answers)
	if isRefused && (best == nil || !best.Leads) {
		if isRevoked {
			c.agent.noteRevoked()
		}
		c.agent.hand(func() { c.agent.readiness.isRefused = true })
		return
	}
	if best == nil {
		return
	}
	c.learnNodes(best.Nodes)
	if best.MustRejoin && time.Now().After(c.nextRejoin) && c.planes.Rejoin(ctx, best.address) != nil {
		c.nextRejoin = time.Now().Add(rejoinPause)
	}
	isUnasked := func(address string) bool { return !slices.Contains(addresses, address) }
	mayFindBetter := !best.Leads && slices.ContainsFunc(c.listAddresses(), isUnasked)
	if !mayFindBetter && !c.agent.readiness.isReady.Load() {
		c.seekPolicy(best, request.Holds)
	}
}

// describeHoldings returns a check-in. The first position is that of the active policy.
func (a *Agent) describeHoldings() (q order.CheckIn) {
	if active := a.gateway.InForce(); active != nil {
		q.Holds = append(q.Holds, order.Position{Revision: active.Revision, Head: active.Head})
	}
	for _, kept := range a.follower.Kept() {
		q.Holds = append(q.Holds, kept.Position)
	}
	for _, e := range a.follower.Emergencies() {
		q.Emergencies = append(q.Emergencies, a.follower.Signed(e.ID))
	}
	return q
}

// listAddresses returns the APIs of all control planes that the gateway has heard of.
func (c *checkIns) listAddresses() []string {
	addresses := slicesx.AppendUnique([]string{c.planes.FindFirst()}, c.agent.cfg.Cluster.APIs()...)
	for _, node := range c.nodes {
		addresses = slicesx.AppendUnique(addresses, node.API)
	}
	return addresses
}

// send asks control planes all at once.
func (c *checkIns) send(ctx context.Context, addresses []string, request order.CheckIn) []reply {
	ctx, cancel := context.WithTimeout(ctx, checkInTimeout)
	defer cancel()
	replies := make([]reply, len(addresses))
	var requests guard.Group
	for i, address := range addresses {
		requests.Go(func() {
			answer, err := c.planes.CheckIn(ctx, address, request)
			replies[i] = reply{CheckInAnswer: answer, address: address, err: err}
		})
	}
	requests.Wait()
	return replies
}

// chooseAnswer returns the leader's answer, or else the one with the latest policy. It returns nil if there is none.
func chooseAnswer(answers []reply) (best *reply) {
	for i := range answers {
		answer := &answers[i]
		switch {
		case best == nil:
			best = answer
		case answer.Leads != best.Leads:
			if answer.Leads {
				best = answer
			}
		case !answer.IssuedAt.Equal(best.IssuedAt): // Revisions cannot be compared across a restored backup.
			if answer.IssuedAt.After(best.IssuedAt) {
				best = answer
			}
		case answer.Policy.Revision > best.Policy.Revision:
			best = answer
		}
	}
	return best
}

// takeEmergencies enforces the emergency orders of other gateways.
func (c *checkIns) takeEmergencies(ctx context.Context, orders [][]byte) {
	a := c.agent
	for _, signed := range orders {
		if c.offered[string(signed)] {
			continue
		}
		var err error
		// The order's deadline does not apply, because another gateway has accepted it in time.
		if a.Do(ctx, func() { _, _, err = a.acceptEmergency(signed, time.Time{}, time.Now()) }) != nil {
			return
		}
		c.offered[string(signed)] = true
		if err != nil && !errors.Is(err, order.ErrAdopted) && !errors.Is(err, order.ErrNotKept) {
			a.log.Error("refused an emergency order that other gateways enforce; check that gateway.emergency_trust is the same everywhere", "error", err)
		}
	}
}

// learnNodes makes the gateway try the buses of control planes that it does not know yet, so that it keeps its lease when
// all control planes come back with new addresses.
func (c *checkIns) learnNodes(nodes []order.Node) {
	cluster := c.agent.cfg.Cluster
	nodes = nodes[:min(len(nodes), order.MaxNodes)]
	known := slices.Concat(listBuses(c.nodes), cluster.Buses())
	c.nodes = nodes
	isNew := func(address string) bool { return !slices.Contains(known, address) }
	if cluster.OnBuses != nil && slices.ContainsFunc(listBuses(nodes), isNew) { // Otherwise, do not disturb the search for the leader.
		cluster.OnBuses(slices.Concat(listBuses(nodes), cluster.Buses()))
	}
}

func listBuses(nodes []order.Node) (addresses []string) {
	for _, node := range nodes {
		if node.Bus != "" {
			addresses = append(addresses, node.Bus)
		}
	}
	return addresses
}

// seekPolicy acts on the best answer for a gateway that is not ready.
func (c *checkIns) seekPolicy(best *reply, holds []order.Position) {
	a := c.agent
	if a.noteProtocol(best.Protocol) != nil {
		a.detour.Store(nil)
		return
	}
	// With a leader, the bus is the better way, because it also brings a lease.
	mayUseBus := c.planes.IsBusConnected() && !best.MustRejoin || a.Clock.Mono() < int64(catchUpTime)
	if best.Leads && mayUseBus {
		a.detour.Store(nil)
		a.noteOffer(offer{isComing: true, withheld: best.Withheld})
		return
	}
	if best.Withheld != "" && a.readiness.isNew {
		a.noteOffer(offer{withheld: best.Withheld})
		return
	}
	isHeld := len(holds) > 0 && holds[0] == best.Policy
	isNewer := len(holds) == 0 || holds[0].Revision < best.Policy.Revision
	a.detour.Store(&best.address) // The lists take the same way.
	a.noteOffer(offer{isHeld: isHeld, isComing: isNewer})
	if isNewer {
		a.requestState()
	}
}

// detourBus sends requests for the policy to a control plane's API while the agent has a detour.
type detourBus struct {
	Bus
	agent *Agent
}

func (b detourBus) Request(ctx context.Context, subject string, data []byte) ([]byte, error) {
	address := b.agent.detour.Load()
	isForPolicy := subject == order.SubjectSync || subject == order.SubjectList || subject == order.SubjectSuccessions
	if address == nil || !isForPolicy || b.agent.readiness.isReady.Load() {
		return b.Bus.Request(ctx, subject, data)
	}
	return b.agent.cfg.ControlPlanes.FetchPolicy(ctx, *address, subject, data)
}
