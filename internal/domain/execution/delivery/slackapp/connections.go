package slackapp

import (
	"context"
	"sync"
	"time"

	"andon/internal/lib/timex"
)

const (
	// recountAfter gives Slack time to drop a connection that was lost, such as that of the former leader.
	recountAfter = 2 * time.Minute

	// closeTime is how long Slack may still count a connection that Andon has closed.
	closeTime = 5 * time.Second
)

// Connections counts the connections that one control plane holds, because several destinations can share an app.
// The zero value is ready to use, and it is safe for concurrent use.
type Connections struct {
	mu           sync.Mutex
	byApp        map[string]int
	isRecounting bool
}

// add changes the number of connections to an app, and returns the new number.
func (c *Connections) add(app string, change int) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byApp == nil {
		c.byApp = map[string]int{}
	}
	c.byApp[app] += change
	return c.byApp[app]
}

// beginRecount reports whether a recount may begin. Two at once would each count the other's connection.
func (c *Connections) beginRecount() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	wasFree := !c.isRecounting
	c.isRecounting = true
	return wasFree
}

func (c *Connections) endRecount() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.isRecounting = false
}

// watchOthers reports the connections that are not Andon's, until there are none or ctx ends.
func (c *Client) watchOthers(ctx context.Context, l Listener) {
	for timex.Sleep(ctx, recountAfter) == nil {
		others, isCounted := c.recountOthers(ctx, l)
		if !isCounted {
			continue
		}
		l.ReportOthers(others)
		if others == 0 {
			return
		}
	}
}

// recountOthers opens a second connection for a moment, because Slack tells its count only to a new connection.
// The first connection stays open, and both take clicks.
func (c *Client) recountOthers(ctx context.Context, l Listener) (others int, isCounted bool) {
	for !l.Own.beginRecount() {
		if timex.Sleep(ctx, closeTime) != nil {
			return 0, false
		}
	}
	defer l.Own.endRecount()
	attempt, cancel := context.WithTimeout(ctx, recountAfter)
	defer cancel()
	_ = c.serveConnection(attempt, l, func(_ context.Context, total, own int) { // A failure leaves isCounted false.
		others = max(total-own, 0)
		isCounted = true
		cancel()
	})
	_ = timex.Sleep(ctx, closeTime)
	return others, isCounted
}
