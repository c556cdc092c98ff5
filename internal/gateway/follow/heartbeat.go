package follow

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"andon/correction"
	"andon/internal/lib/timex"
	"andon/order"
)

// renew sends several heartbeats per lease, and requests the full state or keys when told to.
// It waits for the bus, so that the agent's loop does not have to. If there is no answer, it
// tries again sooner.
func (a *Agent) renew(ctx context.Context, b Bus) {
	every := a.cfg.Lease / 3
	var fetching sync.WaitGroup
	fetching.Go(func() { a.fetchLists(ctx, b) }) // without it, lists would never be complete
	fetching.Go(func() { a.handOver(ctx, b) })   // without it, a restored control plane would never learn what it has lost
	defer fetching.Wait()
	// The disk of a gateway of release 0.6 or earlier can have substitutes for corrections under the right hash. So the
	// state is requested until it has arrived once.
	states := stateFetcher{agent: a, bus: b, every: every}
	current := states.fetchState(ctx)
	next := time.NewTimer(0)
	defer next.Stop()
	trouble := ""         // why the last heartbeat failed; logged once
	settled := time.Now() // when the bus last brought an answer, or was told to try another server
	hasMoved := false     // whether it was the latter
	for {
		select {
		case <-ctx.Done():
			return
		case <-a.resync:
			if states.fetchState(ctx) {
				current = true
			} else {
				_ = timex.Sleep(ctx, retrySoon)
			}
		case <-a.keys:
			if !a.fetchKeys(ctx, b, every) {
				_ = timex.Sleep(ctx, min(every, time.Second)) // limits the load that forged messages can cause
			}
		case <-next.C:
		case <-a.beat:
		}
		err := a.sendHeartbeat(ctx, b, a.chooseHeartbeatTimeout(every))
		if err == nil {
			states.noteHeartbeat()
			if !current {
				a.ask(a.resync)
			}
			hasMoved = false
			trouble, settled = "", time.Now()
			if a.Stages.Any() || a.failedOver.Load() { // heartbeats carry the counts of stages, and leases end failovers
				next.Reset(min(every, order.StageEvery))
			} else if a.isWithheld.Load() { // The pod serves as soon as a lease releases its policy.
				next.Reset(min(every, checkInEvery))
			} else {
				next.Reset(every)
			}
			continue
		}
		patience := a.cfg.Cluster.choosePatience(a.cfg.Lease, !a.Lease.Over(a.Clock.Mono()), hasMoved)
		if time.Since(settled) > patience { // the bus may be alive without a leader behind it
			settled = time.Now()
			hasMoved = true
			a.cfg.Cluster.seekLeader()
		}
		if trouble != err.Error() && ctx.Err() == nil {
			trouble = err.Error()
			a.log.Warn("the heartbeat to the control plane failed, so the gateway's lease was not renewed", "error", err)
		}
		next.Reset(min(every, retrySoon))
	}
}

// chooseHeartbeatTimeout returns how long to wait for a lease. An external bus still delivers heartbeats to a
// frozen leader, so they are repeated sooner while its successor could save the lease. The last attempt
// gets the full time, in case the leader is only slow.
func (a *Agent) chooseHeartbeatTimeout(every time.Duration) time.Duration {
	if a.cfg.Cluster.term() > 0 && a.Lease.Left(a.Clock.Mono()) > every*3/4 {
		return every * 2 / 5
	}
	return every
}

// retrySoon is the delay before a failed request is repeated.
const retrySoon = 200 * time.Millisecond

// sendHeartbeat sends a heartbeat with this gateway's revision. If the control plane has the same
// one, its answer renews the lease. An error says why there was no valid answer.
func (a *Agent) sendHeartbeat(ctx context.Context, b Bus, within time.Duration) (failure error) {
	defer func() { a.isHeard.Store(failure == nil) }()
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	var beat order.Beat
	var emergencies [][]byte
	var sent int64
	undone, began := false, a.Clock.stageTime()
	if err := a.Do(ctx, func() { beat, emergencies, sent = a.report(); beat.Cuts, undone = a.cuts, a.undone }); err != nil {
		return err
	}
	if undone { // a heartbeat would claim that the order is in force
		a.ask(a.resync)
		return errUndone
	}
	for _, e := range emergencies {
		b.Publish(order.SubjectEmergency, e)
	}
	data, err := Encode(beat.Withhold())
	if err != nil {
		return err
	}
	answer, err := b.Request(ctx, order.SubjectBeat, data)
	if err != nil {
		a.noteDenial(err)
		return err
	}
	l, err := order.OpenLease(answer, a.follower.Trust())
	if err != nil {
		if errors.Is(err, order.ErrUntrusted) {
			a.ask(a.keys)
		}
		if errors.Is(err, order.ErrWarrant) {
			a.hand(func() { a.behind(err) })
		}
		return err
	}
	if l.Gateway != beat.Gateway || l.Nonce != beat.Nonce {
		return fmt.Errorf("the control plane's reply belongs to a different heartbeat (from gateway %q)", l.Gateway)
	}
	if err := a.noteProtocol(l.Protocol); err != nil {
		return err
	}
	term := a.cfg.Cluster.term()
	if err := a.cfg.Cluster.acceptLease(&l, sent, a.Clock.Mono()); err != nil {
		return err
	}
	if l.Term < term {
		a.ask(a.resync) // its states were refused until now
	}
	if l.ModeRecorded != "" {
		a.hand(func() { a.forgetModeChanges(l.ModeRecorded) })
	}
	a.detour.Store(nil)
	isHeld := a.gateway.InForce() != nil && l.Revision == beat.Revision && l.Head == beat.Head
	defer a.noteOffer(offer{isHeld: isHeld, isComing: l.Revision > beat.Revision, withheld: l.Withheld}) // after the lease is renewed
	a.witness.shown(&l)
	a.gateway.Retry(l.Retries)
	a.noteOutages(l.Outages)
	a.StoresRequests.Store(l.StoresRequests)
	a.keepsRawIDs.Store(l.KeepsRawIDs)
	a.failedOver.Store(len(beat.Failovers) > 0)
	a.isWithheld.Store(l.Withheld != "")
	switch {
	case l.Revision > beat.Revision && a.hasEnforced(ctx, &l):
		// An order overtook the heartbeat. During a stream of commands, that can happen to all of them.
		// This answer can close a stage, but only an answer to a report of the same revision confirms one, or makes
		// the gateway ready.
		a.renewLease(&l, sent)
		a.hand(func() { a.closeStages(l.Unwatched) })
		a.ask(a.beat)
	case l.Revision > beat.Revision || a.gateway.InForce() == nil:
		a.requestState()
	case isHeld:
		a.renewLease(&l, sent)
		a.hand(func() { // so that the end of the new lease is scheduled
			a.Stages.Answered(l.At)
			if a.Stages.Confirmed(l.Revision, began) {
				a.restage = true
			}
			a.closeStages(l.Unwatched)
			if a.trouble == untrusted || a.trouble == ahead {
				a.trouble = ""
			}
		})
	default:
		a.log.Error("the control plane has an older policy revision than this gateway; either its data was rolled back, or it is a different control plane", "control", l.Revision, "revision", beat.Revision)
		a.ask(a.resync) // the answer says whether the control plane has lost the order
	}
	return nil
}

// renewLease counts a lease from the time at which its heartbeat was sent.
func (a *Agent) renewLease(l *order.Lease, sent int64) {
	until := sent + int64(min(time.Duration(l.TTL), a.cfg.Lease))
	a.Lease.renew(until)
	a.noteAdmitted()
	a.Clock.Heard(l.At, a.Clock.Mono(), until)
}

// keptPositions is how many orders can follow a lease before the gateway no longer recognizes its revision.
const keptPositions = 2 * maxBatch

// gracePerKey is how long a gateway waits for an order that a lease has overtaken, for each of its API keys.
// Fetching the full state instead would take several times longer.
const gracePerKey = time.Microsecond

// hasEnforced reports whether the policy in force is the one that a lease names, or continues it.
func (a *Agent) hasEnforced(ctx context.Context, l *order.Lease) bool {
	found := false
	var grace time.Duration
	check := func() {
		found = !a.undone && slices.Contains(a.enforced, order.Position{Revision: l.Revision, Head: l.Head})
		grace = (time.Duration(a.last.Keys.Len()) * gracePerKey).Truncate(time.Millisecond)
	}
	if a.Do(ctx, check) != nil {
		return false
	}
	if found || grace == 0 {
		return found
	}
	return timex.Sleep(ctx, grace) == nil && a.Do(ctx, check) == nil && found
}

// hand sends a job to the agent's loop without waiting. If the queue is full, the job is
// dropped.
func (a *Agent) hand(f func()) {
	select {
	case a.jobs <- a.afterBatch(f):
	default:
	}
}

// report returns the next heartbeat, the signed emergency orders, and the monotonic time.
func (a *Agent) report() (order.Beat, [][]byte, int64) {
	a.retryStoring()
	var nonce [16]byte
	rand.Read(nonce[:])
	mono := a.Clock.Mono()
	beat := order.Beat{Gateway: a.cfg.Name, Boot: a.cfg.Boot, Nonce: hex.EncodeToString(nonce[:]), Clock: a.Clock.NowWithoutJumpsBack(),
		Stale: a.Lease.Over(mono), Protocol: order.Protocol, Error: a.trouble}
	if a.isControlOlder.Load() {
		beat.Error = errOlderControl.Error()
	}
	a.gateway.Describe(&beat)
	beat.Mode, beat.Endpoints = a.gateway.Endpoints()
	beat.Crashes = a.countCrashes()
	beat.IsNew = a.IsWaiting()
	beat.ModeChanges = a.modes.Changes
	if now := a.gateway.InForce(); now != nil {
		beat.Revision, beat.Head, beat.Lists = now.Revision, now.Head, a.lists.report(now.Lists)
	}
	beat.Trusts, beat.Stages = a.trusts(), a.Stages.Report()
	if w := a.witness.report.Load(); w != nil {
		beat.Witness = *w
	}
	if f := a.witness.peers.forks.Load(); f != nil {
		beat.Forks = *f
	}
	beat.Peers = a.witness.peers.ask()
	for _, k := range a.follower.Kept() {
		for _, c := range k.Corrections {
			beat.Forgotten = append(beat.Forgotten, c.ID)
		}
		a.ask(a.handing)
	}
	var signed [][]byte
	now, _ := a.Clock.Span()
	for _, e := range a.follower.Emergencies() {
		if !hasExpired(&e, now) {
			beat.Emergencies = append(beat.Emergencies, e.ID)
		}
		signed = append(signed, a.follower.Signed(e.ID)) // An expired order still belongs in the audit log.
	}
	return beat, signed, mono
}

// hasExpired reports whether all corrections of an emergency order have certainly ended.
func hasExpired(e *order.Emergency, now correction.Span) bool {
	return !slices.ContainsFunc(e.Corrections, func(c correction.Correction) bool {
		return c.ExpiresAt.IsZero() || c.ExpiresAt.After(time.Unix(0, now.Early))
	})
}
