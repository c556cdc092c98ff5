package postgres

import (
	"context"
	"crypto/rand"
	_ "embed"
	"fmt"
	"slices"
	"strings"

	"andon/internal/lib/usagetable"
	"andon/ledger"
)

//go:embed schema1.sql
var schema1 string

// migrations[i] upgrades the schema from version i to i+1. A node runs it when it starts, possibly beside a leader
// of the previous release, so a migration must be quick and may only add to the schema.
var migrations = []string{schema1, usagetable.Schema(`text COLLATE "C"`, ""), usagetable.CostSchema(`text COLLATE "C"`)}

// installation says whose data the database has, and in which form.
type installation struct {
	ID             string
	KeyCheck       []byte
	Format, Schema int
}

func readInstallation(ctx context.Context, s source, knownSchema int) (installation, error) {
	found, err := queryRow[installation](ctx, s, ErrEmpty, "SELECT id, key_check, format, (SELECT coalesce(max(version), 0) FROM andon_migration) FROM andon_installation")
	if err != nil {
		return found, err
	}
	if found.Schema > knownSchema {
		return found, fmt.Errorf("%w: it has schema version %d, but this release supports up to %d; upgrade Andon on this machine", ledger.ErrNewerFormat, found.Schema, knownSchema)
	}
	return found, ledger.CheckFormat(found.Format)
}

// prepareSchema checks the database and, if it may write, runs the missing steps in one transaction.
func (db *DB) prepareSchema(ctx context.Context, writable bool, steps []string) error {
	version, err := db.inspectSchema(ctx, writable, len(steps))
	switch {
	case err != nil || version == len(steps) || !writable && version > 0:
		return err
	case !writable:
		return ErrEmpty
	}
	s := newScript()
	if version == 0 {
		s.add("CREATE TABLE andon_migration (version integer PRIMARY KEY)")
	}
	for i := version; i < len(steps); i++ {
		s.add("INSERT INTO andon_migration VALUES (?)", i+1).add(steps[i])
	}
	if version == 0 {
		created := sealer{db.sealer.key, rand.Text()}
		s.add("INSERT INTO andon_installation (id, key_check, format) VALUES (?, ?, ?)",
			created.installation, created.deriveCipher("key check", "").Seal(nil, nil, nil, nil), ledger.Format)
	}
	// If two nodes start at once, the first statement of one waits for the other and then fails as a duplicate.
	_, failed := db.commit(ctx, readPool, writePatience, s)
	if version, err = db.inspectSchema(ctx, writable, len(steps)); err != nil || version == len(steps) {
		return err
	}
	return fmt.Errorf("cannot set up Andon's tables: %w", failed)
}

// inspectSchema checks the tables, the privileges and the key, and returns the schema version, or 0 if there are no tables.
func (db *DB) inspectSchema(ctx context.Context, writable bool, knownSchema int) (int, error) {
	type table struct {
		Name     string
		Writable bool
	}
	s := db.newSource(db.lifetime)
	s.patience = retryPause
	tables, err := queryRows[table](ctx, s, `
		SELECT relname::text, (SELECT bool_and(has_table_privilege(c.oid, p)) FROM unnest('{SELECT,INSERT,UPDATE,DELETE}'::text[]) p)
		FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
		WHERE nspname = current_schema() AND relkind IN ('r', 'p')
			AND NOT EXISTS (SELECT FROM pg_depend WHERE classid = 'pg_class'::regclass AND objid = c.oid AND deptype = 'e')
		ORDER BY 1`) // The tables of extensions do not count.
	if err != nil || len(tables) == 0 {
		return 0, err
	}
	if !slices.ContainsFunc(tables, func(t table) bool { return t.Name == "andon_installation" }) {
		return 0, fmt.Errorf("it has tables of another program, such as %q; give Andon an empty database or schema", tables[0].Name)
	}
	for _, t := range tables {
		if writable && !t.Writable && strings.HasPrefix(t.Name, "andon_") {
			return 0, fmt.Errorf("%w (it cannot change %s)", errPrivileges, t.Name)
		}
	}
	found, err := readInstallation(ctx, s, knownSchema)
	if err != nil {
		return 0, err
	}
	db.sealer.installation = found.ID
	if _, err := db.sealer.deriveCipher("key check", "").Open(nil, nil, found.KeyCheck, nil); err != nil {
		return 0, ErrWrongKey
	}
	return found.Schema, nil
}
