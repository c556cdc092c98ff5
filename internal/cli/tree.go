package cli

import (
	"github.com/spf13/cobra"

	"andon/internal/cli/access"
	"andon/internal/cli/afteractions"
	"andon/internal/cli/backup"
	"andon/internal/cli/drills"
	"andon/internal/cli/emergency"
	"andon/internal/cli/evals"
	"andon/internal/cli/filings"
	"andon/internal/cli/notify"
	"andon/internal/cli/outside"
	"andon/internal/cli/prepare"
	"andon/internal/cli/record"
	"andon/internal/cli/respond"
	"andon/internal/cli/restrict"
	"andon/internal/cli/sealing"
	"andon/internal/cli/status"
	"andon/internal/cli/term"
)

func init() { cobra.EnableCommandSorting = false }

// buildTree returns the command andon with all commands below it, in the shape and the order of the help. A package
// declares the verbs of its own nouns. Only commands from another package are added to a noun here.
func (c *command) buildTree() *cobra.Command {
	t := c.Command
	var ( // Each variable has the commands of the package whose name it takes.
		access   = access.New(t)
		backup   = backup.New(t)
		drills   = drills.New(t)
		notify   = notify.New(t)
		outside  = outside.New(t)
		prepare  = prepare.New(t)
		record   = record.New(t)
		respond  = respond.New(t)
		restrict = restrict.New(t)
		status   = status.New(t)
	)
	andon := &cobra.Command{Use: "andon"}
	addHelpGroup(andon, "Restrict:", append(restrict.Verbs, restrict.Rollback, emergency.New(t))...)
	addHelpGroup(andon, "Monitor:",
		status.Status,
		status.Requests,
		status.Agents,
		status.Explain,
		status.Traffic,
		status.Changes,
		nest(respond.Signals, status.Monitors, respond.Concerns),
		respond.Cases,
	)
	addHelpGroup(andon, "Respond:",
		nest(respond.Incidents, respond.Evidence, status.Metrics, respond.Decisions),
		nest(status.Corrections,
			restrict.Extend, restrict.Except, restrict.Share, restrict.Level, status.Probe, restrict.Kinds, outside.LegalOrders, sealing.New(t),
			access.Confirm, restrict.Suggest, restrict.Links, restrict.Acknowledgements, restrict.Criteria, restrict.Revert),
		nest(access.Approvals, restrict.Held),
		respond.Playbooks,
		nest(notify.Notices, outside.Pages),
		filings.New(t),
		outside.Peers,
	)
	addHelpGroup(andon, "Recover:",
		restrict.Lift,
		restrict.Restore,
		restrict.Restorations,
		evals.New(t),
		afteractions.New(t),
	)
	addHelpGroup(andon, "Prepare:",
		nest(prepare.Plan, prepare.Triggers, notify.Contacts, prepare.Dependents, drills.Drills),
		prepare.Alerts,
		access.Keys,
		status.Models,
		term.Group("callers", "Manage callers' applications, contacts, lists, appeals and background jobs",
			status.CustomerUsage, access.Apps, notify.CustomerContacts, restrict.UseCases, outside.Appeals, record.Unmask, restrict.Lists, restrict.Jobs, prepare.Terms),
		nest(access.Operators, prepare.OnCall),
		restrict.Actuators,
	)
	addHelpGroup(andon, "Run:",
		c.devCmd(),
		c.demoCmd(),
		nest(c.serveCmd(), c.controlCmd(), c.gatewayCmd(), c.simCmd(), outside.StatusPage),
		access.Auth,
		nest(status.Gateways, access.CA, access.SigningKeys, access.JoinTokens, drills.Check, status.Report),
		nest(c.configCmd(), c.manualCmd()),
		nest(record.Ledger, status.Log, record.Retention, record.OpenC2),
		term.Group("backups", "Create and restore backups of Andon's data", backup.Create, backup.Restore, record.Adopt, record.Drop, record.Dismiss),
		c.versionCmd(),
	)
	return andon
}

// addHelpGroup adds top-level commands, which andon help --all lists under a title.
func addHelpGroup(andon *cobra.Command, title string, cmds ...*cobra.Command) {
	andon.AddGroup(&cobra.Group{ID: title, Title: title})
	for _, cmd := range cmds {
		cmd.GroupID = title
		andon.AddCommand(cmd)
	}
}

// nest adds subcommands to a command, and returns that command.
func nest(parent *cobra.Command, subs ...*cobra.Command) *cobra.Command {
	parent.AddCommand(subs...)
	return parent
}

// commandAt returns the command that the leading words of a path name.
func commandAt(from *cobra.Command, path string) *cobra.Command {
	cmd, _ := term.Descend(from, path)
	return cmd
}
