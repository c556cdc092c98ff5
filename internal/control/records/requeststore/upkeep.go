package requeststore

import (
	"context"
	"time"

	"andon/internal/control/core"
	"andon/internal/lib/words"
)

const (
	upkeepPoll    = 100 * time.Millisecond // between two looks at the memory
	upkeepTimeout = time.Hour              // of a pass, which may rewrite the whole table

	// After a pass, the next one waits restFactor times as long as that took, within these limits.
	restFactor = 100
	minRest    = time.Minute
	maxRest    = time.Hour

	// The pause after a failure doubles up to maxRetryPause, because each attempt may queue another mutation.
	firstRetryPause = 2 * time.Second
	maxRetryPause   = 10 * time.Minute
)

// upkeep is work on the stored records that is repeated regularly.
type upkeep struct {
	failure      string       // what the status says while it fails
	countReasons func() int64 // grows whenever a pass is needed at once
	runPass      func(context.Context) error
}

// runUpkeep runs passes until ctx ends, except while the status already says that ClickHouse is down.
func (c *Service) runUpkeep(ctx context.Context, work upkeep) {
	var next time.Time
	var handled int64
	var retryPause time.Duration
	core.Every(ctx, upkeepPoll, func(ctx context.Context) {
		_, err := c.Warehouse()
		reasons := work.countReasons()
		began := time.Now()
		if err != nil || reasons == handled && began.Before(next) {
			return
		}
		handled = reasons
		limited, cancel := context.WithTimeout(ctx, upkeepTimeout)
		defer cancel()
		err = work.runPass(limited)
		if err == nil {
			c.SetFault(work.failure, "")
			retryPause = 0
			next = time.Now().Add(min(max(restFactor*time.Since(began), minRest), maxRest))
			return
		}
		isRepeated := retryPause > 0 && ctx.Err() == nil // One lost response is no problem yet.
		if isRepeated && c.SetFault(work.failure, work.failure+": "+words.Clause(err.Error())) {
			c.Alarm(work.failure, "error", err)
		}
		retryPause = min(max(2*retryPause, firstRetryPause), maxRetryPause)
		next = time.Now().Add(retryPause)
	})
}
