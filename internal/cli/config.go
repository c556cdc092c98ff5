package cli

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"andon/internal/app/setup"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
)

func (c *command) configCmd() *cobra.Command {
	var s settings
	show := &cobra.Command{
		Use: "print", Short: "Print the effective configuration, with the source of every value", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			conf, err := s.load(c, cmd)
			if err != nil {
				return err
			}
			if c.Output == "json" {
				err = c.JSON(conf.Values())
			} else {
				err = conf.Print(term.Clean(c.Stdout))
			}
			if err != nil {
				return err
			}
			if err := conf.Check(); err != nil {
				return term.Usagef("", "%v", err)
			}
			return nil
		},
	}
	s.add(show)
	return term.Group("config", "Write, import, print and reload the configuration", c.configInitCmd(), c.configReloadCmd(), term.Group("import", "Write an andon.yaml from another gateway's configuration", c.importLiteLLMCmd()), show)
}

func (c *command) configInitCmd() *cobra.Command {
	var file, data, gateway, variables string
	var providers []string
	cmd := &cobra.Command{
		Use: "init", Short: "Write an andon.yaml that starts as it is", Args: cobra.NoArgs,
		Long: `Write an andon.yaml for the providers whose keys are in the environment, such as
OPENAI_API_KEY. The file names the variables and holds no keys. Without any key it has the
simulated provider. An existing file is not overwritten.

--provider adds a provider whose key is not set yet: ` + strings.Join(setup.Names(), ", ") + `.`,
		Example: "  andon config init\n  andon config init --gateway gw-2                 # for a gateway on another machine\n  andon config init --data /var/lib/andon -f /etc/andon/andon.yaml",
		RunE: func(cmd *cobra.Command, _ []string) error {
			for _, name := range providers {
				if !slices.Contains(setup.Names(), name) {
					return term.Usagef("--provider "+strings.Join(setup.Names(), ", or "), "unknown provider %q; add it to the file by hand", name)
				}
			}
			found := setup.Found(providers, c.Lookup)
			if gateway != "" && len(found) == 0 {
				return term.Usagef("set OPENAI_API_KEY or the variable of another provider, or name one: --provider openai", "no provider's key is in the environment")
			}
			f := setup.New(found)
			f.Data, f.Gateway, f.Variables = data, gateway, variables
			if err := c.writeConfig(file, f); err != nil || file == "-" {
				return err
			}
			if c.Output == "json" {
				return c.JSON(map[string]any{"file": file, "providers": f.ProviderNames()})
			}
			if len(found) == 0 {
				c.Printf("%s has the simulated provider, since no provider's key is in the environment (such as OPENAI_API_KEY)\n", file)
			} else {
				c.Printf("%s has %s\n", file, strings.Join(f.ProviderNames(), ", "))
			}
			for _, p := range found {
				if c.Getenv(p.Variables[0]) == "" {
					c.Printf("set %s before the start\n", p.Variables[0])
				}
			}
			start := "andon serve"
			if gateway != "" {
				c.Printf("next: check its models, then start it with what this prints: andon join-token add --gateway %s\n", words.Quote(gateway))
				return nil
			}
			c.Printf("next: check its models, then %s%s\n", start, named(file))
			return nil
		},
	}
	f := cmd.Flags()
	f.StringVarP(&file, "file", "f", "andon.yaml", "`file` to write; - prints it")
	f.StringVar(&gateway, "gateway", "", "write the file of a gateway that joins, with this `name`")
	f.StringVar(&data, "data", "", "data `folder` in the file (default ./andon-data)")
	f.StringSliceVar(&providers, "provider", nil, "`name` of a provider to add, also if its key is not set")
	f.StringVar(&variables, "variables-file", "", "`file` from which the service reads environment variables; a comment says so")
	return cmd
}

// named returns the flag that names a configuration file, if a command does not find it by itself.
func named(file string) string {
	if file == "andon.yaml" {
		return ""
	}
	return " --config " + file
}

// writeConfig writes a new configuration file, or prints it if name is "-".
func (c *command) writeConfig(name string, f *setup.File) error {
	if name == "-" {
		c.Printf("%s", term.Lines(f.String()))
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return err
	}
	err := term.WriteNew(name, []byte(f.String()))
	if errors.Is(err, fs.ErrExist) {
		return term.WithHint(errors.New(name+" exists already, and is not overwritten"), "-f another.yaml, or -f - to print it")
	}
	return err
}
