package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"andon/internal/app/config"
	"andon/internal/app/running"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
)

func (c *command) configReloadCmd() *cobra.Command {
	var data string
	var variables []string
	cmd := &cobra.Command{
		Use: "reload", Short: "Apply changes to the configuration without a restart", Args: cobra.NoArgs,
		Long: `Make a running Andon read its configuration again. New requests use the changed providers, models,
prices, detectors, token issuers and certificates, and running requests are not affected.

The output lists any changed settings that need a restart. If the file has an error, nothing changes.
You can also send SIGHUP, and read the result in the log.

A running process cannot see environment variables that you set after it started. Pass them with
--env NAME. Such a value lasts only until Andon restarts, so also set it for the next start. To rotate
a provider's API key without a reload, use the upstream's key_file setting.`,
		Example: "  andon config reload\n  andon config reload --env ANTHROPIC_API_KEY",
		RunE: func(cmd *cobra.Command, _ []string) error {
			handed := map[string]string{}
			for _, name := range variables {
				value, set := c.Lookup(name)
				if !set {
					return term.Usagef("export "+name+"=…", "Cannot pass the environment variable %s to Andon, because it is not set in this shell.", name)
				}
				handed[name] = value
			}
			dir, err := c.DataDir(data)
			if u := (*term.UsageError)(nil); errors.As(err, &u) { // the same file, as a rule
				return term.Usagef("", "The configuration was not reloaded, because it has errors:\n%s", u.Detail)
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
				return term.WithHint(fmt.Errorf("there is nothing to reload, because no running Andon uses the data folder %s", dir), term.OrPackagedData("Andon reads your changes when it starts. To reload another instance, add --data FOLDER."))
			}
			if c.Output == "json" {
				return c.JSON(all)
			}
			if len(variables) > 0 {
				c.Printf("Values from --env last only until Andon restarts, so also set %s where Andon starts.\n", words.And(variables))
				c.Printf("For a provider's API key, you can use the upstream's key_file instead, which needs no reload.\n")
			} else if !slices.ContainsFunc(all, func(d done) bool { return len(d.Changed)+len(d.Restart) > 0 }) {
				c.Printf("A running process keeps its environment variables. To pass it a new value, add --env NAME.\n")
			}
			return nil
		},
	}
	cmd.Flags().StringVar(&data, "data", "", term.DataHelp)
	cmd.Flags().StringSliceVar(&variables, "env", nil, "`name` of an environment variable to pass to the running process")
	term.MustNotBeEmpty(cmd, "data")
	return cmd
}

func notReloaded(runs string, err error) error {
	var refused *running.Refused
	if !errors.As(err, &refused) {
		return fmt.Errorf("%s: %w", runs, err)
	}
	var hint term.Text
	if refused.Unset != "" {
		hint = term.Textf("If the variable is set in this shell, run: %s", words.ReloadConfig.With("--env", refused.Unset))
	}
	return term.Usagef(hint, "The configuration was not reloaded, because it has errors:\n%s", refused.Why)
}

func (c *command) printReloaded(runs string, r running.Reloaded) {
	switch {
	case len(r.Changed)+len(r.Restart) == 0:
		c.Printf("Reloaded %s. No setting has changed.\n", runs)
	case len(r.Changed) == 0:
		c.Printf("Reloaded %s. None of your changes applies yet.\n", runs)
	default:
		c.Printf("Reloaded %s. These changes apply to new requests: %s.\n", runs, strings.Join(r.Changed, ", "))
	}
	if r.Certificates > 0 {
		c.Printf("The TLS certificates were read again.\n")
	}
	if len(r.Restart) > 0 {
		c.PrintWarning("Restart Andon to apply these changes: %s.", strings.Join(r.Restart, ", "))
	}
	for _, w := range r.Warnings {
		c.PrintWarning("%s", w)
	}
}
