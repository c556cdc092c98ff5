package status

import (
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
)

func (c *command) modelsCmd() *cobra.Command {
	return &cobra.Command{
		Use: "models", Short: "List models with their versions and fallbacks", Args: term.NoneBelow,
		Long: `List the models that you can restrict with corrections.

  VERSION         the version that is served by default
  OTHER VERSIONS  versions that you can roll back to with "andon pin"
  FALLBACK        the model that serves requests while this one is stopped
  BASE            the model that this one was derived from
  ALIASES         other names that callers can use
  ON STALE        what a gateway does after it loses the control plane: hold (keep its last
                  policy), refuse or fallback; mixed means that gateways differ`,
		Example: "  andon models",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return term.Show(c.Command, cmd, "/models", func(l *api.ModelList) error {
				if len(l.Models) == 0 {
					c.Printf("No models were found. Connect a gateway, or add models to gateway.models in the configuration.\n")
					return nil
				}
				rows := [][]string{{"MODEL", "VERSION", "OTHER VERSIONS", "FALLBACK", "BASE", "ALIASES", "ON STALE"}}
				for _, m := range l.Models {
					others := slices.Sorted(maps.Values(m.Versions))
					others = slices.DeleteFunc(slices.Compact(others), func(v string) bool { return v == m.Version })
					rows = append(rows, []string{m.Name, term.Dash(m.Version), c.Cut(term.Dash(strings.Join(others, " ")), 60), term.Dash(m.Fallback), term.Dash(m.Base), c.Cut(term.Dash(strings.Join(m.Aliases, " ")), 60), term.Dash(m.OnStale)})
				}
				term.Table(c.Stdout, rows)
				for _, m := range l.Models {
					if len(m.StoppedWith) > 0 {
						c.Printf("Stopping %s also stops %s, because they are the same model on the same server.\n", term.Tidy(m.Name), term.Tidy(strings.Join(m.StoppedWith, ", ")))
					}
				}
				return nil
			})
		},
	}
}
