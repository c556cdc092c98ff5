package limit

import "andon/internal/lib/slicesx"

// aggregator answers the reports of all gateways, including its own. See [Node].
type aggregator struct {
	*Node
	grants  map[Process]Message // the last answer to each gateway, in case it repeats its report
	present map[Process]bool    // gateways that have reported since the last roll call
	heardAt map[string]int64    // by name: when a gateway has last reported
	relayed []note

	readyAt  int64 // when the gateways have had time to report
	calledAt int64 // when the last roll call began
	contact  int64 // when another gateway was last heard
	beaconAt int64
	relayAt  int64

	deputy    Process
	confirmed int64  // when the deputy last had all copies
	sent, due uint64 // copies that were sent, and that the deputy must have by now
}

// rollCallEvery is how often the gateways are counted again while new ones join, since others may have left.
const rollCallEvery = 10 * int64(lost)

func newAggregator(n *Node, now int64) *aggregator {
	return &aggregator{Node: n, grants: map[Process]Message{}, present: map[Process]bool{}, heardAt: map[string]int64{},
		calledAt: now, contact: now - 2*vacantAfter, beaconAt: now - beaconEvery}
}

// ready reports whether it may grant quota. An aggregator that hears nobody may have been replaced.
func (a *aggregator) ready(now int64) bool { return now >= a.readyAt && now-a.contact <= vacantAfter }

func (a *aggregator) sendBeacon(to Process, now int64) {
	size := len(a.present)
	if !a.ready(now) || now-a.calledAt < collectFor {
		size = max(size, a.beacon.Size)
	}
	a.send(Message{Kind: kindBeacon, To: to, Rank: a.beacon.Rank, Size: size, Deputy: a.deputy, Ready: a.ready(now)})
}

// callRoll asks all gateways to report. The first one becomes the deputy.
func (a *aggregator) callRoll(now int64) {
	for p := range a.grants {
		if !a.present[p] {
			delete(a.grants, p)
		}
	}
	clear(a.present)
	a.deputy, a.calledAt = Process{}, now
	a.sendBeacon(Process{}, now)
}

func (a *aggregator) tick(now int64) {
	if a.deputy != (Process{}) && now-a.confirmed > vacantAfter-int64(patience) {
		a.callRoll(now)
	}
	if now-a.beaconAt >= beaconEvery {
		a.beaconAt = now
		a.sendBeacon(Process{}, now)
		a.pool.sweep(now)
	}
	if len(a.relayed) > 0 && now-a.relayAt >= int64(Pace) {
		a.relayAt = now
		a.broadcastNotes(&a.relayed)
	}
}

func (a *aggregator) receiveMessage(m Message, now int64) {
	if m.From != a.self {
		if now-a.contact > vacantAfter {
			a.readyAt = now + collectFor
		}
		a.contact = now
	}
	switch {
	case m.Kind == kindReport:
		a.takeReport(m, now)
	case m.Kind == kindConfirm && m.From == a.deputy && m.Seq >= a.due:
		a.confirmed, a.due = now, a.sent
	case m.Kind == kindCopy:
		higher := slicesx.Filter(m.Entries, func(e entry) bool { return len(e.Values) > 0 || e.N > a.pool.find(e.Hash).claims[e.Of].n })
		a.pool.takeCopy(higher, now)
		a.sendCopies(higher)
	}
}

// handOver sends all claims to the aggregator that replaces this one, since some of their gateways
// may no longer run.
func (a *aggregator) handOver(to Process, now int64) {
	a.deputy = to
	a.sendCopies(a.pool.copyAll(now))
}

func (a *aggregator) takeReport(m Message, now int64) {
	grant, known := a.grants[m.From]
	if !known && now-a.calledAt > rollCallEvery {
		a.callRoll(now)
	}
	if !known && len(a.grants) >= maxMembers {
		return
	}
	a.present[m.From] = true
	a.heardAt[m.From.Name] = now
	if a.deputy == (Process{}) && m.From != a.self {
		a.deputy, a.confirmed, a.sent, a.due = m.From, now, 0, 0
		a.sendCopies(a.pool.copyAll(now))
	}
	if !known || m.Seq > grant.Seq {
		grant = a.answer(m, now)
	}
	a.grants[m.From] = grant
	a.send(grant)
}

func (a *aggregator) answer(report Message, now int64) Message {
	grant := Message{Kind: kindGrant, To: report.From, Seq: report.Seq, Ready: a.ready(now)}
	for _, e := range report.Entries {
		if !grant.Ready {
			e.Need, e.Extra, e.Asked = 0, 0, nil
		}
		grant.Entries = append(grant.Entries, a.pool.grant(report.From, e, now))
	}
	a.sendCopies(cut(&a.pool.changes, len(a.pool.changes)))
	if len(a.relayed) < maxNotes {
		a.relayed = append(a.relayed, report.Notes...)
	}
	return grant
}

func (a *aggregator) sendCopies(entries []entry) {
	for len(entries) > 0 && a.deputy != (Process{}) {
		a.sent++
		a.send(Message{Kind: kindCopy, To: a.deputy, Seq: a.sent, Entries: cut(&entries, wordCounts)})
	}
}
