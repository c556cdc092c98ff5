package triggers

import (
	"context"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/trigger"
)

// maxAlertDelay is the longest that an unfinished firing holds back alerts, for example while the disk hangs.
const maxAlertDelay = 5 * time.Second

// beginFiring makes AwaitFiring wait until finish is called. Firings are recorded one at a time.
func (c *Service) beginFiring(ctx context.Context) (finish func()) {
	ctx, cancel := context.WithTimeout(ctx, maxAlertDelay)
	c.firingDone.Store(new(ctx.Done()))
	return cancel
}

// AwaitFiring waits until the current firing is recorded, if a trigger has opened the case. A firing writes its case,
// its incident and its containment one after another, and each changes the recommended action. The caller holds no lock.
func (c *Service) AwaitFiring(caseID string) {
	isFromTrigger := core.Read(c.Core, func(s *state.State) bool {
		k := s.Book().Case(caseID)
		return k != nil && len(k.Signals) > 0 && s.Book().Signal(k.Signals[0]).Type == trigger.SignalFired
	})
	done := c.firingDone.Load()
	if isFromTrigger && done != nil {
		<-*done
	}
}
