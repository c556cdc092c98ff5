// Package cli is the command line of Andon. Its commands are in subpackages, grouped by purpose;
// package term has the code that they share.
//
// All commands use the same exit codes (0 done, 1 failed, 2 wrong usage, 3 refused by
// authority, 4 applied but not yet enforced everywhere), print JSON with -o json, and escape
// control characters in text that comes from callers, models and other operators. They keep
// no state but the last login, so several may run at once.
package cli

import (
	"context"

	"github.com/spf13/cobra"

	"andon/internal/cli/term"
)

// Env is what a command gets from its process: arguments, files, environment, clock.
type Env = term.Env

// Daemons are the functions that start the control plane, a gateway and the other servers.
type Daemons = term.Daemons

// Demo is what andon demo gets from its process.
type Demo = term.Demo

// Main runs one command and returns its exit code.
func Main(ctx context.Context, env Env) int {
	t := &term.Command{Env: env}
	return t.Run(ctx, root(t))
}

// root is the command andon with all commands below it.
func root(t *term.Command) *cobra.Command {
	c := &command{t}
	andon := c.buildTree()
	t.SetUpRoot(andon, formatEverydayHelp)
	andon.SetHelpFunc(printHelp)
	andon.Version = t.Version
	andon.Flags().BoolP("version", "v", false, "print the version of this program")
	andon.SetVersionTemplate(c.version())
	return andon
}

// command is one command of this package.
type command struct{ *term.Command }
