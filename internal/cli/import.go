package cli

import (
	"errors"
	"io/fs"
	"strings"

	"github.com/spf13/cobra"

	"andon/internal/app/setup"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
)

func (c *command) importLiteLLMCmd() *cobra.Command {
	var file string
	cmd := &cobra.Command{
		Use: "litellm FILE", Short: "Convert the configuration of LiteLLM's proxy", Args: term.Exactly(1),
		Long: `Convert the configuration of LiteLLM's proxy: models, providers, aliases, fallbacks, timeouts
and prices. Run it with LiteLLM's environment variables, because they can hold addresses.

Keys are not copied: the new file names environment variables. A model whose address is in
doubt is left out. The notes begin with lost protections, such as guardrails and budgets,
and with the models that go to a public API. An existing file is not overwritten.`,
		Example: "  andon config import litellm config.yaml",
		RunE: func(_ *cobra.Command, args []string) error {
			f, variables, err := setup.FromLiteLLM(args[0], c.Lookup)
			if _, isUnreadable := errors.AsType[*fs.PathError](err); isUnreadable {
				return err
			}
			if err != nil {
				return term.Usagef("", "%v", err)
			}
			if err := c.writeConfig(file, f); err != nil || file == "-" {
				return err
			}
			if c.Output == "json" {
				return c.JSON(map[string]any{"file": file, "providers": f.ProviderNames(), "models": len(f.Models), "variables": variables, "notes": f.Notes})
			}
			c.Printf("Created %s with %s from these providers: %s.\n", file, words.Plural(int64(len(f.Models)), "model"), strings.Join(f.ProviderNames(), ", "))
			for _, n := range f.Notes[1:] {
				c.Printf("\n%s\n", term.ProseLines(n))
			}
			c.Printf("\n")
			c.printMovedPort(f)
			for _, name := range variables {
				if c.Getenv(name) == "" {
					c.Printf("Set the environment variable %s before you start Andon.\n", name)
				}
			}
			c.printHowToStart(file)
			return nil
		},
	}
	cmd.Flags().StringVarP(&file, "file", "f", "andon.yaml", "`file` to write; - prints it")
	return cmd
}
