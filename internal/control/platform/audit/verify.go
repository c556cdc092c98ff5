package audit

import (
	"context"
	"errors"
	"sync"

	"golang.org/x/mod/sumdb/note"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/ops"
	"andon/ledger"
)

// The control plane verifies its own ledger on request. That finds a damaged disk and changes by those
// who lack the ledger's key. It runs in the background, one at a time: years of entries take minutes.

// verification is the state of these checks. The values that it points to do not change.
type verification struct {
	asked chan struct{} // has room for one
	mu    sync.Mutex
	now   api.LedgerVerification
}

func (c *Service) verificationRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.VerifyLedger, c.verifyLedger),
		core.Handle(ops.GetLedgerVerification, c.getLedgerVerification),
	}
}

func (v *verification) get() api.LedgerVerification {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.now
}

// start asks for a verification of so many entries, unless one is running.
func (v *verification) start(entries uint64) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.now.Running == nil {
		v.now.Running = &api.LedgerProgress{Entries: entries}
		v.asked <- struct{}{}
	}
}

func (v *verification) progress(checked, entries uint64) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.now.Running = &api.LedgerProgress{Checked: checked, Entries: entries}
}

func (v *verification) end(found *api.LedgerVerdict) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.now = api.LedgerVerification{Last: found}
}

func (c *Service) getLedgerVerification(cl *core.Call) (api.LedgerVerification, error) {
	return c.verification.get(), nil
}

func (c *Service) verifyLedger(cl *core.Call) (api.LedgerVerification, error) {
	c.verification.start(c.Cfg.Log.Size())
	return c.verification.get(), nil
}

// verifyWhenAsked runs the verifications.
func (c *Service) verifyWhenAsked(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.verification.asked:
			c.verify(ctx)
		}
	}
}

const damagedLedger = "the audit log failed its integrity check; keep a copy of the data folder, and run `andon ledger verify` for details"

// verify checks the ledger once. A fault is an alarm.
func (c *Service) verify(ctx context.Context) {
	found := &api.LedgerVerdict{At: c.Cfg.Now().UTC().Round(0), Detail: "the audit log could not be checked; see the control plane's server log for the cause"}
	defer c.verification.end(found) // after a panic, too
	key, err := note.NewVerifier(c.Cfg.LedgerKey)
	if err != nil || c.Cfg.LedgerFile == "" && c.Cfg.VerifyLedger == nil {
		found.Detail = "the audit log could not be checked, because the control plane does not know its file or public key"
		return
	}
	var report ledger.Report
	if options := (ledger.VerifyOptions{Progress: c.verification.progress}); c.Cfg.VerifyLedger != nil {
		report, err = c.Cfg.VerifyLedger(ctx, key, options)
	} else {
		report, err = ledger.Verify(ctx, c.Cfg.LedgerFile, key, options)
	}
	found.Sound, found.Entries, found.Detail = err == nil, report.Size, ""
	var fault *ledger.Fault
	switch {
	case errors.As(err, &fault) && ctx.Err() == nil:
		if found.Fault, found.Detail = string(fault.Kind), fault.Detail; fault.Entry >= 0 {
			found.FirstBad = &fault.Entry
		}
		c.NoteFault(damagedLedger, err)
	case err != nil:
		found.Detail = err.Error()
	default:
		c.NoteFault(damagedLedger, nil)
	}
}
