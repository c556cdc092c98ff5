package requeststore

import (
	"context"
	"maps"
	"slices"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/record"
	"andon/internal/lib/timex"
	"andon/order"
)

// Nothing stores which erasures are done. Each pass compares the audit log's erasures with the table itself, so no
// restart, lost response or restored backup can leave one out.

// erasureWait is how long a command waits for ClickHouse to erase a user.
const erasureWait = 5 * time.Second

// listErasures returns the audit log's erasures of end users.
func (c *Service) listErasures() []order.ErasedUser {
	return core.Read(c.Core, func(s *state.State) []order.ErasedUser { return s.Disclosures.Erasures() })
}

// insertRows is the only place where records enter ClickHouse. It first erases users from those that arrive late.
func (c *Service) insertRows(ctx context.Context, rows []record.Row) error {
	c.inserting <- struct{}{}
	defer func() { <-c.inserting }()
	record.EraseRows(rows, order.IndexErasedUsers(c.listErasures()))
	return c.store.Insert(ctx, rows)
}

// awaitInsert waits until the current insert, if any, has ended.
func (c *Service) awaitInsert() {
	c.inserting <- struct{}{}
	<-c.inserting
}

// runErasure erases end users from ClickHouse until ctx ends.
func (c *Service) runErasure(ctx context.Context) {
	c.runUpkeep(ctx, upkeep{
		failure:      "erased end users cannot be removed from ClickHouse",
		countReasons: func() int64 { return c.reloads.Load() + int64(len(c.listErasures())) },
		runPass:      c.eraseUsers,
	})
}

// eraseUsers makes one pass of runErasure.
func (c *Service) eraseUsers(ctx context.Context) error {
	all := order.IndexErasedUsers(c.listErasures())
	if len(all) == 0 {
		return nil
	}
	c.awaitInsert() // It may have begun before the latest erasure.
	unfinished, err := c.store.FindUnfinished(ctx, all)
	if err != nil {
		return err
	}
	if c.store.IsReplicated() { // The search has seen only one replica, whereas an erasure waits for all.
		for user := range c.begun {
			unfinished[user] = all[user]
		}
	}
	finished := maps.Clone(all)
	for user := range unfinished {
		delete(finished, user)
	}
	err = c.confirmErasures(ctx, finished)
	if err != nil || len(unfinished) == 0 {
		return err
	}
	c.begun = unfinished
	err = c.store.Erase(ctx, unfinished)
	if err != nil {
		return err
	}
	c.begun = nil
	return c.confirmErasures(ctx, all)
}

// confirmErasures replaces the erasures that ClickHouse is known to have finished, unless a second server may have
// records of its own.
func (c *Service) confirmErasures(ctx context.Context, finished order.ErasedUsers) error {
	if err := c.store.CheckServers(ctx); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.erased = finished
	return nil
}

// ListPendingErasures returns the pseudonyms of the users whose erasure ClickHouse has not confirmed to this process.
func (c *Service) ListPendingErasures(s *state.State) (users []string) {
	if !c.IsOn() {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, e := range s.Disclosures.Erasures() {
		if c.erased[e.Whom()].Before(e.At) {
			users = append(users, e.User)
		}
	}
	slices.Sort(users)
	return slices.Compact(users)
}

// AwaitErasure waits until ClickHouse has erased a user, but at most erasureWait. The caller must not hold a lock.
func (c *Service) AwaitErasure(ctx context.Context, user string) {
	ctx, cancel := context.WithTimeout(ctx, erasureWait)
	defer cancel()
	for c.IsOn() && slices.Contains(core.Read(c.Core, c.ListPendingErasures), user) {
		if timex.Sleep(ctx, upkeepPoll) != nil {
			return
		}
	}
}
