package ledger

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
)

// Format is the number of the data format that this release writes, in entries and in the control plane's files.
// Every store records it. Raise it when the previous release would misread what this one stores.
const Format = 22

// ErrNewerFormat means that a newer release has written to the store.
var ErrNewerFormat = errors.New("a newer release of Andon has written this data")

// A FormatReader is a Store that records the format of its data.
type FormatReader interface {
	// ReadFormat returns the Format of the newest release that has written to the store.
	ReadFormat(ctx context.Context) (int, error)
}

// CheckFormat returns an error that wraps ErrNewerFormat if this release cannot read a stored format.
func CheckFormat(stored int) error {
	if stored > Format {
		return fmt.Errorf("%w: it has format %d, but this release supports up to %d; upgrade Andon on this machine", ErrNewerFormat, stored, Format)
	}
	return nil
}

// readFormat returns the format that a SQLite file records, or 0 if it records none.
func readFormat(ctx context.Context, q querier) (format int, err error) {
	var recorded bool
	err = q.QueryRowContext(ctx, "SELECT count(*) FROM sqlite_schema WHERE name = 'format'").Scan(&recorded)
	if err == nil && recorded {
		err = q.QueryRowContext(ctx, "SELECT coalesce(max(number), 0) FROM format").Scan(&format)
	}
	return format, err
}

// recordFormat records Format in a SQLite file. The table does not count as a schema version, so that the
// verifiers of earlier releases still read the file.
func recordFormat(ctx context.Context, tx *sql.Tx) error {
	_, err := tx.ExecContext(ctx, fmt.Sprintf("CREATE TABLE IF NOT EXISTS format (number INTEGER PRIMARY KEY) STRICT; INSERT OR IGNORE INTO format VALUES (%d)", Format))
	return err
}

// copyFormat gives a new SQLite file the format of the store that it copies, if that store records one.
func copyFormat(ctx context.Context, from Store, to *sql.Tx) error {
	reader, ok := from.(FormatReader)
	if !ok {
		return nil
	}
	format, err := reader.ReadFormat(ctx)
	if err != nil {
		return err
	}
	_, err = to.ExecContext(ctx, "UPDATE format SET number = ?", format)
	return err
}
