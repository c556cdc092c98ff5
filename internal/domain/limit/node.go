package limit

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"
)

// SmallFleet is the largest number of gateways that send their counts directly to each other.
const SmallFleet = 16

// The timing of a fleet with an aggregator.
const (
	beaconEvery = int64(500 * time.Millisecond)
	vacantAfter = 3 * beaconEvery               // without a beacon for this long, the deputy takes over
	collectFor  = int64(time.Second)            // how long a new aggregator collects counts before it grants quota
	quotaLasts  = int64(500 * time.Millisecond) // unused quota is returned after this time
	rationFor   = int64(10 * time.Second)       // how long gateways without an aggregator ration what was left
)

// Node is one gateway's part in sharing limits. Only one goroutine may use it.
//
// It begins as a [Fleet], in which every gateway talks to every other. When there are more than
// [SmallFleet], one of them becomes the aggregator, and the others ask it for quota. It grants only
// what the claims of all gateways leave, so limits stay exact, and each report has one receiver.
//
// The aggregator copies all claims to a deputy, which takes over when the beacons stop. If the
// deputy is gone as well, any gateway does. Every gateway reports all its counts to a new
// aggregator, which gets those of departed gateways from the control plane.
//
// A gateway that gets no answer for 300 ms stops waiting. It may then raise its count by 1/N of
// what it last knew to be left, rounded up to a whole request. So the excess during a failover is at
// most one limit plus one request for each gateway. After ten seconds the gateway uses all that
// it last knew to be left, as in a partition of a Fleet.
type Node struct {
	l    *Limiter
	self Process
	out  Output

	fleet  *Fleet  // nil while there is an aggregator
	member *member // nil while there is none
	fleets int     // how many Fleets it has begun

	beacon     Message     // the last one of the aggregator that it follows
	heard      int64       // when that arrived; in a Fleet, when this gateway last offered to aggregate
	ticked     int64       // when Tick was last called
	aggregator *aggregator // nil unless this gateway is the aggregator
	pool       *pool       // the claims that it knows as the aggregator, or would start with
	copies     uint64      // how many copies it has received in sequence as the deputy
	notes      []note      // that wait to be sent

	wasLive map[string]bool // the gateways that were heard directly when it last adopted saved counts
}

// Output is what a Node has produced.
type Output struct {
	Words    []Word    // to send to all gateways
	Messages []Message // to send, also if this gateway is among the receivers
	Notes    [][]byte  // that other gateways have spread
}

// NewNode creates a gateway's part at monotonic time now. For expected, see [Fleet.Expect].
func NewNode(l *Limiter, self Process, now int64, expected ...string) *Node {
	n := &Node{l: l, self: self, ticked: now, heard: now - beaconEvery}
	n.beginFleet(now, expected...)
	return n
}

func (n *Node) beginFleet(now int64, expected ...string) {
	n.fleets++
	n.member, n.aggregator, n.pool, n.beacon = nil, nil, nil, Message{}
	n.fleet = NewFleet(n.l, n.self.Name, n.self.Boot+"#"+strconv.Itoa(n.fleets), now)
	n.fleet.Expect(expected...)
	n.out.Words = append(n.out.Words, n.fleet.Hello())
}

// processOf returns the process that takes part in a Fleet under a name and a boot ID.
func processOf(name, boot string) Process {
	boot, _, _ = strings.Cut(boot, "#")
	return Process{name, boot}
}

// Waiting receives a value when a request waits for quota.
func (n *Node) Waiting() <-chan struct{} { return n.l.waiting }

// Busy reports whether Tick should be called in 10 ms, and not only after [Pace].
func (n *Node) Busy() bool {
	if n.fleet != nil {
		return n.fleet.Busy()
	}
	return n.member.failedAt == 0 && (n.member.urgent || n.member.pending != nil)
}

// Peers returns how many other gateways take part.
func (n *Node) Peers() int {
	if n.fleet != nil {
		return n.fleet.Peers()
	}
	return max(0, n.beacon.Size-1)
}

// Known returns the gateways to expect after a restart.
func (n *Node) Known() []string {
	if n.fleet != nil {
		return n.fleet.Known()
	}
	return []string{n.beacon.From.Name}
}

// Reconnected makes an idle gateway look for others, whose first messages it may have missed.
func (n *Node) Reconnected() {
	if n.fleet != nil {
		n.fleet.woken = n.fleet.lived
	}
}

// Spread sends up to 1 KiB of data to all other gateways, through the aggregator if there is one.
// The data can get lost, and can arrive twice after a failover.
func (n *Node) Spread(data []byte) {
	if len(n.notes) < maxNotes {
		n.notes = append(n.notes, note{n.self.Boot, data})
	}
}

func (n *Node) send(m Message) {
	m.From = n.self
	n.out.Messages = append(n.out.Messages, m)
}

func (n *Node) broadcastNotes(notes *[]note) {
	for len(*notes) > 0 {
		n.send(Message{Kind: kindNotes, Notes: cut(notes, messageNotes)})
	}
}

// Tick does what is due, and returns all output since its last call. Call it after every other
// method, and at least every [Pace]. waiting reports that a request waits for quota.
func (n *Node) Tick(now int64, waiting bool) (out Output) {
	if gap := now - n.ticked; gap > int64(stood) {
		n.heard = min(now, n.heard+gap-int64(stood)) // a paused machine receives no beacons
	}
	n.ticked = now
	if f := n.fleet; f != nil {
		n.out.Words = append(n.out.Words, f.Tick(now, waiting)...)
		n.broadcastNotes(&n.notes)
		// The offer takes effect when it comes back, which shows that the bus permits its subject.
		if size := f.Peers() + 1; size > SmallFleet && now-n.heard >= beaconEvery && f.sortsFirst() {
			n.heard = now
			n.send(Message{Kind: kindBeacon, Rank: 1, Size: size})
		}
	} else {
		if n.aggregator == nil {
			n.fillVacancy(now)
		}
		if n.aggregator != nil {
			n.aggregator.tick(now)
		}
		n.member.tick(now, waiting)
	}
	out, n.out = n.out, Output{}
	return out
}

// fillVacancy makes this gateway the aggregator if the beacons have stopped. The deputy goes first,
// and the others at different times, so that few of them compete.
func (n *Node) fillVacancy(now int64) {
	wait, rank := vacantAfter, n.beacon.Rank+1
	if n.beacon.Deputy != n.self {
		wait += beaconEvery + int64(xxhash.Sum64String(n.self.Name)%uint64(time.Second))
		rank++
	}
	if now-n.heard > wait {
		n.follow(Message{From: n.self, Rank: rank, Size: n.beacon.Size}, now)
	}
}

// TakeWord processes a message of a gateway that is in a Fleet.
func (n *Node) TakeWord(w Word, now int64) {
	from := processOf(w.Gateway, w.Boot)
	if !w.sound() || from == n.self {
		return
	}
	if n.fleet != nil {
		n.out.Words = append(n.out.Words, n.fleet.Take(w, now)...)
	} else if n.aggregator != nil {
		n.aggregator.sendBeacon(from, now)
	}
}

// Take processes a message that DecodeMessage has returned.
func (n *Node) Take(m Message, now int64) {
	switch {
	case m.To != Process{} && m.To != n.self:
	case m.Kind == kindNotes:
		for _, note := range m.Notes {
			if note.Boot != n.self.Boot {
				n.out.Notes = append(n.out.Notes, note.Data)
			}
		}
	case m.Kind == kindBeacon:
		n.takeBeacon(m, now)
	case n.aggregator != nil && m.Kind != kindGrant:
		n.aggregator.receiveMessage(m, now)
	case m.From != n.beacon.From:
	case m.Kind == kindGrant:
		n.member.takeGrant(m, now)
	case m.Kind == kindCopy:
		if m.Seq == 1 {
			n.pool, n.copies = newPool(), 0
		}
		if m.Seq == n.copies+1 {
			n.copies++
		}
		n.pool.takeCopy(m.Entries, now)
	}
}

func (n *Node) takeBeacon(m Message, now int64) {
	was := n.beacon
	wins := cmp.Or(cmp.Compare(m.Rank, was.Rank), cmp.Compare(m.From.Name, was.From.Name), cmp.Compare(m.From.Boot, was.From.Boot)) < 0
	vacant := n.aggregator == nil && now-n.heard > vacantAfter-beaconEvery
	switch {
	case n.fleet != nil, m.From == was.From, wins, vacant:
		n.follow(m, now)
	case n.aggregator != nil && m.Ready: // the gateways of the other aggregator have yet to report
		n.aggregator.readyAt = now + collectFor
	}
}

// follow accepts the sender of a beacon as the aggregator.
func (n *Node) follow(beacon Message, now int64) {
	changed := beacon.From != n.beacon.From
	n.beacon, n.heard = beacon, now
	if n.fleet != nil {
		n.pool = newPool()
		n.member = joinAggregator(n, now)
		n.fleet.expectNone()
		n.fleet = nil
	}
	if changed {
		if n.aggregator != nil {
			n.aggregator.handOver(beacon.From, now)
		}
		if n.aggregator, n.copies = nil, 0; beacon.From == n.self {
			n.aggregator = newAggregator(n, now)
		}
		n.member.reportAll(now)
	}
	switch {
	case beacon.Deputy == Process{}:
		n.member.called = true
	case beacon.Deputy == n.self:
		n.send(Message{Kind: kindConfirm, To: beacon.From, Seq: n.copies})
		n.pool.sweep(now)
	case n.aggregator == nil && beacon.Ready && n.pool.size > 0:
		n.pool = newPool()
	}
	if beacon.Ready && n.member.failedAt != 0 {
		n.member.called = true // the answer ends the rationing
	}
}
