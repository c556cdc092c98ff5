package evidence

import (
	"context"
	"time"

	"andon/api"
	"andon/internal/control/state"
	"andon/internal/domain/execution/filing"
)

const (
	// strayAge is how old a document without a ledger entry must be before it is deleted.
	// A crash between writing the document and its entry leaves such files.
	strayAge = 24 * time.Hour

	// sweepDelay lets gateways reconnect before the sweep, which lists all files and reads all digests.
	sweepDelay = time.Minute
)

func (c *Service) sweepAfterStart(ctx context.Context) {
	select {
	case <-ctx.Done():
	case <-time.After(sweepDelay):
		c.SweepEvidence(ctx)
	}
}

// SweepEvidence deletes documents that a crash has left without an entry. It never deletes a document that an
// entry names, or one that this process has stored, whose entry may still follow.
func (c *Service) SweepEvidence(ctx context.Context) {
	files := c.Evidence.Store
	if files == nil {
		return
	}
	uses := c.countFileUses()
	n, err := files.Sweep(time.Now().Add(-strayAge), func(digest string) bool {
		isStopping := ctx.Err() != nil || !c.Cfg.Leading() // Another control plane may use the file by now.
		return uses[digest] > 0 || files.WasPut(digest) || isStopping
	})
	if err != nil {
		c.Log.Warn("cannot delete orphaned evidence files; will retry at the next start", "removed", n, "error", err)
	} else if n > 0 {
		c.Log.Info("deleted orphaned evidence files that a crash left behind", "files", n)
	}
}

// countFileUses returns how many records name each file, by its digest. It reads the approval requests first,
// because the file of a request that is approved meanwhile becomes that of a snapshot.
func (c *Service) countFileUses() map[string]int {
	uses := map[string]int{}
	c.View(func(s *state.State) {
		for p := range s.ApprovalsBackward(state.ActOpen) {
			if p.Do == filing.ActFinalize {
				asked, _ := api.Read[filing.Approved](p.What) // Andon wrote it.
				uses[asked.SHA256]++
			}
		}
	})
	next := 0
	for isComplete := false; !isComplete; {
		c.View(func(s *state.State) { next, isComplete = s.Evidence.CountFileUses(uses, next) })
	}
	return uses
}
