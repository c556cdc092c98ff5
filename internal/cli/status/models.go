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
		Use: "models", Short: "The models that corrections can name, with their versions and fallbacks", Args: term.NoneBelow,
		Long: `The models that corrections can name: the version that is served, others to which it can
be pinned (andon pin), the model that answers while it is stopped, the one that it was
made from, what else callers can call it, and what a gateway does with it once it has lost
the control plane (its on_stale setting; mixed: gateways differ).`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return term.Show(c.Command, cmd, "/models", func(l *api.ModelList) error {
				if len(l.Models) == 0 {
					c.Printf("no gateway is connected, and the configuration names no models\n")
					return nil
				}
				rows := [][]string{{"MODEL", "VERSION", "OTHERS", "FALLBACK", "BASE", "ALSO CALLED", "IF CUT OFF"}}
				for _, m := range l.Models {
					others := slices.Sorted(maps.Values(m.Versions))
					others = slices.DeleteFunc(slices.Compact(others), func(v string) bool { return v == m.Version })
					rows = append(rows, []string{m.Name, term.Dash(m.Version), c.Cut(term.Dash(strings.Join(others, " ")), 60), term.Dash(m.Fallback), term.Dash(m.Base), c.Cut(term.Dash(strings.Join(m.Aliases, " ")), 60), term.Dash(m.OnStale)})
				}
				term.Table(c.Stdout, rows)
				for _, m := range l.Models {
					if len(m.StoppedWith) > 0 {
						c.Printf("A stop of %s includes %s: the same model on the same server.\n", term.Tidy(m.Name), term.Tidy(strings.Join(m.StoppedWith, ", ")))
					}
				}
				return nil
			})
		},
	}
}
