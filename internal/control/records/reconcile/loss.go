package reconcile

import (
	"context"
	"maps"
	"slices"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/lib/timex"
)

// Andon concludes that its ledger has lost entries if the data folder or a control plane says so at the start, if a
// gateway has a newer policy or has cosigned a longer ledger, or if a record that is kept outside the ledger names an
// entry that the ledger lacks. Each of these goes through draftLoss.

// draftLoss drafts everything that follows from lost entries. It is one transaction, so no command can slip in
// between. New IDs skip ahead, and all login sessions and open join tokens end, because nothing says which of them
// had ended or were used.
func draftLoss(s *state.State, why string, now time.Time) []core.Draft {
	const reason = "the audit log has lost entries, for example because a backup was restored"
	drafts := []core.Draft{{Kind: entry.TypeReserved, Body: entry.ReservedBody{Reason: why}}}
	for _, id := range slices.Sorted(maps.Keys(s.People.ByID)) {
		if s.People.ByID[id].Kind == entry.KindSession {
			drafts = append(drafts, core.Draft{Kind: entry.TypeSessionEnded, Body: entry.SessionEndedBody{ID: id, Why: "revoked", Reason: reason}})
		}
	}
	for _, t := range s.Join.TokenList {
		if t.Open(now) == nil {
			drafts = append(drafts, core.Draft{Kind: entry.TypeJoinRevoked, Body: entry.RevokedBody{ID: t.ID, Reason: reason}})
		}
	}
	return drafts
}

// ReserveIDs acts on the loss that was known at the start. It does nothing if why is "".
func (c *Service) ReserveIDs(why string) error {
	if why == "" {
		return nil
	}
	c.backupEnds = core.Read(c.Core, func(s *state.State) time.Time { return s.Last })
	_, err := c.Execute(context.Background(), core.System, func(s *state.State, now time.Time) ([]core.Draft, error) {
		return draftLoss(s, why, now), nil
	})
	return err
}

// lossEvidence shows that the ledger lacks an entry.
type lossEvidence struct {
	why     string
	written time.Time // when the missing entry was written
}

// noteLoss acts on a missing entry, unless Andon has acted on a loss since that entry was written. If the ledger
// cannot be written now, the background work tries again.
func (c *Service) noteLoss(ctx context.Context, why string, written time.Time) {
	written = timex.EarlierNonZero(written, c.Cfg.Now()) // Another machine's clock may be ahead.
	if known := c.evidence.Load(); known == nil || written.After(known.written) {
		c.evidence.Store(&lossEvidence{why, written})
	}
	_, err := c.Execute(ctx, core.System, func(s *state.State, now time.Time) ([]core.Draft, error) {
		return c.draftNoticedLoss(s, now), nil
	})
	if err != nil {
		c.Log.Warn("cannot record that the audit log has lost entries; retrying", "error", err)
	}
}

// draftNoticedLoss drafts a loss that was noticed after the start, if the ledger does not have it yet.
func (c *Service) draftNoticedLoss(s *state.State, now time.Time) []core.Draft {
	if e := c.evidence.Load(); e != nil && s.Restored.Reserved.Before(e.written) {
		return draftLoss(s, e.why, now)
	}
	if gateway := c.audit.FindRollbackWitness(s.Restored.Reserved); gateway != "" {
		return draftLoss(s, "gateway "+gateway+" has cosigned entries that are missing from this audit log", now)
	}
	return nil
}
