package follow

import (
	"context"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"andon/internal/lib/bus"
	"andon/order"
)

const (
	firstPlane  = "https://control-1"
	secondPlane = "https://control-2"
)

// scriptedPlanes are the APIs of control planes, all of which serve the rig's state. Those without an answer are down.
type scriptedPlanes struct {
	r *rig

	mu          sync.Mutex
	answers     map[string]order.CheckInAnswer
	refusal     error
	isConnected bool
	list        func([]byte) ([]byte, error)
	calls       planeCalls
}

// planeCalls are what the agent has asked of scriptedPlanes.
type planeCalls struct {
	handedIn    map[string]int  // the number of emergency orders in the last check-in, by address
	fetchedFrom map[string]bool // by address
	rejoinedAt  []string
	checkIns    int
}

func newScriptedPlanes(r *rig) *scriptedPlanes {
	calls := planeCalls{handedIn: map[string]int{}, fetchedFrom: map[string]bool{}}
	return &scriptedPlanes{r: r, answers: map[string]order.CheckInAnswer{}, calls: calls}
}

// copyCalls returns a copy, because the agent goes on calling while a test reads it.
func (p *scriptedPlanes) copyCalls() planeCalls {
	p.mu.Lock()
	defer p.mu.Unlock()
	calls := p.calls
	calls.handedIn = maps.Clone(calls.handedIn)
	calls.fetchedFrom = maps.Clone(calls.fetchedFrom)
	calls.rejoinedAt = slices.Clone(calls.rejoinedAt)
	return calls
}

// becomePod restarts the agent as a pod whose bus is down, and that finds no control plane yet.
func (r *rig) becomePod() *scriptedPlanes {
	p := newScriptedPlanes(r)
	r.planes = p
	r.bus.answers = nil
	r.restart()
	return p
}

// describeState returns the answer of a control plane that has the rig's state, and does not lead.
func (r *rig) describeState() order.CheckInAnswer {
	return order.CheckInAnswer{Protocol: order.Protocol, Policy: r.state.Position(), IssuedAt: r.state.IssuedAt}
}

func (p *scriptedPlanes) change(edit func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	edit()
}

func (p *scriptedPlanes) answer(address string, answer order.CheckInAnswer) {
	p.change(func() { p.answers[address] = answer })
}

func (p *scriptedPlanes) FindFirst() string { return firstPlane }

func (p *scriptedPlanes) IsBusConnected() (isConnected bool) {
	p.change(func() { isConnected = p.isConnected })
	return isConnected
}

func (p *scriptedPlanes) CheckIn(_ context.Context, address string, q order.CheckIn) (order.CheckInAnswer, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.calls.checkIns++
	if p.refusal != nil {
		return order.CheckInAnswer{}, p.refusal
	}
	answer, isUp := p.answers[address]
	if !isUp {
		return answer, errScripted
	}
	p.calls.handedIn[address] = len(q.Emergencies)
	return answer, nil
}

func (p *scriptedPlanes) FetchPolicy(_ context.Context, address, subject string, data []byte) ([]byte, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.calls.fetchedFrom[address] = true
	switch {
	case subject == order.SubjectSync:
		return p.r.answerSync(data)
	case subject == order.SubjectList && p.list != nil:
		return p.list(data)
	}
	return nil, bus.ErrNoResponders
}

func (p *scriptedPlanes) Rejoin(_ context.Context, address string) error {
	p.change(func() { p.calls.rejoinedAt = append(p.calls.rejoinedAt, address) })
	return errScripted
}

func TestCheckIn_TakesThePolicyOfTheBestControlPlane(t *testing.T) {
	t.Parallel()
	withRig(t, func(t *testing.T, r *rig) {
		stale := r.describeState()
		stale.Nodes = []order.Node{{API: firstPlane}, {API: secondPlane}}
		r.sleep(time.Second)
		r.issue(putStop("c-1"))
		planes := r.becomePod()
		planes.answer(firstPlane, stale)
		planes.answer(secondPlane, r.describeState())
		r.sleep(5 * checkInEvery)
		r.expectReady("")
		expectEqual(t, "revision", r.gateway.InForce().Revision, 1)
		expectEqual(t, "sources", slices.Sorted(maps.Keys(planes.copyCalls().fetchedFrom)), []string{secondPlane})
		expectEqual(t, "leased", r.isLeased(), false)
	})
}

func TestChooseAnswer(t *testing.T) {
	t.Parallel()
	answer := func(address string, leads bool, revision uint64, second int64) reply {
		return reply{address: address, Leads: leads, Policy: order.Position{Revision: revision}, IssuedAt: time.Unix(second, 0)}
	}
	for name, answers := range map[string][]reply{
		"the leader, although it is behind": {answer("best", true, 1, 1), answer("other", false, 9, 9)},
		"the later policy after a restore":  {answer("best", false, 3, 9), answer("other", false, 5, 5)},
		"the higher revision of one moment": {answer("best", false, 6, 5), answer("other", false, 5, 5)},
	} {
		expectEqual(t, name, chooseAnswer(answers).address, "best")
		slices.Reverse(answers)
		expectEqual(t, name+", reversed", chooseAnswer(answers).address, "best")
	}
}

func TestCheckIn_AReadyGatewayTakesOnlyEmergencyOrders(t *testing.T) {
	t.Parallel()
	withSyncedRig(t, "from a control plane that does not lead", func(t *testing.T, r *rig) {
		signed := must(order.Sign(must(order.NewEmergency("ops@acme", time.Now(), time.Second, newStop(""))), emergencyKey))
		forged := must(order.Sign(newEmergency(), strangerKey))
		planes := r.becomePod()
		r.sleep(2 * catchUpTime) // The order's deadline passes.
		r.expectReady("")

		r.issue(order.Order{Drop: []string{"c-1"}})
		answer := r.describeState()
		answer.Emergencies = [][]byte{forged, signed}
		planes.answer(firstPlane, answer)
		r.sleep(5 * checkInEvery)
		expectEqual(t, "revision", r.gateway.InForce().Revision, 1)
		expectEqual(t, "emergency orders", len(r.gateway.last.Load().Emergencies), 1)
	})
}

func TestCheckIn_HandsInAnEmergencyOrderAtOnce(t *testing.T) {
	t.Parallel()
	withSyncedRig(t, "while heartbeats work", func(t *testing.T, r *rig) {
		planes := newScriptedPlanes(r)
		planes.isConnected = true
		planes.answer(firstPlane, r.describeState())
		r.planes = planes
		r.restart()
		r.sleep(time.Minute + checkInEvery/2)
		expectEqual(t, "check-ins of a healthy gateway", planes.copyCalls().checkIns, 0)

		_, _, err := r.a.Emergency(t.Context(), must(order.Sign(newEmergency(), emergencyKey)), time.Now())
		r.expectError(err, "")
		r.sleep(time.Millisecond)
		expectEqual(t, "orders", planes.copyCalls().handedIn[firstPlane], 1)
	})
}

func TestCheckIn_JoinsAgainAtTheLeader(t *testing.T) {
	t.Parallel()
	withSyncedRig(t, "and pauses after a failure", func(t *testing.T, r *rig) {
		planes := r.becomePod()
		caretaker := r.describeState()
		caretaker.Nodes = []order.Node{{API: secondPlane}}
		leader := caretaker
		leader.Leads = true
		leader.MustRejoin = true
		planes.answer(firstPlane, caretaker)
		planes.answer(secondPlane, leader)
		r.sleep(rejoinPause)
		expectEqual(t, "attempts", planes.copyCalls().rejoinedAt, []string{secondPlane})
		r.sleep(rejoinPause)
		expectEqual(t, "attempts after the pause", planes.copyCalls().rejoinedAt, []string{secondPlane, secondPlane})
	})
}
