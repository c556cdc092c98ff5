package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"andon/internal/app/config"
	"andon/internal/app/running"
	"andon/internal/cli/term"
)

func (c *command) configReloadCmd() *cobra.Command {
	var data string
	var variables []string
	cmd := &cobra.Command{
		Use: "reload", Short: "Apply changes of providers, models, detectors and certificates without a restart", Args: cobra.NoArgs,
		Long: `Let the running Andon of this folder read its configuration again. New calls get the
providers, models, detectors and certificates in it; running calls go on as they began.
The answer names changed settings that need a restart. If anything in the file is wrong,
nothing changes. SIGHUP does the same; then the log has the answer.

A process does not see variables that were set after its start. --env NAME hands it the
value that NAME has here. Set it where the process is started, too.`,
		Example: "  andon config reload\n  andon config reload --env ANTHROPIC_API_KEY",
		RunE: func(cmd *cobra.Command, _ []string) error {
			handed := map[string]string{}
			for _, name := range variables {
				value, set := c.Lookup(name)
				if !set {
					return term.Usagef("export "+name+"=…", "the variable %s is not set here", name)
				}
				handed[name] = value
			}
			dir, err := c.DataDir(data)
			if u := (*term.UsageError)(nil); errors.As(err, &u) { // the same file, as a rule
				return term.Usagef("", "nothing has changed:\n%s", u.Detail)
			}
			if err != nil {
				return err
			}
			if _, err := os.Stat(config.LayoutOf(dir).Running()); errors.Is(err, fs.ErrPermission) { // Andon may well run there
				return err
			}
			type done struct {
				Runs string `json:"runs"`
				running.Reloaded
			}
			all := []done{}
			for _, file := range config.LayoutOf(dir).AllRunning() {
				p, err := running.Read(file)
				if err != nil {
					return err
				}
				r, err := p.Reload(cmd.Context(), handed)
				if errors.Is(err, running.ErrGone) {
					continue
				}
				if err != nil {
					return notReloaded(p.Runs, err)
				}
				all = append(all, done{p.Runs, r})
				if c.Output != "json" {
					c.printReloaded(p.Runs, r)
				}
			}
			if len(all) == 0 {
				return term.WithHint(fmt.Errorf("no Andon runs with the data folder %s", dir), term.OrPackagedData("--data FOLDER names another one; a change is read at the next start in any case"))
			}
			if c.Output == "json" {
				return c.JSON(all)
			}
			return nil
		},
	}
	cmd.Flags().StringVar(&data, "data", "", term.DataHelp)
	cmd.Flags().StringSliceVar(&variables, "env", nil, "`name` of an environment variable to hand over")
	term.MustNotBeEmpty(cmd, "data")
	return cmd
}

func notReloaded(runs string, err error) error {
	var refused *running.Refused
	if !errors.As(err, &refused) {
		return fmt.Errorf("%s: %w", runs, err)
	}
	hint := ""
	if refused.Unset != "" {
		hint = "if it is set here: andon config reload --env " + refused.Unset
	}
	return term.Usagef(hint, "nothing has changed:\n%s", refused.Why)
}

func (c *command) printReloaded(runs string, r running.Reloaded) {
	switch {
	case len(r.Changed)+len(r.Restart) == 0:
		c.Printf("%s: no setting has changed; certificates and authorities were read again\n", runs)
	case len(r.Changed) == 0:
		c.Printf("%s: no change is in effect yet; certificates and authorities were read again\n", runs)
	default:
		c.Printf("%s: in effect for new calls: %s\n", runs, strings.Join(r.Changed, ", "))
	}
	if len(r.Restart) > 0 {
		c.Printf("  changed in the file, and need a restart: %s\n", strings.Join(r.Restart, ", "))
	}
	for _, w := range r.Warnings {
		c.Printf("  warning: %s\n", w)
	}
}
