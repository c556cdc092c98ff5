package preview

import (
	"cmp"
	"context"
	"sync"
	"time"

	"andon/internal/domain/record/warehouse"
)

// An operator may be waiting for a preview before a stop, so ClickHouse gets only a part of its time.
const (
	storeTime = 1500 * time.Millisecond // The CLI waits two seconds for the preview of a stop.
	pingTime  = 500 * time.Millisecond  // of storeTime, to show that it answers at all

	silentPause  = 10 * time.Second // how long previews then do without a ClickHouse that did not
	slowPause    = 10 * time.Minute // how long they read fewer records after one ran out of time
	maxSlowdowns = 4

	maxStoreQueries = 4 // at the same time, which bounds the memory of replays
)

// storePace remembers how ClickHouse has answered, so that previews do not wait for the same fault again.
type storePace struct {
	running chan struct{} // has an element for each query

	mu          sync.Mutex
	silence     error // why the last ping failed
	silentUntil time.Time
	slowdowns   int
	slowUntil   time.Time
}

// askStore runs a query, but waits no longer than storeTime, and leaves gateways a quarter of the context's time.
func askStore[T any](ctx context.Context, c *Service, query func(context.Context, *warehouse.Warehouse) (T, error)) (none T, err error) {
	w, err := c.store.Warehouse()
	if err != nil {
		return none, err
	}
	budget := storeTime
	if deadline, ok := ctx.Deadline(); ok {
		budget = min(budget, time.Until(deadline)*3/4)
	}
	ctx, cancel := context.WithTimeout(ctx, budget)
	defer cancel()
	return runPaced(ctx, &c.pace, w.Ping, func() (answer T, err error) {
		panicked := c.Guard.Do("a preview from ClickHouse", func() { answer, err = query(ctx, w) })
		return answer, cmp.Or(panicked, err)
	})
}

// runPaced runs a query if ClickHouse answers a ping. It returns when ctx ends, even if the query is still computing.
func runPaced[T any](ctx context.Context, pace *storePace, ping func(context.Context) error, query func() (T, error)) (T, error) {
	var none, answer T
	err := pace.checkAlive(ctx, ping)
	if err != nil {
		return none, err
	}
	select {
	case pace.running <- struct{}{}:
	case <-ctx.Done():
		return none, ctx.Err()
	}
	done := make(chan struct{})
	go func() {
		answer, err = query()
		<-pace.running
		close(done)
	}()
	select {
	case <-done:
		return answer, err
	case <-ctx.Done():
		return none, ctx.Err()
	}
}

// checkAlive returns an error if ClickHouse does not answer now, or did not a moment ago.
func (p *storePace) checkAlive(ctx context.Context, ping func(context.Context) error) error {
	p.mu.Lock()
	silence := p.silence
	isPaused := time.Now().Before(p.silentUntil)
	p.mu.Unlock()
	if isPaused {
		return silence
	}
	pingCtx, cancel := context.WithTimeout(ctx, pingTime)
	defer cancel()
	err := ping(pingCtx)
	if err != nil && pingCtx.Err() != nil && ctx.Err() == nil { // A quick failure costs the next preview nothing.
		p.mu.Lock()
		defer p.mu.Unlock()
		p.silence = err
		p.silentUntil = time.Now().Add(silentPause)
	}
	return err
}

// noteSlow makes the next previews read a quarter as many records.
func (p *storePace) noteSlow() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.slowdowns = min(p.slowdowns+1, maxSlowdowns)
	p.slowUntil = time.Now().Add(slowPause)
}

// limitRecords returns how many records a preview reads in place of the usual number.
func (p *storePace) limitRecords(usual int) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.slowdowns > 0 && time.Now().After(p.slowUntil) {
		p.slowdowns--
		p.slowUntil = time.Now().Add(slowPause)
	}
	return max(usual>>(2*p.slowdowns), minStored)
}
