package usage

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"andon/internal/lib/usagetable"
)

// A stop has to know what the latest responses of a model have named, and cannot wait for a scan of the table. So this
// file keeps the ends of the table's rows in memory.

const (
	// LatestResponses is how many of an entry's latest responses HaveLatestNamed looks at.
	LatestResponses = 20

	// maxLatestNames limits the memory. Callers can invent snapshots, and a router can respond with many names.
	maxLatestNames = 16_384
)

// target is an entry at a version, as gateways have decided it. version is empty if the entry has none.
type target struct{ entry, version string }

// run is some responses that have all named the same model. Its time is in Unix milliseconds.
type run struct{ first, count int64 }

// namedRuns are the latest responses of a target that have named one model.
type namedRuns struct {
	last int64 // when the last one ended, in Unix milliseconds
	runs []run // oldest first, and only as many as LatestResponses needs
}

// latestNames is safe for concurrent use.
type latestNames struct {
	mu       sync.Mutex
	isLoaded bool
	byTarget map[target]map[string]*namedRuns // The inner key is the name in the responses, or "" if they had none.
	size     int                              // of all inner maps
	omitted  int64                            // when the last response ended for which there was no room
}

// add notes rows that have just been added to the table.
func (l *latestNames) add(rows []usagetable.Row) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range rows {
		if rows[i].Served > 0 {
			l.addRow(&rows[i])
		}
	}
}

func (l *latestNames) addRow(row *usagetable.Row) {
	key := target{entry: cmp.Or(row.Derivative, row.Model), version: row.Version}
	named := l.byTarget[key][row.ServedVersion]
	if named == nil && l.size >= maxLatestNames {
		l.omitted = max(l.omitted, row.Last)
		return
	}
	if named == nil {
		named = new(namedRuns)
		if l.byTarget == nil {
			l.byTarget = map[target]map[string]*namedRuns{}
		}
		if l.byTarget[key] == nil {
			l.byTarget[key] = map[string]*namedRuns{}
		}
		l.byTarget[key][row.ServedVersion] = named
		l.size++
	}
	named.last = max(named.last, row.Last)
	at, _ := slices.BinarySearchFunc(named.runs, row.First, func(r run, first int64) int { return cmp.Compare(r.first, first) })
	named.runs = slices.Insert(named.runs, at, run{first: row.First, count: row.Served})
	if len(named.runs) > LatestResponses { // Each run has at least one response.
		named.runs = slices.Delete(named.runs, 0, 1)
	}
}

// forgetBefore removes the names that no response has had since a time in Unix milliseconds.
func (l *latestNames) forgetBefore(oldest int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for key, names := range l.byTarget {
		for name, named := range names {
			if named.last < oldest {
				delete(names, name)
				l.size--
			}
		}
		if len(names) == 0 {
			delete(l.byTarget, key)
		}
	}
}

// haveNamed is HaveLatestNamed. A row does not say how its responses were spread over its time, so it counts only if it
// began after the last response with an unwanted name.
func (l *latestNames) haveNamed(key target, isWanted func(name string) bool) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	lastUnwanted := l.omitted
	var wanted []run
	for name, named := range l.byTarget[key] {
		if name != "" && isWanted(name) {
			wanted = append(wanted, named.runs...)
		} else {
			lastUnwanted = max(lastUnwanted, named.last)
		}
	}
	var count int64
	for _, r := range wanted {
		if r.first > lastUnwanted {
			count += r.count
		}
	}
	return count >= LatestResponses
}

func (l *latestNames) hasLoaded() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.isLoaded
}

// HaveLatestNamed reports whether it is certain that the last LatestResponses responses of an entry at a version all had
// a wanted name. It considers the last two days, and does not wait.
func (c *Service) HaveLatestNamed(entry, version string, isWanted func(name string) bool) bool {
	return c.latest.haveNamed(target{entry: cleanName(entry), version: cleanName(version)}, isWanted)
}

// RefreshLatest has the gateways deliver their totals, so that HaveLatestNamed knows the last seconds too. It gives up
// when the time is over. The caller holds no lock.
func (c *Service) RefreshLatest(within time.Duration) {
	if !c.latest.hasLoaded() { // The first scan can take longer.
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), within)
	defer cancel()
	_, _ = c.requestDelivery(ctx, c.Cfg.Now(), within/2) // What the other gateways have delivered is still worth reading.
	_, _ = c.catchUp(ctx)                                // The job that updates the table reports its errors.
}

// loadLatest reads the table into c.latest, unless that has been done. writing is held.
func (c *Service) loadLatest(ctx context.Context) error {
	if c.latest.hasLoaded() {
		return nil
	}
	var loaded latestNames
	err := c.table.Scan(ctx, usagetable.Filter{Since: c.findOldestHourly()}, func(page []usagetable.Row) error {
		loaded.add(page)
		return nil
	})
	if err != nil {
		return fmt.Errorf("cannot read the latest responses: %w", err)
	}
	c.latest.mu.Lock()
	defer c.latest.mu.Unlock()
	c.latest.byTarget = loaded.byTarget
	c.latest.size = loaded.size
	c.latest.omitted = loaded.omitted
	c.latest.isLoaded = true
	return nil
}

// findOldestHourly returns the time from which the table has rows by the hour, in Unix milliseconds.
func (c *Service) findOldestHourly() int64 {
	return max(c.EarliestNow().Add(-hourlyFor).UnixMilli(), 0)
}
