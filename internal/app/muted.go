package app

import (
	"context"
	"errors"
	"fmt"
	"os"

	"golang.org/x/mod/sumdb/note"

	"andon/api"
	"andon/internal/app/config"
	"andon/internal/control"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/lib/store"
	"andon/ledger"
)

// OpenMuted loads a control plane from the data folder of cfg, which must be a copy, and describes its
// ledger. It verifies every entry, and opens the keys and files that a start needs.
//
// The control plane is muted: it is never started, has no bus, no listener and no endpoints for alerts or
// notices, and writes only to that folder.
func OpenMuted(ctx context.Context, cfg *config.Config) (held api.DrillCopy, err error) {
	a, l := &App{cfg: cfg, store: store.Dir(cfg.Data)}, cfg.Layout()
	if _, err := os.Stat(l.Ledger()); err != nil { // it would be created
		return held, err
	}
	record, ledgerKey, rekeyed, err := a.openLedger(l)
	if err != nil {
		return held, err
	}
	defer func() { err = errors.Join(err, record.Close()) }()
	verifier, err := note.NewVerifier(ledgerKey)
	if err != nil {
		return held, err
	}
	report, err := ledger.Verify(ctx, l.Ledger(), verifier, ledger.VerifyOptions{})
	if err != nil {
		return held, err
	}
	if report.Fault != nil {
		return held, fmt.Errorf("the audit log failed its integrity check: %v", report.Fault)
	}
	c, err := control.New(core.Config{Log: record, LedgerKey: ledgerKey, Rekeyed: rekeyed, Source: cfg.Control.OrderKey, OpenSigner: a.openSigner,
		Store: a.store, Evidence: true})
	if err != nil {
		return held, err
	}
	held = api.DrillCopy{Entries: report.Size, Root: report.Root.String()}
	c.View(func(s *state.State) {
		held.Revision = s.Revision
		held.Head = s.Head.String()
		held.Corrections = len(s.Past.At(report.Size).Corrections)
	})
	return held, c.Stop(ctx)
}
