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
// It reports the requests that have been silent for long. Only the control plane knows how long a model usually takes
// at all gateways, so it decides whether that counts against the model. Only a failover ends such requests.

const (
	// waitStep is how often running calls are looked at, and how exactly their waits are reported.
	waitStep = 2 * time.Second

	// longestWait ends the reports of a request, because outages are judged by the last ten minutes.
	longestWait = 10 * time.Minute

	// unreadPause is how much waiting may add up before events are parsed to see whether they have content.
	unreadPause = time.Second

	// minFreeze is the gap between two rounds of watchDeadlines that shows that the gateway itself was not running.
	minFreeze = 3 * time.Second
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

// noteProgress notes what an event gives the caller. Only content is progress. Once a stream has had output, it parses
// about one event per second.
func (r *relay) noteProgress(event []byte) {
	x := r.x
	hadOutput := x.outcome.output == fault.OutputPresent
	if hadOutput && r.pause < unreadPause {
		return
	}
	data, _ := r.framer.Data(event, x.scratch[:0])
	if !fault.HasContent(event, data) {
		return
	}
	x.provider.longestPause = max(x.provider.longestPause, r.pause)
	r.pause = 0
	if hadOutput {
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
	var stalled []waker
	g.live.all(func(c *call) {
		silence := c.measureSilence()
		if silence < outcomes.MinStall || c.state.Load() != running || g.wasFrozenWithin(silence) {
			return
		}
		if c.move != nil && c.lane.Load() == &ordinaryLane && !c.hasMissed.Swap(true) {
			c.asked.Tracker().NoteFallbackMiss()
		}
		if silence < outcomes.MinWait {
			return
		}
		c.hasOutage.Store(g.agent.HasOutage(c.nameConfiguredModel()))
		if c.lane.Load() != nil && silence <= longestWait {
			counts[c.describeWait(silence)]++
		}
		if c.hasOutage.Load() && c.lane.Load() == &ordinaryLane && g.isFailedOver(c) {
			if w, ok := c.mark(cut, &answerStalled); ok {
				stalled = append(stalled, w)
			}
		}
	})
	wakeAll(stalled)
	g.waiting.Store(new(groupWaiting(counts)))
}

// isFailedOver reports whether an operator or this gateway has moved new requests away from a running call's model.
func (g *Gateway) isFailedOver(c *call) bool {
	if t := c.model.Tracker(); t.Cause() != "" && t.CoversEveryone() && !t.IsFallbackHanging() {
		return true
	}
	request := *c.asSent()
	request.Live = false
	now, _ := g.clock.Span()
	var verdict correction.Verdict
	g.current.Load().Policy.Decide(&request, now, &verdict)
	return slices.ContainsFunc(verdict.Refused, (*correction.Rule).IsFailover)
}

// noteAwake records that the gateway is running, and whether it has just been frozen, for example with its machine.
func (g *Gateway) noteAwake() {
	mono := g.clock.Mono()
	if last := g.awakeAt.Load(); last != 0 && mono-last > int64(minFreeze) {
		g.thawedAt.Store(mono)
	}
	g.awakeAt.Store(max(mono, 1))
}

// wasFrozenWithin reports whether the gateway itself has paused during a wait, which then says nothing about the provider.
func (g *Gateway) wasFrozenWithin(wait time.Duration) bool {
	mono := g.clock.Mono()
	awakeAt := g.awakeAt.Load()
	thawedAt := g.thawedAt.Load()
	return awakeAt != 0 && mono-awakeAt > int64(minFreeze) || thawedAt != 0 && mono-thawedAt < int64(wait)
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
