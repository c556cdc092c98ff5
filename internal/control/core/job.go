package core

import (
	"context"
	"time"
)

// Job is work that runs in the background as long as the control plane does. Run returns when its
// context ends; that is the only way in which jobs are stopped. A job that has to finish a write to the
// ledger first passes context.WithoutCancel to it.
type Job struct {
	Name string
	Run  func(ctx context.Context)
}

// Every calls round once per period until ctx ends. The first call comes after one period. Calls never
// overlap: a slow one delays the next.
func Every(ctx context.Context, period time.Duration, round func(ctx context.Context)) {
	tick := time.NewTicker(period)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			round(ctx)
		}
	}
}

// Service runs f in a goroutine, with a context that ends when the control plane stops. After a panic it
// starts f again, unless the control plane is stopping.
func (c *Core) Service(doing string, f func(ctx context.Context)) {
	c.Running.Go(func() { c.Guard.Keep(c.Lifetime.Done(), doing, func() { f(c.Lifetime) }) })
}
