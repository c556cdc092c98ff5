package pgtest

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
)

// psqlCommand matches the lines of a dump that only psql understands.
var psqlCommand = regexp.MustCompile(`(?m)^\\(un)?restrict .*$`)

// Dump writes the tables and rows of a database to a file, as SQL that [Restore] runs.
func Dump(url, file string) error {
	dump, err := exec.Command("pg_dump", "--inserts", "--no-owner", "--no-privileges", url).Output()
	if err != nil {
		return fmt.Errorf("cannot run pg_dump: %w", err)
	}
	return os.WriteFile(file, psqlCommand.ReplaceAll(dump, nil), 0o600)
}

// Restore returns the URL of a new database with the content of a file that [Dump] has written.
func Restore(t testing.TB, file string) string {
	t.Helper()
	dump, err := os.ReadFile(file)
	check(t, err)
	url := URL(t)
	conn, err := pgconn.Connect(t.Context(), url)
	check(t, err)
	defer conn.Close(t.Context())
	check(t, conn.Exec(t.Context(), string(dump)).Close())
	return url
}
