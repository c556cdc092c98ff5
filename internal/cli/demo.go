package cli

import (
	"github.com/spf13/cobra"

	"andon/internal/cli/term"
)

func (c *command) demoCmd() *cobra.Command {
	var pause bool
	cmd := &cobra.Command{
		Use: "demo", Short: "Watch Andon handle a simulated incident, in under a minute", Args: cobra.NoArgs,
		Long: `Watch Andon handle a simulated incident. A customer misuses a model and is blocked on three gateways.
Andon verifies the block, notifies the customer, tests a fix, restores access and drafts the postmortem.

The demo runs in a temporary folder and needs no network. It ignores andon.yaml and the ANDON_
variables. In a terminal, it keeps running at the end until you press Enter. If one of its checks
fails, it names the check and exits with 1.`,
		Example: "  andon demo\n  andon demo --pause",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if c.Output == "json" {
				return term.Usagef(runDemo.With(), "The demo has no JSON output. Run it without -o json.")
			}
			return c.Daemons.Demo(cmd.Context(), term.Demo{In: c.Stdin, Out: c.Stdout, Pause: pause, Terminal: c.Terminal && c.Interactive, Colour: c.UsesColor()})
		},
	}
	cmd.Flags().BoolVar(&pause, "pause", false, "wait for Enter before each scene")
	term.MarkOffline(cmd)
	return cmd
}
