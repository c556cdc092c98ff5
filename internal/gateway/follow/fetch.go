package follow

import (
	"context"
	"time"

	"andon/internal/lib/guard"
	"andon/internal/lib/timex"
	"andon/order"
)

// maxFetchTimeout is the longest time for which a gateway waits for the full state.
const maxFetchTimeout = 2 * time.Minute

// stateFetcher requests full states for the goroutine that sends heartbeats. Its timeout starts short, because a request
// can get lost. It grows if the control plane answers heartbeats but does not deliver the state in time.
type stateFetcher struct {
	agent       *Agent
	bus         Bus
	every       time.Duration // the time between heartbeats
	timeout     time.Duration // zero until it has grown
	hasTimedOut bool          // the last request did, and no heartbeat has succeeded since
}

// chooseTimeout returns the timeout of the next request.
func (f *stateFetcher) chooseTimeout() time.Duration { return max(f.timeout, f.every, time.Second) }

// fetchState is Agent.fetch with heartbeats beside it, so that a slow download does not cost the gateway its lease.
func (f *stateFetcher) fetchState(ctx context.Context) bool {
	beating, stop := context.WithCancel(ctx)
	var heartbeats guard.Group
	defer heartbeats.Wait()
	defer stop()
	heartbeats.Go(func() {
		for timex.Sleep(beating, f.every*5/4) == nil { // This is a little longer than the first timeout.
			_ = f.agent.sendHeartbeat(beating, f.bus, f.every) // The next regular heartbeat logs a lasting failure.
		}
	})
	began := time.Now()
	timeout := f.chooseTimeout()
	isTaken := f.agent.fetch(ctx, f.bus, timeout)
	took := time.Since(began)
	f.hasTimedOut = !isTaken && took >= timeout
	if f.agent.detour.Load() != nil { // The control plane answers check-ins instead of heartbeats.
		f.noteHeartbeat()
	}
	if isTaken {
		f.timeout = min(2*took, maxFetchTimeout)
	}
	return isTaken
}

// noteHeartbeat records that the control plane has answered a heartbeat.
func (f *stateFetcher) noteHeartbeat() {
	if f.hasTimedOut {
		f.timeout = min(4*f.chooseTimeout(), maxFetchTimeout)
		f.hasTimedOut = false
	}
}

// fetch requests the full state, and reports whether it is in force. The work that grows with the state's size runs on
// the calling goroutine, so that orders do not wait for it. The timeout covers only the transfer.
func (a *Agent) fetch(ctx context.Context, b Bus, timeout time.Duration) bool {
	received := time.Now()
	q := order.SyncRequest{Protocol: order.Protocol}
	var download *order.Download
	a.isFetching.Store(true)
	defer a.isFetching.Store(false)
	if err := a.Do(ctx, func() {
		s := a.State()
		q.Holds = s.Position()
		q.IssuedAt = s.IssuedAt
		download = a.follower.BeginDownload()
		a.early = nil // The state will include them.
	}); err != nil {
		return false
	}
	defer download.Close()
	ask, err := Encode(q)
	if err != nil {
		return false
	}
	transfer, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	data, err := b.Request(transfer, order.SubjectSync, ask)
	if err != nil {
		a.noteDenial(err)
		if a.fetchError != err.Error() { // The request is repeated several times a second.
			a.fetchError = err.Error()
			a.log.Warn("cannot fetch the full policy from the control plane", "error", err)
		}
		return false
	}
	a.fetchError = ""
	a.denial.Store(nil)
	signed, behind := order.CutCheckpoint(data)
	descent, checkpoint := order.CutDescent(behind)
	a.witness.passes(checkpoint)
	download.Prepare(signed)
	isTaken := false
	err = a.Do(ctx, func() {
		isTaken = a.takeState(download, descent, received) == nil
		a.isFetching.Store(false)
		a.takeEarlyOrders()
	})
	return err == nil && isTaken
}

// requestState asks for the full state, unless one is on its way. The heartbeat after it shows whether it was enough.
func (a *Agent) requestState() {
	if !a.isFetching.Load() {
		a.ask(a.resync)
	}
}

// earlyOrder is a verified order that has arrived before the state that it follows.
type earlyOrder struct {
	signed   []byte
	revision uint64
	term     uint64 // the gateway's term when the order arrived
	received time.Time
}

// holdEarlyOrder keeps an order that follows a gap until the state arrives. Otherwise a stop would need another
// download, and a gateway would not catch up while orders keep coming.
func (a *Agent) holdEarlyOrder(signed []byte, received time.Time) {
	if !a.isFetching.Load() || len(a.early) >= cap(a.jobs) {
		a.ask(a.resync)
		return
	}
	if o, _, err := order.OpenOrder(signed, a.Trust()); err == nil {
		a.early = append(a.early, earlyOrder{signed: signed, revision: o.Revision, term: a.cfg.Cluster.term(), received: received})
	}
}

// takeEarlyOrders enforces the held orders that the state does not include. It drops those from before an election.
func (a *Agent) takeEarlyOrders() {
	early := a.early
	a.early = nil
	for _, o := range early {
		if o.revision > a.State().Revision && o.term == a.cfg.Cluster.term() {
			a.acceptOrder(o.signed, o.received)
		}
		if a.batch.hasStop {
			a.enforceBatch()
		}
	}
	a.enforceBatch()
}
