package app

import (
	"context"
	"fmt"

	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/lib/durable"
	"andon/ledger"
)

// openState returns the state of a ledger, with its cache in the data folder. Close it before the ledger.
func (a *App) openState(ctx context.Context, log ledger.Log) (*state.State, error) {
	s, err := state.Open(ctx, log, state.CacheOptions{
		Path:   a.cfg.Layout().StateCache(),
		Logger: a.log,
		Memory: int(a.cfg.Control.HistoryMemory),
		HasRoom: func() bool {
			free, known := durable.Free(a.cfg.Data)
			return !known || free >= core.LowDiskSpace
		},
	})
	if err != nil {
		return nil, fmt.Errorf("cannot set up the control plane: %w", err)
	}
	return s, nil
}
