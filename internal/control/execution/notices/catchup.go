package notices

import (
	"context"
	"sync/atomic"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/lib/timex"
)

// maxDraftWait is the longest that a reader waits for drafts, for example while the disk hangs.
const maxDraftWait = 3 * time.Second

// progress is a position, such as the ledger's size, at which a job began its last finished round.
// It is zero if the job does not run.
type progress struct{ atomic.Uint64 }

// isBehind reports whether a running job has yet to reach a position.
func (p *progress) isBehind(position uint64) bool {
	seen := p.Load()
	return seen > 0 && seen < position
}

// AwaitDrafts waits briefly for the drafts and the partners' tasks that earlier commands have caused, so that a next
// step can name them. The caller holds no lock.
func (c *Service) AwaitDrafts(ctx context.Context) {
	size, hasPlan := core.ReadPair(c.Core, func(s *state.State) (uint64, bool) { return s.Size, core.Planned(s) != nil })
	if !hasPlan {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, maxDraftWait)
	defer cancel()
	c.awaitRound(ctx)
	c.partnersAsked.await(ctx, size)
}

// awaitRound waits until the notices that are due now have been drafted.
func (c *Service) awaitRound(ctx context.Context) {
	reader := c.draftReaders.Add(1) // A draft also waits for a gateway to enforce its correction, which adds no entry.
	c.noticesDrafted.await(ctx, reader+1)
}

// await waits until a running job has reached a position, or the context ends.
func (p *progress) await(ctx context.Context, position uint64) {
	for p.isBehind(position) {
		if timex.Sleep(ctx, pace/10) != nil {
			return
		}
	}
}
