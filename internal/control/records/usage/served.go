package usage

import (
	"cmp"
	"context"
	"sync"
	"time"

	"andon/order"
)

const (
	servedWait    = 250 * time.Millisecond // for which a request waits for new counts
	servedTimeout = time.Minute            // of one count

	// restPerCount is how many times as long as a count took its result stays valid, so that a large table is read rarely.
	restPerCount = 100
)

// servedCache has the latest result of CountServed.
type servedCache struct {
	mu         sync.Mutex
	counts     map[string]map[string]int64
	validUntil time.Time
}

// CountServed returns how many responses to callers have given each name since a time, by entry. The status page needs
// it during an incident, so it asks no gateway, and returns earlier counts instead of waiting for a slow table. The
// result is shared and read-only. The caller holds no lock.
func (c *Service) CountServed(ctx context.Context, since time.Time) map[string]map[string]int64 {
	if c.served.claimRefresh() {
		done := make(chan struct{})
		c.Background("counting served versions", func() {
			defer close(done)
			c.refreshServed(since)
		})
		select {
		case <-done:
		case <-ctx.Done():
		case <-time.After(servedWait):
		}
	}
	c.served.mu.Lock()
	defer c.served.mu.Unlock()
	return c.served.counts
}

// claimRefresh reports whether the counts are out of date, and nobody else is reading new ones.
func (s *servedCache) claimRefresh() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Now().Before(s.validUntil) {
		return false
	}
	s.validUntil = time.Now().Add(servedTimeout)
	return true
}

// refreshServed reads the counts from the table. If it cannot, the earlier ones stay until servedTimeout has passed.
func (c *Service) refreshServed(since time.Time) {
	began := time.Now()
	ctx, cancel := context.WithTimeout(context.Background(), servedTimeout)
	defer cancel()
	c.moving.RLock()
	totals, _, err := sumRows(ctx, c.table, Query{Since: since}, c.fleet.NewTariffFinder())
	c.moving.RUnlock()
	if err != nil {
		c.Log.Debug("cannot count the served versions in the usage table", "error", err)
		return
	}
	counts := map[string]map[string]int64{}
	for _, total := range totals {
		if total.ServedVersion == "" || total.Served == 0 || order.ReservedOrg(total.Org) {
			continue
		}
		entry := cmp.Or(total.Derivative, total.Model)
		if counts[entry] == nil {
			counts[entry] = map[string]int64{}
		}
		counts[entry][total.ServedVersion] += total.Served
	}
	c.served.mu.Lock()
	defer c.served.mu.Unlock()
	c.served.counts = counts
	c.served.validUntil = time.Now().Add(max(updateInterval, restPerCount*time.Since(began)))
}
