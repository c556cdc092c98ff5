package gateway

import (
	"cmp"
	"slices"
	"time"

	"andon/correction"
	"andon/internal/domain/monitoring/outcomes"
	"andon/internal/wire/fault"
	"andon/order"
)

// This file measures how long a provider makes no progress, before its first content (a wait) and after it (a pause).
// It reports the requests that have been silent for long, and ends none of them. Only the control plane knows how long
// a model usually takes at all gateways, so it decides whether that counts against the model.

const (
	// waitStep is how often running calls are looked at, and how exactly their waits are reported.
	waitStep = 2 * time.Second

	// longestWait ends the reports of a request, because outages are judged by the last ten minutes.
	longestWait = 10 * time.Minute
)

// beginContentWait notes that the request now waits for its provider. A job or a session may be silent for long.
func (x *exchange) beginContentWait(c *call) {
	x.provider.longestPause = 0
	isWatched := x.describeRoute(c).Task != "" && !x.rt.Upgrade && !x.job.detached && x.probe == nil
	if !isWatched {
		return
	}
	lane := &ordinaryLane
	if other := x.findLane(); other != "" {
		lane = new(other)
	}
	c.lane.Store(lane)
	c.waitingSince.Store(int64(x.timing.Sent))
}

// ordinaryLane saves most requests an allocation.
var ordinaryLane outcomes.Lane

// endContentWait notes that content has arrived, unless the caller has already given up.
func (x *exchange) endContentWait(c *call) {
	if c.state.Load() == running {
		x.provider.waited = c.measureWait()
		c.waitingSince.Store(0)
	}
}

// noteProgress notes what an event gives the caller. Once a stream has had output, only pings are told from the rest.
func (r *relay) noteProgress(event []byte) {
	x := r.x
	if r.pause > 0 && !fault.IsFiller(event) {
		x.provider.longestPause = max(x.provider.longestPause, r.pause)
		r.pause = 0
	}
	if x.outcome.output == fault.OutputPresent {
		return
	}
	data, _ := r.framer.Data(event, x.scratch[:0])
	if !fault.HasContent(event, data) {
		return
	}
	if r.c.isWaiting() {
		x.endContentWait(r.c)
	}
	x.outcome.output = max(x.outcome.output, fault.FindOutput(data))
}

// beginPause starts the clock of a pause before the relay blocks on its provider. That clock runs only then, so the
// time in a hold or with a slow client is no pause.
func (r *relay) beginPause() {
	c := r.c
	if !c.isWaiting() && !r.conn.Buffered() && c.state.Load() == running {
		c.pausedSince.Store(int64(max(c.measureAge()-r.pause, time.Nanosecond)))
	}
}

// endPause stops that clock, unless the call has ended during the pause.
func (r *relay) endPause() {
	c := r.c
	if c.pausedSince.Load() != 0 && c.state.Load() == running {
		r.pause = c.measurePause()
		c.pausedSince.Store(0)
	}
}

func (c *call) isWaiting() bool  { return c.waitingSince.Load() != 0 }
func (c *call) isStreamed() bool { return c.req.Features&correction.Streaming != 0 }

// measureWait returns how long the call has been waiting for its first content, or 0 if it is not.
func (c *call) measureWait() time.Duration { return c.measureSince(c.waitingSince.Load()) }

// measurePause returns how long the call has been waiting for further content, or 0 if it is not.
func (c *call) measurePause() time.Duration { return c.measureSince(c.pausedSince.Load()) }

// measureSilence returns how long the call's provider has made no progress.
func (c *call) measureSilence() time.Duration { return cmp.Or(c.measureWait(), c.measurePause()) }

func (c *call) measureSince(age int64) time.Duration {
	if age == 0 {
		return 0
	}
	return c.measureAge() - time.Duration(age)
}

// checkWaits looks at the running calls that have been silent for long. It tells each of them whether its deployment has
// an outage, and stores them for heartbeats, which must not wait for the locks of the registry.
func (g *Gateway) checkWaits() {
	counts := map[order.Waiting]int64{}
	g.live.all(func(c *call) {
		silence := c.measureSilence()
		if silence < outcomes.MinWait || c.state.Load() != running {
			return
		}
		c.hasOutage.Store(g.agent.HasOutage(c.nameConfiguredModel()))
		if c.lane.Load() != nil && silence <= longestWait {
			counts[c.describeWait(silence)]++
		}
	})
	g.waiting.Store(new(groupWaiting(counts)))
}

func (c *call) describeWait(silence time.Duration) order.Waiting {
	group := order.Waiting{
		Model:      c.nameConfiguredModel(),
		Org:        c.req.Org,
		Key:        c.req.Key,
		Route:      c.route.API,
		Lane:       string(*c.lane.Load()),
		Streamed:   c.isStreamed(),
		HasContent: !c.isWaiting(),
		Seconds:    int64(silence.Truncate(waitStep) / time.Second),
	}
	if c.move != nil {
		group.MovedFrom = c.move.From
		group.MovedBy = c.move.By
	}
	return group
}

// groupWaiting returns at most order.MaxWaiting groups. If there are more, it first reports their waits less exactly,
// and then leaves out the longest ones.
func groupWaiting(counts map[order.Waiting]int64) (all []order.Waiting) {
	if len(counts) > order.MaxWaiting {
		coarse := map[order.Waiting]int64{}
		for group, count := range counts {
			group.Seconds -= group.Seconds % int64(outcomes.MinWait/time.Second)
			coarse[group] += count
		}
		counts = coarse
	}
	for group, count := range counts {
		group.Count = count
		all = append(all, group)
	}
	slices.SortFunc(all, func(a, b order.Waiting) int { return cmp.Compare(a.Seconds, b.Seconds) })
	return all[:min(len(all), order.MaxWaiting)]
}
