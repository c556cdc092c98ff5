package ledger

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/mod/sumdb/note"

	"andon/internal/lib/durable"
)

// SQLite is a Log in one SQLite file. In the same folder are its write-ahead log, a lock file
// and "checkpoint", the latest signed checkpoint as text. So each ledger needs a folder of its
// own.
//
// The checkpoint file is written in the background after each commit, without a guarantee, and
// is never used as the source of truth. Close waits for it. It helps to detect that the database
// was replaced by an older copy, whose own checkpoint is genuine.
type SQLite struct {
	*keeper
	file *sqliteStore
}

// OpenSQLite opens the ledger at path, or creates an empty one, and owns it until Close or the
// end of the process. Opening it a second time fails with ErrInUse. The signer's name is the
// log's origin.
//
// It checks that this key signed the ledger, that the right edge of the tree leads to the
// signed root, and that the database is not older than the checkpoint file beside it
// (ErrRolledBack), since appending to an older state would fork the history. Verify checks the
// rest.
//
// To change the ledger's key, pass the new one as signer and the former one in along; otherwise
// the ledger is not opened. Former keys sign, too, as long as they are given and available. See
// Rekey.
func OpenSQLite(path string, signer note.Signer, along ...note.Signer) (*SQLite, error) {
	l, err := openSQLite(path, signer, along...)
	if err != nil {
		return nil, fmt.Errorf("cannot open the audit log %s: %w", path, err)
	}
	return l, nil
}

func openSQLite(path string, signer note.Signer, along ...note.Signer) (*SQLite, error) {
	k, err := newKeeper(signer, along)
	if err != nil {
		return nil, err
	}
	s, err := openSQLiteStore(path)
	if err != nil {
		return nil, err
	}
	l := &SQLite{k, s}
	ctx := context.Background()
	err = l.load(ctx, s)
	if err == nil {
		err = l.checkFile(ctx)
	}
	if err == nil {
		writeCheckpointFile(s.path, l.head.Load().signed)
		err = durable.SyncDir(filepath.Dir(s.path))
	}
	if err != nil {
		_ = s.Close()
		return nil, describeWrite(err)
	}
	return l, nil
}

// realPath resolves links, so that a file has one lock whatever path is used.
func realPath(path string) (string, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return "", err
	}
	if real, err := filepath.EvalSymlinks(path); err == nil {
		return real, nil
	}
	dir, err := filepath.EvalSymlinks(filepath.Dir(path))
	if err != nil {
		return "", err
	}
	return filepath.Join(dir, filepath.Base(path)), nil
}

// checkFile refuses a database that is older than the checkpoint file or has another history.
// It ignores a file that cannot be read or was not signed by our key, since the file is only a
// copy and is written again.
func (l *SQLite) checkFile(ctx context.Context) error {
	file := checkpointPath(l.file.path)
	signed, err := os.ReadFile(file)
	if err != nil {
		return nil
	}
	cp, err := l.ours(signed)
	if err != nil {
		if errors.Is(err, ErrOtherKey) {
			return fmt.Errorf("the file %s belongs to another audit log; give each log its own folder: %w", file, err)
		}
		return nil
	}
	now := l.Size()
	if cp.Size > now {
		return fmt.Errorf("the file %s shows that the log had %d entries, but the database has %d; if you restored an older copy on purpose, move that file away: %w",
			file, cp.Size, now, ErrRolledBack)
	}
	then, err := loadEdge(cp.Size, l.reader(ctx))
	if err != nil {
		return err
	}
	if then.root() != cp.Root {
		return fmt.Errorf("the file %s was signed for a different version of the first %d entries (%w); to find the damage, run: andon ledger verify", file, cp.Size, ErrRolledBack)
	}
	return nil
}

// Path returns the path of the database file, with links resolved.
func (l *SQLite) Path() string { return l.file.path }
