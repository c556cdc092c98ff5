package backup

import (
	"context"
	"os"

	"andon/internal/app/config"
	"andon/internal/app/transfer"
)

// newWriter returns a writer for the store that holds the installation.
func (c *command) newWriter(conf *config.Config) *backupWriter {
	b := &backupWriter{dir: conf.Data, progress: c.sign("backup")}
	if conf.IsInDatabase() {
		b.database = &conf.Control
	}
	return b
}

// fillFromDatabase writes the node's own files, such as its gateway's, and then a snapshot of the database.
// scratch is the name of a temporary folder.
func (b *backupWriter) fillFromDatabase(ctx context.Context, scratch string) error {
	if err := b.files(ctx, b.dir); err != nil {
		return err
	}
	if err := os.Mkdir(scratch, 0o700); err != nil {
		return err
	}
	defer os.RemoveAll(scratch)
	if err := transfer.Download(ctx, b.database, scratch); err != nil {
		return err
	}
	if err := b.files(ctx, scratch); err != nil {
		return err
	}
	if err := b.writeUsage(ctx, config.LayoutOf(scratch).Usage(), scratch+".usage"); err != nil {
		return err
	}
	return b.file(config.LayoutOf(scratch).Ledger(), backupData+"ledger.db", 0o600)
}
