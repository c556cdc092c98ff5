// Package transfer copies an installation between a data folder with SQLite and a PostgreSQL database.
// Backups always have the form of such a folder, so either store can restore a backup of the other.
//
// At no moment of a migration can both copies start. The database is marked as unfinished until the folder is
// marked as migrated, and repeating an interrupted migration completes it.
package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"andon/internal/app/config"
	"andon/internal/lib/postgres"
	"andon/internal/lib/store"
	"andon/ledger"
)

// Download copies one moment of a database into an empty folder. Control planes can keep running meanwhile.
func Download(ctx context.Context, from *config.Control, dir string) error {
	// The usage table comes first, because it can catch up with a newer signal log.
	if err := downloadUsage(ctx, from, dir); err != nil {
		return err
	}
	return useSnapshot(ctx, from, func(entries ledger.Store, files store.Store) error {
		if err := copyFiles(ctx, files, store.Dir(dir)); err != nil {
			return err
		}
		return ledger.CopyStore(ctx, entries, config.LayoutOf(dir).Ledger())
	})
}

// DownloadLedger is Download for only the ledger.
func DownloadLedger(ctx context.Context, from *config.Control, dir string) error {
	return useSnapshot(ctx, from, func(entries ledger.Store, _ store.Store) error {
		return ledger.CopyStore(ctx, entries, config.LayoutOf(dir).Ledger())
	})
}

// useReader calls use with a connection that only reads.
func useReader(ctx context.Context, from *config.Control, use func(*postgres.DB) error) error {
	if err := CheckVariables(from); err != nil {
		return err
	}
	db, err := postgres.OpenReader(ctx, from.Store, from.StoreKey)
	if err != nil {
		return err
	}
	defer db.Close()
	return use(db)
}

func useSnapshot(ctx context.Context, from *config.Control, use func(ledger.Store, store.Store) error) error {
	return useReader(ctx, from, func(db *postgres.DB) error {
		return db.Snapshot(ctx, func(entries ledger.Store, files store.Store) error {
			if err := CheckFinished(files); err != nil {
				return err
			}
			if _, size, err := entries.Head(ctx); err != nil {
				return err
			} else if size == 0 {
				return postgres.ErrEmpty
			}
			return use(entries, files)
		})
	})
}

// CheckVariables finds environment variables that are not set. Commands leave these in the configuration,
// because they need few of its settings, and the name of one must not become the store key.
func CheckVariables(c *config.Control) error {
	if values := c.Store + " " + c.StoreKey; strings.Contains(values, "${") {
		return fmt.Errorf("control.store or control.store_key uses an environment variable that is not set; export %s, and try again",
			cmp.Or(config.FindVariable(values), "it"))
	}
	return nil
}

// copyFiles copies the files that a leader needs.
func copyFiles(ctx context.Context, from, to store.Store) error {
	files, err := from.List("")
	if err != nil {
		return err
	}
	for _, f := range files {
		if config.PlacementOf(f.Name)&config.Shared == 0 && f.Name != config.LayoutOf("").OperatorToken() && f.Name != config.LayoutOf("").Restored() {
			continue
		}
		data, err := from.Read(f.Name)
		if err == nil {
			err = errors.Join(to.Write(f.Name, data), ctx.Err())
		}
		if err != nil {
			return fmt.Errorf("cannot copy the file %s: %w", f.Name, err)
		}
	}
	return nil
}
