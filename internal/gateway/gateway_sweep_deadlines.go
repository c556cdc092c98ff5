package gateway

import (
	"context"
	"sync/atomic"
	"time"

	"andon/correction"
	"andon/internal/gateway/autonomy"
	"andon/internal/gateway/ruleset"
)

// watchEvery is how often running calls are checked against the time limits of their sessions.
const watchEvery = 100 * time.Millisecond

// deadlines counts the running calls that have an ending.
type deadlines struct{ atomic.Int64 }

// ending is when a running call has to be ended, and why.
type ending struct {
	at   int64
	rule *correction.Rule
	why  *reason
}

// watchDeadlines looks for calls that have run or waited too long, until ctx ends.
func (g *Gateway) watchDeadlines(ctx context.Context) {
	ticker := time.NewTicker(watchEvery)
	defer ticker.Stop()
	waits := time.NewTicker(waitStep)
	defer waits.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			g.noteAwake()
			g.deadlines.watch(g)
		case <-waits.C:
			g.checkWaits()
		}
	}
}

// watch ends the calls whose sessions have run for too long. As after a sweep, their
// goroutines write the end of the streams.
func (t *deadlines) watch(g *Gateway) {
	if t.Load() <= 0 {
		return
	}
	mono := g.clock.Mono()
	var over []waker
	g.live.all(func(c *call) {
		if e := c.end.Load(); e != nil && mono >= e.at {
			if w, ok := c.mark(cut, e.why); ok {
				over = append(over, w)
			}
		}
	})
	if len(over) > 0 {
		wakeAll(over)
		g.metrics.cuts.Add(float64(len(over)))
		time.AfterFunc(patience, g.force)
	}
}

// bound sets when a running call has to end under a new policy. If the correction did not
// apply to the call before, its seconds run from now.
func (t *deadlines) bound(c *call, v *correction.Verdict, rl *ruleset.Ruleset, mono int64) {
	old := c.end.Load()
	if old == nil && len(v.Sessions) == 0 {
		return
	}
	var next *ending
	for _, r := range v.Sessions {
		n, ok := r.Correction.Params.Clamp[autonomy.Seconds]
		if !ok {
			continue
		}
		e := old
		if old == nil || old.rule.Correction.ID != r.Correction.ID {
			e = &ending{mono + int64(n*1e9), r, &reason{ruleset: rl, refused: []*correction.Rule{r}, clamp: autonomy.Seconds}}
		}
		if next == nil || e.at < next.at {
			next = e
		}
	}
	if next != old && c.end.CompareAndSwap(old, next) {
		t.Add(present(next) - present(old))
	}
}

func present(e *ending) int64 {
	if e == nil {
		return 0
	}
	return 1
}
