package drills

import (
	"context"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"andon/internal/app/config"
	"andon/internal/app/transfer"
	"andon/internal/cli/backup"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/plan"
)

var runBackupDrill = words.NewVerb("drill.run_backup", "plan", "drills", "backup")

const mutedCopy = `

The copy is isolated, so it does not contact gateways or send alerts, notices or probes. The running
control plane compares the copy's audit log and corrections with its own, and records the result.
The copy is then deleted.`

func (c *command) backupCmd() *cobra.Command {
	return c.copyCmd(plan.DrillBackup, &cobra.Command{
		Use: "backup", Short: "Test that a new backup can be restored", Args: cobra.NoArgs, Example: "  andon plan drills backup",
		Long: "Test your backups from end to end. This drill backs up the data folder, restores the backup to a\ntemporary folder, and loads a control plane from that copy." + mutedCopy,
	})
}

func (c *command) restoreCmd() *cobra.Command {
	return c.copyCmd(plan.DrillRestore, &cobra.Command{
		Use: "restore FILE", Short: "Test that an existing backup can be restored", Args: term.Exactly(1), Example: "  andon plan drills restore /backups/andon-2030-01-31.tar",
		Long: "Test a backup file from \"andon backups create\". This drill restores the backup to a temporary folder\nand loads a control plane from that copy." + mutedCopy,
	})
}

// copyOptions are the flags of the drills that restore a copy.
type copyOptions struct {
	config  string
	data    string
	scratch string
}

// copyCmd completes a command that restores a copy: from the file in its argument, or from a new backup.
func (c *command) copyCmd(what string, cmd *cobra.Command) *cobra.Command {
	var o copyOptions
	cmd.RunE = func(cmd *cobra.Command, args []string) error { return c.runCopyDrill(cmd.Context(), what, args, o) }
	f := cmd.Flags()
	f.StringVar(&o.config, "config", "", "configuration `file` that locates the data folder and signing keys (default: ANDON_CONFIG, or ./andon.yaml if it exists)")
	f.StringVar(&o.data, "data", "", term.DataHelp)
	f.StringVar(&o.scratch, "scratch", "", "`folder` for the temporary copy (default: TMPDIR)")
	term.MustNotBeEmpty(cmd, "config", "data")
	return cmd
}

func (c *command) runCopyDrill(ctx context.Context, what string, args []string, o copyOptions) error {
	conf, err := c.Installation(o.config, o.data)
	if err != nil {
		return err
	}
	source := conf.Data
	needed := conf.Layout().Ledger()
	hint := term.Textf("Run this drill on the control plane's machine, and specify its data folder with --data.")
	if conf.IsInDatabase() {
		needed = conf.Data
		if err := transfer.CheckVariables(&conf.Control); err != nil && what == plan.DrillBackup {
			return err
		}
	}
	if len(args) > 0 {
		source = args[0]
		needed = args[0]
		hint = term.Textf("Specify an existing backup file, or test a new backup: %s", runBackupDrill.With())
	}
	f, err := os.Open(needed)
	if err != nil { // a mistake in the command is no failed drill
		return term.WithHint(err, hint)
	}
	f.Close()
	r, err := c.begin(ctx, what, source)
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp(o.scratch, "andon-drill-") // only its owner can read it: it gets private keys
	if err != nil {
		return term.WithHint(err, "Use --scratch to choose a folder with room for two copies of the data folder.")
	}
	defer os.RemoveAll(dir)
	if restored := filepath.Join(dir, "copy"); c.restore(ctx, r, conf, source, dir, restored) {
		conf.Data = restored
		held, err := c.Daemons.Muted(ctx, conf)
		if r.check("control plane loaded", term.Entries(held.Entries)+" verified", err) {
			r.Copy = &held
		}
	}
	return c.record(ctx, r)
}

// restore restores a backup into the folder to, and reports whether that has worked. source is the backup's
// file, or for a drill of the backup the data folder.
func (c *command) restore(ctx context.Context, r *result, conf *config.Config, source, scratch, to string) bool {
	file := source
	if r.What == plan.DrillBackup {
		file = filepath.Join(scratch, "backup.tar")
		if size, err := backup.Backup(ctx, c.Command, conf, file); !r.check("backup written", size, err) {
			return false
		}
	}
	taken, err := backup.Unpack(ctx, c.Command, file, to)
	return r.check("restored", "as of "+taken.UTC().Format("2006-01-02 15:04 UTC"), err)
}
