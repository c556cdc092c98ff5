package backup

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/internal/app/config"
	"andon/internal/app/transfer"
	"andon/internal/cli/term"
	"andon/internal/lib/durable"
	"andon/internal/lib/words"
)

// owned explains a permission error: the data folder belongs to the user that Andon runs as.
func (c *command) owned(err error) error {
	if errors.Is(err, fs.ErrPermission) {
		c.Report(term.WithHint(err, "Run this command as the system user that runs Andon."))
		return term.Exits(term.ExitRefused, "refused")
	}
	return err
}

// createOptions are the flags of andon backups create.
type createOptions struct {
	config  string
	data    string
	replace bool
}

func (c *command) createCmd() *cobra.Command {
	var o createOptions
	cmd := &cobra.Command{
		Use: "create FILE", Short: "Back up the whole installation to one file, while Andon runs", Args: term.Exactly(1),
		Long: `Back up the data folder to one tar file, and verify that file. The backup has a consistent copy of
the audit log, signing keys, the certificate authority, lists, evidence, attachments, operator
accounts, and the data of gateways on this machine. It does not include andon.yaml, other files
outside the data folder, or keys in an SSH agent or hardware token. With PostgreSQL, the backup also
has a snapshot of the database. You can restore any backup into either store.

FILE must be outside the data folder. It contains private keys, so it gets mode 0600. Back up at
least daily, and immediately after you rotate a signing key or the certificate authority.`,
		Example: `  andon backups create /backups/andon-$(date +%F).tar`,
		RunE:    func(cmd *cobra.Command, args []string) error { return c.createBackup(cmd, args[0], o) },
	}
	f := cmd.Flags()
	f.StringVar(&o.config, "config", "", "configuration `file` that names the data folder (default: ./andon.yaml if it exists, ANDON_CONFIG)")
	f.StringVar(&o.data, "data", "", term.DataHelp)
	term.MustNotBeEmpty(cmd, "config", "data")
	f.BoolVar(&o.replace, "replace", false, "overwrite FILE if it exists")
	return cmd
}

func (c *command) createBackup(cmd *cobra.Command, target string, o createOptions) error {
	conf, err := c.Installation(o.config, o.data)
	if err != nil {
		return err
	}
	b := c.newWriter(conf)
	m, err := b.write(cmd.Context(), target, o.replace)
	if errors.Is(err, fs.ErrExist) {
		return term.WithHint(fmt.Errorf("the backup file %s already exists", target), "Choose another file name, or add --replace to overwrite the file.")
	}
	if err != nil {
		return c.owned(err)
	}
	err = durable.WriteFile(conf.Layout().LastBackup(), nil, 0o600)
	if err != nil && c.Output != "json" { // A backup of a read-only folder is still a backup.
		c.Eprintf("%s The plan check will not know of this backup, because the data folder cannot be written: %v\n", term.Warning, err)
	}
	if c.Output == "json" {
		return c.JSON(m)
	}
	source := conf.Data
	if b.database != nil {
		source = "the database and " + conf.Data
	}
	c.Printf("Created and verified the backup %s, with %s from %s (%s).\n", target, words.Plural(int64(m.Files), "file"), source, term.Size(m.Bytes))
	c.PrintWarning("The backup contains private keys. Store it where only you can read it.")
	return nil
}

// restoreOptions are the flags of andon backups restore.
type restoreOptions struct {
	config   string
	data     string
	gateways string
	yes      bool
}

func (c *command) restoreCmd() *cobra.Command {
	var o restoreOptions
	cmd := &cobra.Command{
		Use: "restore FILE", Short: "Restore a backup into an empty data folder", Args: term.Exactly(1),
		Long: `Verify a backup and restore it into the data folder, which must be empty or missing. Stop the
control plane and move the old data folder away first. Afterward, start Andon as usual.
If control.store names a PostgreSQL database, the backup goes there, so that must be empty too.

Gateways keep enforcing corrections that are newer than the backup, and send them to the control
plane. "andon status" lists these recovered corrections. Keep each with "andon backups adopt", or
lift it with "andon backups drop". Notices stay paused until you run "andon notices resume".

Gateways on this machine store their policy in the data folder, so this command copies each one's
newest policy from the old folder. It searches the neighboring folders whose names start with the
data folder's name, such as andon-data.old, and their subfolders. To look elsewhere, use --gateways.`,
		Example: `  andon backups restore /backups/andon-2030-01-31.tar --data andon-data
  andon backups restore /backups/andon-2030-01-31.tar --gateways /mnt/old-disk/andon-data`,
		RunE: func(cmd *cobra.Command, args []string) error { return c.restoreBackup(cmd, args[0], o) },
	}
	f := cmd.Flags()
	f.StringVar(&o.config, "config", "", "configuration `file` that names the data folder (default: ./andon.yaml if it exists, ANDON_CONFIG)")
	f.StringVar(&o.data, "data", "", term.DataHelp)
	f.StringVar(&o.gateways, "gateways", "", "old data `folder` with gateway policies newer than the backup (default: neighboring folders, such as andon-data.old)")
	f.BoolVar(&o.yes, "yes", false, "do not ask for confirmation")
	term.MustNotBeEmpty(cmd, "config", "data", "gateways")
	return cmd
}

func (c *command) restoreBackup(cmd *cobra.Command, source string, o restoreOptions) error {
	conf, err := c.Installation(o.config, o.data)
	if err != nil {
		return err
	}
	m, err := readBackupHead(source)
	if err != nil {
		return c.owned(err)
	}
	if err := emptyFolder(conf.Data); err != nil {
		return err
	}
	old, err := newestGateways(conf.Data, o.gateways, &m)
	if err != nil {
		return c.owned(err)
	}
	erasures := conf.ErasuresFile()
	if _, err := os.Stat(erasures); err != nil && !o.yes && len(old.taken) == 0 { // gateways keep a list of erasures, too
		c.PrintWarning("Restoring this backup may bring back data that was erased after %s, because the erasure record %s is missing.\nGateways on other machines send their copy of that record when they connect. If you have none, erase the data again yourself.",
			m.TakenAt.UTC().Format(time.RFC3339), erasures)
		if !c.Interactive || !c.Confirm("Restore the backup anyway?") {
			return errors.New("the backup was not restored, because you did not confirm; add --yes to restore it without confirmation")
		}
	}
	if err := transfer.CheckVariables(&conf.Control); err != nil { // An unknown store must not count as SQLite.
		return err
	}
	inDatabase := conf.Control.UsesPostgres()
	if inDatabase {
		err = transfer.CheckTarget(cmd.Context(), &conf.Control)
	}
	if err == nil {
		err = unpack(cmd.Context(), source, conf.Data, m, &old, c.Now(), c.sign("restore"))
	}
	if err == nil && inDatabase {
		err = restoreDatabase(cmd.Context(), conf)
	}
	if err != nil {
		return c.owned(err)
	}
	if c.Output == "json" {
		m.Gateways, m.GatewayFolders = old.names(), map[string]string{}
		for _, g := range old.taken {
			m.GatewaysFrom, m.GatewayFolders[g.name] = cmp.Or(m.GatewaysFrom, g.data), g.data
		}
		return c.JSON(m)
	}
	c.printRestored(conf, &m, &old, o.gateways)
	return nil
}

// printRestored says what was restored and what may be missing. gateways is the value of --gateways.
func (c *command) printRestored(conf *config.Config, m *backupInfo, old *oldGateways, gateways string) {
	at := m.TakenAt.UTC().Format(time.RFC3339)
	c.Printf("Restored the data folder %s from the backup taken at %s.\n", conf.Data, at)
	if conf.Control.UsesPostgres() {
		c.Printf("The audit log, keys and files are now in the PostgreSQL database.\n")
	}
	if len(old.taken) > 0 {
		c.Printf("Copied the newest gateway policies: %s.\n", old.sources())
	}
	if len(old.passed) > 0 {
		c.Printf("Skipped the gateway policies in %s, because newer ones were found.\n", strings.Join(old.passed, ", "))
	}
	if len(old.others) > 0 {
		c.Printf("Skipped the data of another Andon installation in %s. To use its gateway policies anyway, pass the folder with --gateways.\n", strings.Join(old.others, ", "))
	}
	if copies, _ := os.ReadDir(conf.PoliciesFolder()); len(copies) > 0 { // Without the folder, there are none.
		c.Printf("Andon will apply later corrections and API key revocations again from %s.\n", conf.PoliciesFolder())
	} else if len(old.taken) == 0 {
		c.PrintWarning("No gateway data on this machine is newer than the backup. Corrections made after %s are missing, and API keys revoked since then work again, unless gateways on other machines have those changes.", at)
		which := "If you still have the old data folder"
		if searched := earlier(conf.Data); gateways == "" && len(searched) > 0 {
			which = "Andon searched " + strings.Join(searched, ", ") + ". If the old data folder is somewhere else"
		}
		c.Printf("%s and a gateway used it, empty %s and restore the backup again with --gateways OLD-FOLDER.\n", which, conf.Data)
	}
	c.PrintWarning("%s.", words.AlertsForgottenSince(at))
	if os.Geteuid() == 0 {
		c.PrintWarning("The restored files belong to root. If Andon runs as another user, change their owner: chown -R USER: %s", conf.Data)
	}
	c.Printf("Start Andon, and then review the corrections that it recovers.\n")
	c.PrintNext(term.ShowStatus.With())
}

// emptyFolder returns an error if a folder exists and is not empty.
func emptyFolder(dir string) error {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if len(entries) == 0 {
		return nil
	}
	if err := stopped(dir); err != nil {
		return err
	}
	return term.WithHint(fmt.Errorf("cannot restore the backup, because the data folder %s is not empty", dir), "Move the folder away first: mv "+filepath.Clean(dir)+" "+movedAside(dir))
}

// sign returns a function that prints progress to stderr: first after two seconds, then every two
// seconds.
func (c *command) sign(what string) func(done int64, name string) {
	next := time.Now().Add(2 * time.Second)
	return func(done int64, name string) {
		if now := time.Now(); now.After(next) && c.Output != "json" {
			next = now.Add(2 * time.Second)
			fmt.Fprintf(c.Stderr, "%s: %s, %s\n", what, term.Size(done), c.Cut(name, 60))
		}
	}
}
