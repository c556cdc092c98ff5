package config

import (
	"os"
	"path/filepath"
	"strings"
	"time"

	"andon/internal/lib/slicesx"
)

// Layout returns the paths of all files in a data folder.
type Layout struct{ dir string }

// Layout returns the layout of the configured data folder.
func (c *Config) Layout() Layout { return Layout{c.Data} }

// ErasuresFile returns the file outside the data folder that remembers erasures.
func (c *Config) ErasuresFile() string {
	if c.Control.Erasures != "" {
		return c.Control.Erasures
	}
	dir, err := filepath.Abs(c.Data)
	if err != nil {
		dir = filepath.Clean(c.Data)
	}
	return dir + ".erasures"
}

// PoliciesFolder returns the folder beside that file with a copy of the latest policy.
func (c *Config) PoliciesFolder() string {
	return strings.TrimSuffix(c.ErasuresFile(), ".erasures") + ".policies"
}

// RevocationsFile returns the file beside that one which remembers what access has ended.
func (c *Config) RevocationsFile() string {
	return strings.TrimSuffix(c.ErasuresFile(), ".erasures") + ".revocations"
}

// LayoutOf returns the layout of a folder.
func LayoutOf(dir string) Layout { return Layout{dir} }

func (l Layout) join(name ...string) string {
	return filepath.Join(append([]string{l.dir}, name...)...)
}

// Ledger is the ledger's database.
func (l Layout) Ledger() string { return l.join("ledger.db") }

// Usage returns the SQLite file with the table of who has used which model.
func (l Layout) Usage() string { return l.join("usage.db") }

// StateCache is the cache of what the control plane computes from the ledger. Backups leave it out.
func (l Layout) StateCache() string { return l.join("cache", "state.db") }

// ListCopies has the caller lists of a control plane on PostgreSQL, for while the database is down. Backups leave it out.
func (l Layout) ListCopies() string { return l.join("cache", "lists") }

// LedgerKey is the first key that signs the ledger's checkpoints. LedgerKey()+".pub" is its public
// key.
func (l Layout) LedgerKey() string { return l.join("ledger.key") }

// LedgerPublic is the public key that signs the checkpoints now, wherever its private half is.
// A folder that only an earlier release has used does not have it.
func (l Layout) LedgerPublic() string { return l.join("ledger.pub") }

// CA is the installation's certificate authority with its private key. CA()+".crt" is the
// certificate alone, for clients.
func (l Layout) CA() string { return l.join("ca") }

// Joined returns the names of the gateways in this folder that have joined a control plane.
func (l Layout) Joined() []string {
	files, _ := filepath.Glob(l.join("gateway", "*", "credential.json")) // the pattern is well formed
	return slicesx.Map(files, func(f string) string { return filepath.Base(filepath.Dir(f)) })
}

// OrderKey is the first key that signs orders.
func (l Layout) OrderKey() string { return l.join("order.key") }

// Anchor is the public key that this folder's gateway trusts when the control plane cannot
// start.
func (l Layout) Anchor() string { return l.join("order.anchor") }

// SigningKeys is the folder of the signing keys that replace the first ones.
func (l Layout) SigningKeys() string { return l.join("keys") }

// OperatorToken holds the token of the first operator, mode 0600.
func (l Layout) OperatorToken() string { return l.join("operator.token") }

// Readmit lists operators, one per line, who get a new enrolment token at the next start.
func (l Layout) Readmit() string { return l.join("readmit") }

// Readmitted is the enrolment token of such an operator, mode 0600.
func (l Layout) Readmitted(id string) string { return l.join("readmitted-" + id + ".token") }

// Place records the ledger file's inode and time of creation when Andon last ran. A copy differs in them.
func (l Layout) Place() string { return l.join("place") }

// Node is what a control plane on PostgreSQL remembers about its database, mode 0600.
func (l Layout) Node() string { return l.join("node.json") }

// Restored marks a folder that andon backups restore has made, until the first start.
func (l Layout) Restored() string { return l.join("restored") }

// LastBackup is an empty file that andon backups create writes, so that the control plane knows of the backup.
func (l Layout) LastBackup() string { return l.join("last-backup") }

// FindLastBackup returns when the folder was last backed up. The time is zero if that is not known.
func (l Layout) FindLastBackup() time.Time {
	info, err := os.Stat(l.LastBackup())
	if err != nil {
		return time.Time{}
	}
	return info.ModTime().UTC()
}

// Lists is the folder of the control plane's lists.
func (l Layout) Lists() string { return l.join("lists") }

// Attachments is the folder of the files attached to incidents.
func (l Layout) Attachments() string { return l.join("attachments") }

// Evidence is the folder of the snapshots that are sealed in the ledger.
func (l Layout) Evidence() string { return l.join("evidence") }

// Gateway is the folder of a gateway: its last order, emergency orders and lists.
func (l Layout) Gateway(name string) string { return l.join("gateway", name) }

// Running tells commands on the same machine how to reach the process that uses the folder, mode
// 0600. A gateway that runs alone has it in its own folder.
func (l Layout) Running() string { return l.join("running.json") }

// AllRunning returns the files of all processes that use the folder.
func (l Layout) AllRunning() []string {
	gateways, _ := filepath.Glob(LayoutOf(l.Gateway("*")).Running()) // the pattern is well formed
	if _, err := os.Stat(l.Running()); err != nil {
		return gateways
	}
	return append([]string{l.Running()}, gateways...)
}

// Dev is the file with the addresses and tokens of `make run`, mode 0600.
func (l Layout) Dev() string { return l.join("dev.json") }

// EmergencyKey is the emergency key that `make run` creates, mode 0600.
func (l Layout) EmergencyKey() string { return l.join("emergency.key") }

// MigratedNote replaces the ledger's database after a migration, so that no release can open or recreate it.
const MigratedNote = "This installation of Andon has moved to PostgreSQL. Set control.store to the URL of its database.\n"

// Retired is the folder with what the installation had before it moved to PostgreSQL.
func (l Layout) Retired() string { return l.join("migrated") }

// IsMigrated reports whether andon ledger migrate has moved the installation out of the folder.
func (l Layout) IsMigrated() bool {
	if info, err := os.Stat(l.Ledger()); err != nil || info.Size() != int64(len(MigratedNote)) {
		return false
	}
	content, _ := os.ReadFile(l.Ledger()) // Whoever opens it as a database reports the error.
	return string(content) == MigratedNote
}

// HasLedger reports whether the folder contains an installation on SQLite.
func (l Layout) HasLedger() bool {
	_, err := os.Stat(l.Ledger())
	return err == nil && !l.IsMigrated()
}

// IsNode reports whether the folder belongs to a control plane on PostgreSQL.
func (l Layout) IsNode() bool {
	_, err := os.Stat(l.Node())
	return l.IsMigrated() || err == nil && !l.HasLedger()
}

// IsInDatabase reports whether the store is PostgreSQL, and the data folder is not still waiting to be migrated.
func (c *Config) IsInDatabase() bool { return c.Control.UsesPostgres() && !c.Layout().HasLedger() }
