package usagetable

import (
	"database/sql"
	"errors"
	"math"
	"path/filepath"
	"slices"
	"testing"
)

func TestOpenFile_KeepsTheRowsOfAReleaseWithoutCosts(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "usage.db")
	db, err := sql.Open("sqlite", path)
	if err != nil {
		t.Fatal(err)
	}
	_, err = db.Exec(Schema("text", "WITHOUT ROWID") + `; INSERT INTO andon_usage VALUES (24, 0, 1, 2, 7, 5, 'big', '', '', '', 'acme', 'k-1')`)
	if err := errors.Join(err, db.Close()); err != nil {
		t.Fatal(err)
	}

	want := []Row{{Bucket: FindBucket(Day, 0), Key: Key{Model: "big", Org: "acme", APIKey: "k-1"}, Counts: Counts{Requests: 7, Served: 5, First: 1, Last: 2}}}
	for range 2 { // The second time, the file is migrated already.
		table := OpenFile(path)
		var got []Row
		err := table.Scan(t.Context(), Filter{Until: math.MaxInt64}, func(page []Row) error {
			got = append(got, page...)
			return nil
		})
		if err := errors.Join(err, table.Close()); err != nil || !slices.Equal(got, want) {
			t.Fatalf("The rows are %+v, and the error is %v.", got, err)
		}
	}
}
