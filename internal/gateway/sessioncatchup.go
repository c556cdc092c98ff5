package gateway

import (
	"context"
	"slices"
	"time"

	"andon/internal/gateway/limit"
)

const (
	catchUpFor        = 10 * time.Second // how long after finding its first peer a gateway asks further ones
	maxCatchUpWaiting = 256              // gateways that wait for a snapshot
	snapshotRecords   = 8192             // of at most 200 bytes each
	recordsPerMessage = 500
)

// sessionCatchUp gives a gateway that has started the usage of capped sessions. An exhausted session
// causes no more updates, so it would otherwise get a new allowance there.
type sessionCatchUp struct {
	asked   []string // the gateways that this one has asked
	until   time.Time
	waiting chan string // the gateways that have asked this one
}

// requestSnapshots asks each peer once, because some of them may be new as well. In a large fleet,
// the only known peer is the aggregator.
func (u *usageKeeper) requestSnapshots(b Bus) {
	c, self := &u.catchUp, u.g.cfg.Name
	if u.node.Peers() == 0 {
		return
	}
	if c.until.IsZero() {
		c.until = time.Now().Add(catchUpFor)
	} else if time.Now().After(c.until) {
		return
	}
	for _, name := range u.node.Known() {
		if name != self && len(c.asked) <= limit.SmallFleet && !slices.Contains(c.asked, name) {
			c.asked = append(c.asked, name)
			publishMessage(b, limit.Message{Kind: limit.KindCatchUp, From: limit.Process{Name: self}, To: limit.Process{Name: name}})
		}
	}
}

// takeMessage handles the messages about snapshots, and passes all others to the node.
func (u *usageKeeper) takeMessage(m limit.Message) {
	switch m.Kind {
	case limit.KindCatchUp:
		select {
		case u.catchUp.waiting <- m.From.Name:
		default:
		}
	case limit.KindSnapshot:
		u.g.autonomy.ApplySnapshot(m.Sessions, &u.g.sessions.recent, u.g.clock.Mono())
	default:
		u.node.Take(m, u.g.clock.Mono())
	}
}

// sendSnapshots answers other gateways. It has its own goroutine, so that a large table does not delay rate limits.
func (u *usageKeeper) sendSnapshots(ctx context.Context, b Bus) {
	for {
		select {
		case <-ctx.Done():
			return
		case name := <-u.catchUp.waiting:
			m := limit.Message{Kind: limit.KindSnapshot, From: limit.Process{Name: u.g.cfg.Name}, To: limit.Process{Name: name}}
			for records := range slices.Chunk(u.g.autonomy.EncodeSnapshot(snapshotRecords, u.g.clock.Mono()), recordsPerMessage) {
				m.Sessions = records
				publishMessage(b, m)
			}
		}
	}
}
