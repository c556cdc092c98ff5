package limits

import (
	"context"
	"maps"
	"time"

	"andon/internal/control/records/usage"
	"andon/internal/control/state"
	"andon/internal/domain/limit"
	"andon/internal/lib/timex"
)

// Gateways send only a hash for each caller of a limit. This file finds the names by trying the known callers.

const (
	maxNames      = 1 << 19
	retryInterval = time.Minute // for a hash that belongs to no known caller
	searchTimeout = time.Second
)

// bucketName is the organization, API key or model of a bucket.
type bucketName struct {
	text  string
	isOwn bool      // It is the kind of value that the limit counts by, and no substitute for a missing one.
	tried time.Time // if text is empty: when it was last sought
}

// caller is a sender of requests, as far as limits name it.
type caller struct{ org, key, model string }

// findValue returns what a limit counts the caller by, or "".
func (c caller) findValue(per string) string {
	switch per {
	case "org":
		return c.org
	case "key":
		return c.key
	case "model":
		return c.model
	}
	return ""
}

// findKey returns the bucket in which a limit counts a caller, as a gateway chooses it.
func (g *gauge) findKey(who caller) limit.Key {
	value := who.findValue(g.Params.Per)
	if value == "" && g.Params.Per != "model" {
		return limit.Caller(g.counter, who.key, who.org)
	}
	return limit.Key{Rule: g.counter, Value: value}
}

// findNames looks up the buckets whose names are not known yet. The caller holds no lock.
func (c *Service) findNames(ctx context.Context, gauges []*gauge) {
	unnamed := c.listUnnamed(gauges)
	if len(unnamed) == 0 {
		return
	}
	c.tryCallers(unnamed, c.listIssuedCallers())
	if unnamed = c.listUnnamed(unnamed); len(unnamed) == 0 {
		return
	}
	c.tryCallers(unnamed, c.listRecordedCallers(ctx, unnamed))
	now := time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, g := range unnamed {
		for hash := range g.buckets {
			if c.names[hash].text == "" {
				c.names[hash] = bucketName{tried: now}
			}
		}
	}
}

// listUnnamed returns the limits that have a bucket whose name is worth a search.
func (c *Service) listUnnamed(gauges []*gauge) (unnamed []*gauge) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.names) > maxNames { // Those of past months and ended limits have piled up.
		clear(c.names)
	}
	for _, g := range gauges {
		if !namesCallers(&g.Params) {
			continue
		}
		for hash := range g.buckets {
			if name := c.names[hash]; name.text == "" && time.Since(name.tried) >= retryInterval {
				unnamed = append(unnamed, g)
				break
			}
		}
	}
	return unnamed
}

// tryCallers names the buckets that belong to some callers.
func (c *Service) tryCallers(gauges []*gauge, callers []caller) {
	found := map[limit.Hash]bucketName{}
	for _, g := range gauges {
		for _, who := range callers {
			key := g.findKey(who)
			hash := key.Hash()
			if _, isUsed := g.buckets[hash]; isUsed && key.Value != "" {
				found[hash] = bucketName{text: key.Value, isOwn: key.By == limit.ByValue}
			}
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.Copy(c.names, found)
}

// listIssuedCallers returns the owners of Andon's API keys, and the configured models.
func (c *Service) listIssuedCallers() (callers []caller) {
	c.View(func(s *state.State) {
		for _, key := range s.KeyList {
			callers = append(callers, caller{org: key.Org, key: key.ID})
		}
	})
	for name := range c.registry.Catalog() {
		callers = append(callers, caller{model: name})
	}
	return callers
}

// listRecordedCallers returns those who have sent requests within the windows of some limits. A proxy or a token can
// name callers that have no API key.
func (c *Service) listRecordedCallers(ctx context.Context, gauges []*gauge) (callers []caller) {
	now := c.Cfg.Now()
	since := now
	for _, g := range gauges {
		since = timex.Earlier(since, g.Params.Window.FindStart(now))
	}
	ctx, cancel := context.WithTimeout(ctx, searchTimeout)
	defer cancel()
	table, err := c.usage.Sum(ctx, usage.Query{Since: since, Within: askTimeout})
	if err != nil {
		c.Log.Debug("cannot look up the callers of a limit in the usage table", "error", err)
	}
	for i := range table.Totals {
		row := &table.Totals[i]
		callers = append(callers, caller{org: row.Org, key: row.Key, model: row.Model})
	}
	return callers
}
