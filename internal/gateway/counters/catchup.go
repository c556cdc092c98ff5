package counters

import (
	"context"
	"slices"
	"time"

	"andon/internal/domain/limit"
)

const (
	catchUpTime           = 10 * time.Second // how long after finding its first peer a gateway asks further ones
	maxWaitingForSnapshot = 256              // gateways
	maxSnapshotRecords    = 8192             // of at most 200 bytes each
	recordsPerMessage     = 500
)

// catchUp gives a gateway that has started a snapshot of the capped sessions. An exhausted session causes no more
// updates, so it would otherwise get a new allowance there.
type catchUp struct {
	asked   []string // the gateways that this one has asked
	until   time.Time
	waiting chan string // the gateways that have asked this one
}

func (c *catchUp) addWaiting(name string) {
	select {
	case c.waiting <- name:
	default:
	}
}

// requestSnapshots asks each peer once, because some of them may be new as well. In a large fleet, the only known peer
// is the aggregator.
func (s *sharer) requestSnapshots() {
	c := &s.catchUp
	if s.node.Peers() == 0 {
		return
	}
	if c.until.IsZero() {
		c.until = time.Now().Add(catchUpTime)
	} else if time.Now().After(c.until) {
		return
	}
	for _, name := range s.node.Known() {
		if name != s.cfg.Name && len(c.asked) <= limit.SmallFleet && !slices.Contains(c.asked, name) {
			c.asked = append(c.asked, name)
			s.publishMessage(limit.Message{Kind: limit.KindCatchUp, From: limit.Process{Name: s.cfg.Name}, To: limit.Process{Name: name}})
		}
	}
}

// sendSnapshots answers other gateways. It needs its own goroutine, so that a large table does not delay rate limits.
func (s *sharer) sendSnapshots(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case name := <-s.catchUp.waiting:
			m := limit.Message{Kind: limit.KindSnapshot, From: limit.Process{Name: s.cfg.Name}, To: limit.Process{Name: name}}
			all := s.cfg.Sessions.EncodeSnapshot(maxSnapshotRecords, s.cfg.Clock.Mono())
			for records := range slices.Chunk(all, recordsPerMessage) {
				m.Sessions = records
				s.publishMessage(m)
			}
		}
	}
}
