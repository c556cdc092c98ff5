package gateway

import (
	"cmp"
	"slices"
	"time"

	"andon/correction"
	"andon/internal/domain/monitoring/outcomes"
	"andon/internal/lib/slicesx"
	"andon/internal/wire/fault"
	"andon/order"
)

// This file measures how long requests wait for content, and reports those that have waited long. It ends none of them.
// Only the control plane knows how long a model usually takes at all gateways, so it decides whether that is a hang.

const (
	// waitStep is how often running calls are looked at, and how exactly their waits are reported.
	waitStep = 2 * time.Second

	// longestWait ends the reports of a request, because outages are judged by the last ten minutes.
	longestWait = 10 * time.Minute

	// maxWaitingCallers is how many callers of a model a report tells apart. That is enough to tell one from several.
	maxWaitingCallers = 3
)

// beginContentWait notes that the request now waits for its provider. A job or a session may be silent for long.
func (x *exchange) beginContentWait(c *call) {
	if x.describeRoute(c).Task != "" && !x.rt.Upgrade && !x.job.detached && x.probe == nil {
		c.waitingSince.Store(int64(x.timing.Sent))
	}
}

// endContentWait notes that content has arrived, unless the caller has already given up.
func (x *exchange) endContentWait(c *call) {
	if c.state.Load() == running {
		x.provider.waited = c.measureWait()
		c.waitingSince.Store(0)
	}
}

// noteContent ends the wait if an event has more than an announcement or a ping.
func (r *relay) noteContent(event []byte) {
	if !r.c.isWaiting() {
		return
	}
	data, _ := r.framer.Data(event, r.x.scratch[:0])
	if fault.HasContent(event, data) {
		r.x.endContentWait(r.c)
	}
}

func (c *call) isWaiting() bool  { return c.waitingSince.Load() != 0 }
func (c *call) isStreamed() bool { return c.req.Features&correction.Streaming != 0 }

// measureWait returns how long the call has been waiting for content, or 0 if it is not.
func (c *call) measureWait() time.Duration {
	since := c.waitingSince.Load()
	if since == 0 {
		return 0
	}
	return c.measureAge() - time.Duration(since)
}

// listWaiting returns the running calls that have had no content for long, in groups. Heartbeats read its last result,
// because they must not wait for the locks of the registry.
func (g *Gateway) listWaiting() (all []order.Waiting) {
	counts := map[order.Waiting]int64{}
	callers := map[string][][2]string{} // by model
	g.live.all(func(c *call) {
		wait := c.measureWait()
		if wait < outcomes.MinWait || wait > longestWait || c.state.Load() != running {
			return
		}
		model := c.nameConfiguredModel()
		caller := [2]string{c.req.Org, c.req.Key}
		if len(callers[model]) < maxWaitingCallers {
			callers[model] = slicesx.AppendUnique(callers[model], caller)
		} else if !slices.Contains(callers[model], caller) {
			caller = [2]string{}
		}
		group := order.Waiting{Model: model, Org: caller[0], Key: caller[1], Streamed: c.isStreamed(), Seconds: int64(wait.Truncate(waitStep) / time.Second)}
		if c.move != nil {
			group.MovedFrom = c.move.From
			group.MovedBy = c.move.By
		}
		counts[group]++
	})
	for group, count := range counts {
		group.Count = count
		all = append(all, group)
	}
	slices.SortFunc(all, func(a, b order.Waiting) int { return cmp.Compare(a.Seconds, b.Seconds) })
	return all[:min(len(all), order.MaxWaiting)]
}
