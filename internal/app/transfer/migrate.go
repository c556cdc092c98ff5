package transfer

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/mod/sumdb/note"

	"andon/internal/app/config"
	"andon/internal/lib/durable"
	"andon/internal/lib/postgres"
	"andon/internal/lib/store"
	"andon/ledger"
)

// unfinishedFile marks a database during a migration. It holds the root hash of the ledger that is being copied.
const unfinishedFile = "migrating"

// ErrUnfinished means that a database holds only a part of an installation.
var ErrUnfinished = errors.New("a migration or restore into this database has not finished. If it was interrupted, set control.store on the machine where it began, and complete it there: andon ledger migrate")

// CheckFinished returns ErrUnfinished if a migration into these files has begun but not ended.
func CheckFinished(files store.Store) error {
	switch _, err := files.Read(unfinishedFile); {
	case err == nil:
		return ErrUnfinished
	case !errors.Is(err, store.ErrNotFound):
		return err
	}
	return nil
}

// CheckTarget returns an error unless a migration can begin in the database. It creates the tables.
func CheckTarget(ctx context.Context, to *config.Control) error {
	db, err := openTarget(ctx, to, "")
	if err == nil {
		db.Close()
	}
	return err
}

func openTarget(ctx context.Context, to *config.Control, root string) (*postgres.DB, error) {
	if err := CheckVariables(to); err != nil {
		return nil, err
	}
	db, err := postgres.Open(ctx, to.Store, to.StoreKey)
	if err != nil {
		return nil, err
	}
	if err := checkVacant(ctx, db, root); err != nil {
		db.Close()
		return nil, err
	}
	return db, nil
}

// checkVacant accepts an empty database, or one with an interrupted migration of the ledger with this root hash.
func checkVacant(ctx context.Context, db *postgres.DB, root string) error {
	begun, err := db.Files().Read(unfinishedFile)
	if store.IsUnavailable(err) || err == nil && string(begun) == root {
		return err
	}
	files, err := db.Files().List("")
	checkpoint, _, headErr := db.Ledger().Head(ctx)
	if len(files) > 0 || checkpoint != nil {
		return fmt.Errorf("the database %s already contains data of Andon, so nothing was changed; use a new, empty database", db)
	}
	return errors.Join(err, headErr)
}

// Migrate moves the stopped installation in a data folder into an empty database. It verifies both copies of the
// ledger with key. The folder then belongs to a node of that database, and has the old data in Layout.Retired.
func Migrate(ctx context.Context, dir string, to *config.Control, key note.Verifier) (source ledger.Report, err error) {
	l := config.LayoutOf(dir)
	unlock, err := ledger.Lock(l.Ledger())
	if errors.Is(err, ledger.ErrInUse) {
		return source, fmt.Errorf("the data folder %s is in use; stop the control plane before you migrate it", dir)
	} else if err != nil {
		return source, err
	}
	defer unlock()
	file := l.Ledger()
	if l.IsMigrated() {
		if err := useSnapshot(ctx, to, func(ledger.Store, store.Store) error { return nil }); errors.Is(err, postgres.ErrUnavailable) {
			return source, err
		} else if !errors.Is(err, ErrUnfinished) {
			return source, fmt.Errorf("the data folder %s was already migrated; to move to another database, create a backup and restore it there", dir)
		}
		file = config.LayoutOf(l.Retired()).Ledger()
	}
	if source, err = ledger.Verify(ctx, file, key, ledger.VerifyOptions{}); err != nil {
		return source, fmt.Errorf("the audit log failed verification, so nothing was migrated: %w", err)
	}
	db, err := openTarget(ctx, to, source.Root.String())
	if err != nil {
		return source, err
	}
	defer db.Close()
	term, err := db.TryLead(ctx, "migration", 0)
	if err != nil {
		return source, err
	} else if term == nil {
		return source, fmt.Errorf("another Andon process is using the database %s; stop it, wait five seconds, and try again", db)
	}
	defer term.Release()
	m := migration{dir: dir, layout: l, db: db, term: term}
	if !l.IsMigrated() {
		if err := m.upload(ctx, source, key); err != nil {
			return source, err
		}
		if err := m.markFolder(ctx); err != nil {
			return source, err
		}
	}
	if err := m.retireFiles(); err != nil {
		return source, err
	}
	return source, term.Files().Remove(unfinishedFile)
}

// migration holds both the lock of the folder and the lease of the database.
type migration struct {
	dir    string
	layout config.Layout
	db     *postgres.DB
	term   *postgres.Term
}

func (m *migration) upload(ctx context.Context, source ledger.Report, key note.Verifier) error {
	if err := checkVacant(ctx, m.db, source.Root.String()); err != nil { // Others could write until the term began.
		return err
	}
	if err := m.term.Files().Write(unfinishedFile, []byte(source.Root.String())); err != nil {
		return err
	}
	if err := copyFiles(ctx, store.Dir(m.dir), m.term.Files()); err != nil {
		return err
	}
	if err := m.uploadUsage(ctx); err != nil {
		return err
	}
	if err := ledger.Import(ctx, m.layout.Ledger(), m.term.Ledger()); err != nil {
		return err
	}
	copied, err := m.db.VerifyLedger(ctx, key, ledger.VerifyOptions{})
	if err == nil && copied.Root != source.Root {
		err = fmt.Errorf("its root hash is %s instead of %s", copied.Root, source.Root)
	}
	if err != nil {
		return fmt.Errorf("the copy of the audit log in the database failed verification, so the data folder was not changed: %w", err)
	}
	return nil
}

// markFolder keeps the folder from starting on SQLite, or on the database of another installation.
func (m *migration) markFolder(ctx context.Context) error {
	copied, err := ledger.OpenReader(ctx, m.db.Ledger())
	if err != nil {
		return err
	}
	first, err := copied.Root(ctx, 1)
	if err != nil {
		return err
	}
	kept := config.LayoutOf(m.layout.Retired()).Ledger()
	if err := errors.Join(os.MkdirAll(m.layout.Retired(), 0o700), os.RemoveAll(kept)); err != nil {
		return err
	}
	if err := ledger.Copy(ctx, m.layout.Ledger(), kept); err != nil {
		return err
	}
	if err := durable.WriteJSON(m.layout.Node(), map[string]string{"installation": first.String()}); err != nil {
		return err
	}
	return durable.WriteFile(m.layout.Ledger(), []byte(config.MigratedNote), 0o600)
}

// retireFiles puts what a node does not use in one place, because it includes private keys and personal data.
func (m *migration) retireFiles() error {
	for _, obsolete := range []string{m.layout.Ledger() + "-wal", m.layout.Ledger() + "-shm", m.layout.Restored(), m.layout.Place()} {
		if err := os.Remove(obsolete); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	entries, err := os.ReadDir(m.dir)
	for _, e := range entries {
		if config.PlacementOf(e.Name()) == config.Shared || e.Name() == filepath.Base(m.layout.Usage()) {
			err = errors.Join(err, os.Rename(filepath.Join(m.dir, e.Name()), filepath.Join(m.layout.Retired(), e.Name())))
		}
	}
	return errors.Join(err, durable.SyncDir(m.dir))
}
