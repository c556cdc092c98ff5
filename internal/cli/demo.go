package cli

import (
	"github.com/spf13/cobra"

	"andon/internal/cli/term"
)

func (c *command) demoCmd() *cobra.Command {
	var demo term.Demo
	cmd := &cobra.Command{
		Use: "demo", Short: "Watch Andon handle a simulated incident, in under a minute", Args: cobra.NoArgs,
		Long: `Watch Andon handle a simulated incident. A customer misuses a model and is blocked on three gateways.
Andon verifies the block, notifies the customer, tests a fix, restores access and drafts the postmortem.

With --agent, Andon instead pauses a coding agent before a dangerous command, and an operator stops the
agent and reads its transcript. The model and the detector follow a script.

With --rehearse, you handle an incident yourself. Andon sets up everything for the guide "Rehearse a
withdrawal with a team": the plan, five operators, simulated models and traffic. It runs until you press
Ctrl-C.

The demo runs in a temporary folder and needs no network. It ignores andon.yaml and the ANDON_
variables. In a terminal, it keeps running at the end until you press Enter. If one of its checks
fails, it names the check and exits with 1.`,
		Example: "  andon demo\n  andon demo --pause\n  andon demo --agent\n  andon demo --rehearse",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if c.Output == "json" {
				return term.Usagef(runDemo.With(), "The demo has no JSON output. Run it without -o json.")
			}
			if demo.Rehearse && (demo.Agent || demo.Pause) {
				return term.Usagef(runDemo.With("--rehearse"), "A rehearsal plays no scenes, so you cannot combine it with --agent or --pause.")
			}
			demo.In = c.Stdin
			demo.Out = c.Stdout
			demo.Terminal = c.Terminal && c.Interactive
			demo.Colour = c.UsesColor()
			return c.Daemons.Demo(cmd.Context(), demo)
		},
	}
	cmd.Flags().BoolVar(&demo.Pause, "pause", false, "wait for Enter before each scene")
	cmd.Flags().BoolVar(&demo.Agent, "agent", false, "show how Andon pauses and stops a coding agent")
	cmd.Flags().BoolVar(&demo.Rehearse, "rehearse", false, "set up an installation in which you practice withdrawing a dangerous model")
	term.MarkOffline(cmd)
	return cmd
}
