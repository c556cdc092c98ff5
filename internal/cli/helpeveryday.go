package cli

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
)

// everydayCommands are those that andon and andon --help list, in the order in which a newcomer needs them.
var everydayCommands = []struct {
	title string
	names []string
}{
	{"Set up:", []string{"dev", "config", "serve", "auth", "keys", "alerts"}},
	{"See what is happening:", []string{"status", "cases", "requests", "agents", "changes", "explain", "ledger"}},
	{"Apply a correction:", []string{"stop", "failover", "rollback", "pin", "block", "limit", "disable", "filter"}},
	{"Follow up:", []string{"corrections", "incidents", "approvals", "notices"}},
	{"Recover:", []string{"evals", "restore", "lift"}},
}

// formatEverydayHelp returns what andon, andon help and andon --help print.
func formatEverydayHelp(andon *cobra.Command) string {
	var text strings.Builder
	text.WriteString(andon.Short + ".\n")
	text.WriteString(section("Usage:", "  "+andon.Name()+" COMMAND [flags]"))
	text.WriteString(section("Examples:", andon.Example))
	for _, group := range everydayCommands {
		var lines strings.Builder
		for _, name := range group.names {
			fmt.Fprintf(&lines, "  %-12s %s\n", name, commandAt(andon, name).Short)
		}
		text.WriteString(section(group.title, lines.String()))
	}
	fmt.Fprintf(&text, "\nFor the examples and flags of a command, run: %s COMMAND --help\n", andon.Name())
	fmt.Fprintf(&text, "To list all commands and the global flags, run: %s help --all\n", andon.Name())
	return text.String()
}
