package cli

import (
	"github.com/spf13/cobra"

	"andon/internal/cli/term"
)

func (c *command) demoCmd() *cobra.Command {
	var pause bool
	cmd := &cobra.Command{
		Use: "demo", Short: "Play one incident, from the first signal to the review, in under a minute", Args: cobra.NoArgs,
		Long: `Play one incident: misuse begins, a trigger blocks a customer on three gateways, probes
check that, the customer is told, a fix is tested, access returns in stages, and the review
is drafted.

The demo has an installation of its own in a temporary folder, and needs no network. It
ignores andon.yaml and the ANDON_ variables. In a terminal it keeps running at the end, until
Enter. Elsewhere it ends by itself. If a condition is not met, it names it and exits with 1.`,
		Example: "  andon demo\n  andon demo --pause",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if c.Output == "json" {
				return term.Usagef("andon demo", "the demo has no JSON output")
			}
			_, plain := c.Lookup("NO_COLOR")
			return c.Daemons.Demo(cmd.Context(), term.Demo{In: c.Stdin, Out: c.Stdout, Pause: pause, Terminal: c.Terminal && c.Interactive, Colour: c.Terminal && !plain})
		},
	}
	cmd.Flags().BoolVar(&pause, "pause", false, "wait for Enter before each scene")
	return cmd
}
