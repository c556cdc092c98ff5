package front

import (
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	enoughChecks    = 3
	longestCheckGap = 65 * time.Second // A longer pause ends a series.
)

// healthCheckers are parts of the User-Agent of load balancers, in lower case. HAProxy sends no User-Agent.
var healthCheckers = []string{"health", "probe", "googlehc", "envoy"}

// ReadinessChecks tells a load balancer, which keeps checking /readyz, from a script that waits for the start.
// The zero value has seen no check. It is safe for concurrent use.
type ReadinessChecks struct {
	mu       sync.Mutex
	last     time.Time
	evidence int // from the current series of successful checks; enoughChecks of it mean a load balancer
}

// NoteCheck counts a successful check. One is enough if it comes from a known load balancer.
func (c *ReadinessChecks) NoteCheck(userAgent string, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if now.Sub(c.last) > longestCheckGap {
		c.evidence = 0
	}
	c.last = now
	c.evidence++
	if isHealthChecker(userAgent) {
		c.evidence = enoughChecks
	}
}

func isHealthChecker(userAgent string) bool {
	userAgent = strings.ToLower(userAgent)
	return userAgent == "" || slices.ContainsFunc(healthCheckers, func(part string) bool { return strings.Contains(userAgent, part) })
}

// IsWatched reports whether a load balancer may still take the server for ready.
func (c *ReadinessChecks) IsWatched(now time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.evidence >= enoughChecks && now.Sub(c.last) <= longestCheckGap
}
