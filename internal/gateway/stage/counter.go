package stage

import (
	"math/rand/v2"
	"sync/atomic"
	"time"

	"andon/order"
)

// Outcome is how a call has ended.
type Outcome int

// The outcomes; see order.StageCounts. Those after Left are results of checks, and the calls that
// have begun and have been counted completely.
const (
	Served Outcome = iota
	Failed
	Cut
	Refused
	Left // its caller has left, or the request was invalid; it is not reported
	found
	checked
	unchecked
	begun
	finished
	outcomes
)

// Counter counts the calls of one stage. It is safe for concurrent use. Calls pick one of its shards at
// random, so that processors rarely write to the same memory.
type Counter struct {
	shards [8]struct {
		calls   [outcomes]atomic.Int64
		latency [order.LatencyBuckets]atomic.Int64
	}
}

func (c *Counter) add(o Outcome, took time.Duration) {
	s := &c.shards[rand.N(len(c.shards))]
	if s.calls[o].Add(1); o == Served {
		s.latency[order.LatencyBucket(took)].Add(1)
	}
}

// idle reports whether every call that has begun is counted completely.
func (c *Counter) idle() bool {
	var running int64
	for i := range c.shards {
		running += c.shards[i].calls[begun].Load() - c.shards[i].calls[finished].Load()
	}
	return running == 0
}

// Counts returns the counts so far.
func (c *Counter) Counts() order.StageCounts {
	var calls [outcomes]int64
	latency := make(order.Latency, order.LatencyBuckets)
	for i := range c.shards {
		s := &c.shards[i]
		for o := range calls {
			calls[o] += s.calls[o].Load()
		}
		for b := range latency {
			latency[b] += s.latency[b].Load()
		}
	}
	for len(latency) > 0 && latency[len(latency)-1] == 0 {
		latency = latency[:len(latency)-1]
	}
	return order.StageCounts{Served: calls[Served], Errors: calls[Failed], Cut: calls[Cut], Refused: calls[Refused],
		Finds: calls[found], Checked: calls[checked], Unchecked: calls[unchecked], Latency: latency}
}
