package ledger_test

import (
	"database/sql"
	"errors"
	"path/filepath"
	"testing"

	"andon/ledger"
	"andon/ledger/ledgertest"
)

func TestFormat_IsRecordedAndANewerOneIsRefused(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "ledger.db")
	signer, key := ledgertest.Keys(t, "example.com/andon")
	// The second round opens a file without a format, as earlier releases wrote it.
	for _, change := range []string{"DROP TABLE format", "UPDATE format SET number = number + 1"} {
		l, err := ledger.OpenSQLite(path, signer)
		if err != nil {
			t.Fatal(err)
		}
		db, _ := sql.Open("sqlite", path)
		_, err = db.Exec(change)
		if err := errors.Join(err, db.Close(), l.Close()); err != nil {
			t.Fatal(err)
		}
	}
	_, opening := ledger.OpenSQLite(path, signer)
	_, verifying := ledger.Verify(t.Context(), path, key, ledger.VerifyOptions{})
	if !errors.Is(opening, ledger.ErrNewerFormat) || !errors.Is(verifying, ledger.ErrNewerFormat) {
		t.Errorf("got %v and %v, want ErrNewerFormat", opening, verifying)
	}
}
