package record

import (
	"context"
	"fmt"
	"os"

	"andon/internal/app/config"
	"andon/internal/app/transfer"
	"andon/internal/cli/term"
)

// useLedger calls use with the ledger file of a data folder. If the installation is in PostgreSQL, that file is a
// temporary copy of the database's ledger.
func (c *command) useLedger(ctx context.Context, dir string, use func(file string) error) error {
	l := config.LayoutOf(dir)
	if !l.IsNode() {
		return use(l.Ledger())
	}
	conf, err := c.Installation("", dir)
	if err != nil {
		return err
	}
	if !conf.IsInDatabase() {
		return term.WithHint(fmt.Errorf("the audit log of %s is in PostgreSQL, but control.store is not set", dir), "Set ANDON_CONFIG to the control plane's configuration file, or use --server instead of --data.")
	}
	scratch, err := os.MkdirTemp("", "andon-ledger-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(scratch)
	if err := transfer.DownloadLedger(ctx, &conf.Control, scratch); err != nil {
		return err
	}
	return use(config.LayoutOf(scratch).Ledger())
}
