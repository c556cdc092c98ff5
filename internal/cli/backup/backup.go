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

	"andon/internal/cli/term"
)

// owned explains a permission error: the data folder belongs to the user that Andon runs as.
func (c *command) owned(err error) error {
	if errors.Is(err, fs.ErrPermission) {
		c.Report(term.WithHint(err, "run it as the user that Andon runs as"))
		return term.Exits(term.ExitRefused, "refused")
	}
	return err
}

func (c *command) backupCmd() *cobra.Command {
	var file, data string
	var replace bool
	cmd := &cobra.Command{
		Use: "backup FILE", Short: "Back up the whole installation to one file, while Andon runs", Args: term.Exactly(1),
		Long: `Back up the whole data folder to one file: a consistent copy of the ledger, keys, the certificate authority, lists, evidence,
incident attachments, people, and the folders of gateways on this machine. The command then reads the file again and verifies
it. The file contains private keys and only you can read it: protect it like a private key.`,
		Example: `  andon backups create /backups/andon-$(date +%F).tar`,
		RunE: func(cmd *cobra.Command, args []string) error {
			conf, err := c.Installation(file, data)
			if err != nil {
				return err
			}
			b := &backupWriter{dir: conf.Data, progress: c.sign("backup")}
			m, err := b.write(cmd.Context(), args[0], replace)
			if errors.Is(err, fs.ErrExist) {
				return term.WithHint(fmt.Errorf("%s already exists", args[0]), "--replace overwrites it")
			}
			if err != nil {
				return c.owned(err)
			}
			if c.Output == "json" {
				return c.JSON(m)
			}
			c.Printf("%s: %s of %s, %s, verified\n", args[0], term.Plural(int64(m.Files), "file"), conf.Data, term.Size(m.Bytes))
			c.Printf("it contains private keys: keep it where only you can read it\n")
			return nil
		},
	}
	f := cmd.Flags()
	f.StringVar(&file, "config", "", "configuration `file` that names the data folder (default: ./andon.yaml if it exists, ANDON_CONFIG)")
	f.StringVar(&data, "data", "", term.DataHelp)
	term.MustNotBeEmpty(cmd, "config", "data")
	f.BoolVar(&replace, "replace", false, "overwrite FILE if it exists")
	return cmd
}

func (c *command) restoreBackupCmd() *cobra.Command {
	var file, data, gateways string
	var yes bool
	cmd := &cobra.Command{
		Use: "restore-backup FILE", Short: "Restore a backup into an empty data folder", Args: term.Exactly(1),
		Long: `Verify a file from andon backups create and restore it into the data folder, which must be empty or missing. Then start Andon as usual.
Gateways keep enforcing orders that are newer than the backup and send them to the control plane. andon status lists these
recovered corrections; keep each with andon backups adopt or end it with andon backups drop.

Gateways on this machine keep their last orders in the data folder. To save orders newer than the backup, restore-backup copies
the folders of these gateways from the old data folder: the one that --gateways names, or else the folders next to the new one
whose names begin with its name (andon-data.old, …), and folders in them. For each gateway it uses the newest orders.`,
		Example: `  andon backups restore /backups/andon-2030-01-31.tar --data andon-data
  andon backups restore /backups/andon-2030-01-31.tar --gateways /mnt/old-disk/andon-data`,
		RunE: func(cmd *cobra.Command, args []string) error {
			conf, err := c.Installation(file, data)
			if err != nil {
				return err
			}
			m, err := readBackupHead(args[0])
			if err != nil {
				return c.owned(err)
			}
			if err := emptyFolder(conf.Data); err != nil {
				return err
			}
			old, err := newestGateways(conf.Data, gateways, &m)
			if err != nil {
				return c.owned(err)
			}
			erasures := conf.ErasuresFile()
			if _, err := os.Stat(erasures); err != nil && !yes && len(old.taken) == 0 { // gateways keep a list of erasures, too
				c.Printf("data that was erased after %s may come back, since the list of erasures, %s, is missing.\nGateways keep this list, too, and send it when they connect. If you have no gateways on other machines, erase the data again yourself.\n",
					m.TakenAt.UTC().Format(time.RFC3339), erasures)
				if !c.Interactive || !c.Confirm("Go on?") {
					return errors.New("nothing was restored; --yes skips the question")
				}
			}
			if err := unpack(cmd.Context(), args[0], conf.Data, m, &old, c.Now(), c.sign("restore")); err != nil {
				return c.owned(err)
			}
			if c.Output == "json" {
				m.Gateways, m.GatewayFolders = old.names(), map[string]string{}
				for _, g := range old.taken {
					m.GatewaysFrom, m.GatewayFolders[g.name] = cmp.Or(m.GatewaysFrom, g.data), g.data
				}
				return c.JSON(m)
			}
			at := m.TakenAt.UTC().Format(time.RFC3339)
			c.Printf("%s: restored as of %s\n", conf.Data, at)
			if len(old.taken) > 0 {
				c.Printf("restored the newest orders of %s\n", old.sources())
			}
			if len(old.passed) > 0 {
				c.Printf("orders in %s are older and were not used\n", strings.Join(old.passed, ", "))
			}
			if len(old.others) > 0 {
				c.Printf("%s belongs to another installation and was skipped; to use its orders, name it with --gateways\n", strings.Join(old.others, ", "))
			}
			if len(old.taken) == 0 {
				c.Printf("no gateway folder on this machine is newer than the backup. Corrections made after %s are missing, and keys revoked after it work again, unless gateways on other machines have these orders.\n", at)
				which := "If you still have the old data folder"
				if searched := earlier(conf.Data); gateways == "" && len(searched) > 0 {
					which = "Already searched: " + strings.Join(searched, ", ") + ". If the old data folder is another one"
				}
				c.Printf("%s, and a gateway ran with it, empty %s and run this again with --gateways OLD-FOLDER.\n", which, conf.Data)
			}
			if os.Geteuid() == 0 {
				c.Printf("the files belong to root; if Andon runs as another user: chown -R USER: %s\n", conf.Data)
			}
			c.Printf("next: start Andon, then review the corrections that gateways recovered: andon status\n")
			return nil
		},
	}
	f := cmd.Flags()
	f.StringVar(&file, "config", "", "configuration `file` that names the data folder (default: ./andon.yaml if it exists, ANDON_CONFIG)")
	f.StringVar(&data, "data", "", term.DataHelp)
	f.StringVar(&gateways, "gateways", "", "old data `folder` with newer orders of gateways (default: all folders next to DATA whose names begin with its name)")
	f.BoolVar(&yes, "yes", false, "do not ask for confirmation")
	term.MustNotBeEmpty(cmd, "config", "data", "gateways")
	return cmd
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
	return term.WithHint(fmt.Errorf("%s is not empty: a backup is restored into an empty folder only", dir), "move it away first: mv "+filepath.Clean(dir)+" "+movedAside(dir))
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
