package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"andon/internal/app/config"
	"andon/internal/app/transfer"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/ledger"
)

var migrateLedger = words.NewVerb("ledger.migrate", "ledger", "migrate")

// migrateOptions are the flags of andon ledger migrate.
type migrateOptions struct {
	config string
	data   string
	to     string
}

// MigrateCommand returns andon ledger migrate.
func MigrateCommand(t *term.Command) *cobra.Command {
	c := &command{t}
	var o migrateOptions
	cmd := &cobra.Command{
		Use: "migrate --to URL", Short: "Move a stopped installation from SQLite to PostgreSQL", Args: cobra.NoArgs,
		Long: `Copy the audit log, keys and files of a stopped control plane into an empty PostgreSQL database,
and verify the copy. Set control.store_key in the configuration first, because it encrypts the keys.
Gateways on other machines can keep running.

Afterward, the data folder starts only with control.store set to that database. If the command is
interrupted, run it again. To return to SQLite, create a backup and restore it.`,
		Example: "  andon ledger migrate --to postgres://andon@db.example.com/andon",
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.migrate(cmd, o) },
	}
	f := cmd.Flags()
	f.StringVar(&o.to, "to", "", "`URL` of the empty database (default: control.store)")
	f.StringVar(&o.config, "config", "", "configuration `file` with control.store_key (default: ./andon.yaml if it exists, ANDON_CONFIG)")
	f.StringVar(&o.data, "data", "", term.DataHelp)
	term.MustNotBeEmpty(cmd, "to", "config", "data")
	return cmd
}

func (c *command) migrate(cmd *cobra.Command, o migrateOptions) error {
	conf, err := c.Installation(o.config, o.data)
	if err != nil {
		return err
	}
	conf.Control.Store = cmp.Or(o.to, conf.Control.Store)
	if !conf.Control.UsesPostgres() {
		return term.Usagef(migrateLedger.With("--to", "postgres://USER@HOST/DATABASE"), "--to must be the URL of a PostgreSQL database.")
	}
	conf.Control.StoreKey = cmp.Or(conf.Control.StoreKey, c.Getenv("ANDON_STORE_KEY"))
	if conf.Control.StoreKey == "" {
		return errors.New("control.store_key is not set. Export ANDON_STORE_KEY with the key that your control planes will use, " +
			"or name their configuration file with --config. If you have no key yet, create one: openssl rand -hex 32")
	}
	moved, err := migrateFolder(cmd.Context(), conf)
	if err != nil {
		return c.owned(err)
	}
	if c.Output == "json" {
		return c.JSON(struct {
			Size    uint64 `json:"size"`
			Root    string `json:"root"`
			OldData string `json:"old_data"`
		}{moved.Size, moved.Root.String(), conf.Layout().Retired()})
	}
	c.Printf("Moved the installation to PostgreSQL, and verified %s there.\nThe root hash is unchanged: %s\n", term.Entries(moved.Size), moved.Root)
	c.Printf("Make sure that control.store names this database, and start Andon with the same data folder.\n")
	c.PrintWarning("%s still contains private keys and personal data. Delete it once you have a new backup.", conf.Layout().Retired())
	return nil
}

func migrateFolder(ctx context.Context, conf *config.Config) (ledger.Report, error) {
	if _, err := os.Stat(conf.Layout().Ledger()); err != nil {
		return ledger.Report{}, fmt.Errorf("cannot find a SQLite installation to migrate; set --data to the control plane's data folder: %w", err)
	}
	key, err := ledger.ReadVerifier(term.FirstKey(conf.Layout()))
	if err != nil {
		return ledger.Report{}, err
	}
	return transfer.Migrate(ctx, conf.Data, &conf.Control, key)
}

// restoreDatabase moves a backup that was just unpacked from the data folder into the database.
func restoreDatabase(ctx context.Context, conf *config.Config) error {
	if _, err := migrateFolder(ctx, conf); err != nil {
		hint := term.Textf("Fix the cause, and then finish the restore: %s", migrateLedger.With())
		return term.WithHint(fmt.Errorf("the backup was unpacked into %s, but not copied into the database: %w", conf.Data, err), hint)
	}
	return os.RemoveAll(conf.Layout().Retired())
}
