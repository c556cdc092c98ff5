package transfer

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"andon/internal/app/config"
	"andon/internal/lib/postgres"
	"andon/internal/lib/usagetable"
)

// downloadUsage copies the usage table of a database into a folder.
func downloadUsage(ctx context.Context, from *config.Control, dir string) error {
	return useReader(ctx, from, func(db *postgres.DB) error {
		table := usagetable.OpenFile(config.LayoutOf(dir).Usage())
		if err := errors.Join(db.CopyUsage(ctx, table), table.Close()); err != nil {
			return fmt.Errorf("cannot copy the usage table: %w", err)
		}
		return nil
	})
}

// uploadUsage copies the folder's usage table, if it has one.
func (m *migration) uploadUsage(ctx context.Context) error {
	if _, err := os.Stat(m.layout.Usage()); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	table := usagetable.OpenFile(m.layout.Usage())
	if err := errors.Join(table.CopyTo(ctx, m.term.Usage()), table.Close()); err != nil {
		return fmt.Errorf("cannot copy the usage table: %w", err)
	}
	return nil
}
