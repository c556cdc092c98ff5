package requeststore

import (
	"cmp"
	"context"
	"time"

	"andon/internal/domain/controlconfig"
	"andon/internal/domain/record/warehouse"
	"andon/internal/lib/timex"
)

// ConfiguredKeep returns control.requests.keep, or 0 without ClickHouse.
func (c *Service) ConfiguredKeep() time.Duration {
	if !c.IsOn() {
		return 0
	}
	return time.Duration(cmp.Or(c.Cfg.Requests.Keep, controlconfig.DefaultRequestsKeep))
}

// DeletedBefore returns the time before which expired records were deleted, or zero. An answer is complete only from
// then on, although legal holds may keep earlier days. It does not wait.
func (c *Service) DeletedBefore() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.deletedBefore
}

// RunExpiry deletes expired records until ctx ends. findCutoff returns the time before which the records of a day
// must be deleted, or zero. It is asked right before each deletion, so that a new legal hold applies at once.
func (c *Service) RunExpiry(ctx context.Context, findCutoff func(warehouse.Day) time.Time) {
	c.runUpkeep(ctx, upkeep{
		failure:      "expired request records cannot be deleted from ClickHouse",
		countReasons: c.reloads.Load,
		runPass:      func(ctx context.Context) error { return c.deleteExpired(ctx, findCutoff) },
	})
}

// deleteExpired makes one pass of RunExpiry.
func (c *Service) deleteExpired(ctx context.Context, findCutoff func(warehouse.Day) time.Time) error {
	days, err := c.store.ListDays(ctx)
	if err != nil {
		return err
	}
	for _, day := range days {
		cutoff := findCutoff(day)
		if cutoff.IsZero() {
			continue
		}
		c.mu.Lock()
		c.deletedBefore = timex.Later(c.deletedBefore, cutoff)
		c.mu.Unlock()
		err = c.store.DeleteBefore(ctx, day, cutoff)
		if err != nil {
			return err
		}
		c.Log.Info("deleted expired request records from ClickHouse", "from", day.Oldest, "until", cutoff)
	}
	return nil
}
