package demo

import (
	"context"
	"errors"
	"fmt"
	"os"

	"andon/internal/app/config"
	"andon/internal/control/state"
	"andon/internal/lib/paged/pagedtest"
	"andon/ledger"
)

// firstEntries is a ledger as it was at an earlier size.
type firstEntries struct {
	ledger.Log
	size uint64
}

func (l firstEntries) Size() uint64 { return l.size }

// compareCachedState reopens a cache at several points of a ledger, and compares its state with a plain replay.
func compareCachedState(ctx context.Context, data config.Layout, scratch string) error {
	copied := config.LayoutOf(scratch)
	signer, _, err := ledger.LoadOrCreateSigner(data.LedgerKey(), config.Default().Control.Origin)
	if err := errors.Join(err, os.Mkdir(scratch, 0o700), ledger.Copy(ctx, data.Ledger(), copied.Ledger())); err != nil {
		return err
	}
	whole, err := ledger.OpenSQLite(copied.Ledger(), signer)
	if err != nil {
		return err
	}
	defer whole.Close()
	for plain := state.New(); plain.Size < whole.Size(); {
		log := firstEntries{whole, min(whole.Size(), plain.Size+15)}
		cached, err := state.Open(ctx, log, state.CacheOptions{Path: copied.StateCache(), Interval: 3})
		if err := errors.Join(err, plain.CatchUp(ctx, log)); err != nil {
			return err
		}
		if d := pagedtest.Diff(plain, cached); d != "" {
			err = fmt.Errorf("after %d entries, the cached State%s", plain.Size, d)
		}
		if err := errors.Join(err, cached.Close()); err != nil {
			return err
		}
	}
	return nil
}
