package retention

import (
	"context"
	"errors"
	"fmt"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/lib/blob"
	"andon/ledger"
)

// RepeatRedactions erases the system prompts and transcripts that a restored backup has brought back into snapshots.
// It skips the redactions that the ledger has. Call DropDocuments if it returns entries, which it may do with an error.
func (c *Service) RepeatRedactions(ctx context.Context, redactions []entry.RedactedBody) ([]ledger.Entry, error) {
	var prepared []entry.RedactedBody
	var failures error
	for _, b := range redactions {
		if !core.Read(c.Core, func(s *state.State) bool { return s.CanRedact(b.ID, b.Was) }) {
			continue
		}
		err := c.rewriteDocument(&b)
		if err != nil {
			failures = errors.Join(failures, fmt.Errorf("cannot erase the prompts of evidence snapshot %s: %w", b.ID, err))
			continue
		}
		prepared = append(prepared, b)
	}
	if len(prepared) == 0 {
		return nil, failures
	}
	entries, err := c.Execute(ctx, core.System, func(s *state.State, _ time.Time) (drafts []core.Draft, _ error) {
		isDrafted := map[string]bool{} // Each of several restores may have redacted the same snapshot.
		for _, b := range prepared {
			if s.CanRedact(b.ID, b.Was) && !isDrafted[b.ID] {
				isDrafted[b.ID] = true
				drafts = append(drafts, core.Draft{Kind: entry.TypeEvidenceRedacted, Body: b})
			}
		}
		return drafts, nil
	})
	return entries, errors.Join(failures, err)
}

// rewriteDocument stores a snapshot's document without its prompts, and names that file in the redaction. A document
// that is lost stays so, and its transcripts are still erased.
func (c *Service) rewriteDocument(b *entry.RedactedBody) error {
	files := c.evidence.Evidence.Store
	if files == nil {
		return nil
	}
	data, err := files.Get(b.Was)
	if blob.IsLost(err) {
		return nil
	}
	if err != nil {
		return err
	}
	without, err := withoutPrompts(data)
	if err != nil || without == nil {
		return err
	}
	b.Size = int64(len(without))
	b.SHA256, err = files.Put(without)
	return err
}
