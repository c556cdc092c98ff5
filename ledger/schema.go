package ledger

import (
	"context"
	"database/sql"
	"fmt"
	"net/url"
	"path/filepath"
	"strings"
)

// applicationID marks a database file as a ledger ("Andn" in ASCII), so that another program's
// database is refused.
const applicationID = 0x416e646e

// migrations[i] upgrades a database from version i to version i+1, in the transaction that
// writes the new user_version.
//
// hash.idx is tlog's stored-hash index. body has the bodies that are too large for a leaf, by
// the SHA-256 that the leaf names. checkpoint has one row: the latest. personal has salt and
// data of each commitment; they are overwritten with zeros when erased. cosigned has earlier
// checkpoints with cosignatures.
var migrations = []string{
	`CREATE TABLE entry (seq INTEGER PRIMARY KEY, leaf BLOB NOT NULL) STRICT;
	CREATE TABLE hash (idx INTEGER PRIMARY KEY, hash BLOB NOT NULL) STRICT;
	CREATE TABLE body (sum BLOB PRIMARY KEY, data BLOB NOT NULL) STRICT;
	CREATE TABLE checkpoint (one INTEGER PRIMARY KEY CHECK (one = 1), size INTEGER NOT NULL, note BLOB NOT NULL) STRICT;`,
	// Values are appended and later overwritten in place: see overwrite.
	`CREATE TABLE personal (id INTEGER PRIMARY KEY, name BLOB NOT NULL UNIQUE, seq INTEGER NOT NULL, erased INTEGER NOT NULL, sealed BLOB NOT NULL) STRICT;`,
	`CREATE TABLE cosigned (size INTEGER PRIMARY KEY, note BLOB NOT NULL) STRICT;`,
}

// migrate creates the tables or upgrades them. It fails for a database that a newer version
// wrote and for one that is not a ledger.
func migrate(ctx context.Context, db *sql.DB) error {
	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer tx.Rollback()
	version, err := schemaVersion(ctx, tx)
	if err != nil {
		return err
	}
	if format, err := readFormat(ctx, tx); err != nil || version == len(migrations) && format == Format {
		return err
	}
	for _, m := range migrations[version:] {
		if _, err := tx.ExecContext(ctx, m); err != nil {
			return err
		}
	}
	if _, err := tx.ExecContext(ctx, fmt.Sprintf("PRAGMA application_id = %d; PRAGMA user_version = %d", applicationID, len(migrations))); err != nil {
		return err
	}
	if err := recordFormat(ctx, tx); err != nil {
		return err
	}
	return tx.Commit()
}

// querier is a database, a connection or a transaction.
type querier interface {
	QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error)
	QueryRowContext(ctx context.Context, query string, args ...any) *sql.Row
}

// schemaVersion returns 0 for an empty database, and an error for a database that this version
// cannot read.
func schemaVersion(ctx context.Context, q querier) (int, error) {
	var app, version, objects int
	if err := q.QueryRowContext(ctx, "PRAGMA application_id").Scan(&app); err != nil {
		return 0, err
	}
	if err := q.QueryRowContext(ctx, "PRAGMA user_version").Scan(&version); err != nil {
		return 0, err
	}
	if err := q.QueryRowContext(ctx, "SELECT count(*) FROM sqlite_schema").Scan(&objects); err != nil {
		return 0, err
	}
	switch {
	case app == 0 && version == 0 && objects == 0:
		return 0, nil
	case app != applicationID:
		return 0, fmt.Errorf("this database is not an Andon audit log (its SQLite application ID is %#x)", app)
	case version < 1 || version > len(migrations):
		return 0, fmt.Errorf("the audit log has schema version %d, but this release supports up to %d; use the version of Andon that wrote it", version, len(migrations))
	}
	format, err := readFormat(ctx, q)
	if err != nil {
		return 0, err
	}
	return version, CheckFormat(format)
}

// busyTimeout is how long a connection waits for a lock, in milliseconds.
const busyTimeout = 10000

// dsn returns the driver's name of a database file. It includes pragmas, so that every
// connection of a pool gets them.
func dsn(path string, params ...string) string {
	u := url.URL{Path: filepath.ToSlash(path)}
	return "file:" + u.EscapedPath() + "?" + strings.Join(append(params, fmt.Sprintf("_busy_timeout=%d", busyTimeout), "_dqs=0"), "&")
}

// writerDSN uses WAL mode with synchronous=FULL, which syncs the write-ahead log at each
// commit, so that committed entries survive a power loss. Transactions take the write lock when
// they begin, since upgrading to it later may fail.
func writerDSN(path string) string {
	return dsn(path, "_txlock=immediate", "_journal_mode=WAL", "_synchronous=FULL", "_defensive=1", "_pragma=secure_delete(1)")
}

func readerDSN(path string) string {
	return dsn(path, "mode=ro", "_query_only=1")
}
