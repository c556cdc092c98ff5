package ledger

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
)

// Copy writes a consistent snapshot of the ledger at path into a new file. The ledger can be in
// use meanwhile, also by another process, and its writers do not wait. Erased values are not in
// the copy.
func Copy(ctx context.Context, path, to string) error {
	path, err := realPath(path)
	if err != nil {
		return fmt.Errorf("cannot copy the audit log: %w", err)
	}
	f, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600) // SQLite would create it with the umask's mode
	if err != nil {
		return fmt.Errorf("cannot copy the audit log: %w", err)
	}
	err = f.Close()
	if err == nil {
		err = copyInto(ctx, path, to)
	}
	if err != nil {
		os.Remove(to)
		return fmt.Errorf("cannot copy the audit log %s: %w", path, describe(err))
	}
	return nil
}

func copyInto(ctx context.Context, path, to string) error {
	db, err := sql.Open("sqlite", dsn(path, "mode=ro"))
	if err != nil {
		return err
	}
	db.SetMaxOpenConns(1)
	_, err = db.ExecContext(ctx, "VACUUM INTO ?", to)
	return errors.Join(err, db.Close())
}
