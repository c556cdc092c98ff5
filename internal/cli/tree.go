package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"andon/internal/cli/drills"
	"andon/internal/cli/restrict"
	"andon/internal/cli/status"
	"andon/internal/cli/term"
)

// helpGroups are the visible top-level commands, in the order of andon --help.
var helpGroups = []struct{ title, commands string }{
	{"Restrict:", "stop block allow-only limit clamp filter disable instruct pin prohibit emergency"},
	{"Monitor:", "status requests explain traffic changes signals cases"},
	{"Respond:", "incidents corrections approvals playbooks notices filings peers"},
	{"Recover:", "lift restore restorations evals postmortems"},
	{"Prepare:", "plan keys models callers operators actuators"},
	{"Run:", "dev demo serve auth gateways config ledger backups"},
}

// move gives the path of a command that earlier releases had at the top level.
type move struct{ released, path string }

// moves lists each parent before the commands that move below it.
var moves = []move{
	{"signal", "signals"},
	{"reports", "signals reports"},
	{"monitors", "signals monitors"},
	{"concern", "signals concerns"},
	{"mutes", "cases mutes"},
	{"mute", "cases mutes create"},
	{"unmute", "cases mutes delete"},
	{"incident", "incidents"},
	{"evidence", "incidents evidence"},
	{"metrics", "incidents metrics"},
	{"decide", "incidents decisions"},
	{"extend", "corrections extend"},
	{"except", "corrections except"},
	{"share", "corrections share"},
	{"probe", "corrections probe"},
	{"kinds", "corrections kinds"},
	{"legal-orders", "corrections legal-orders"},
	{"custody", "corrections custody"},
	{"ratify", "corrections confirm"},
	{"propose", "corrections suggest"},
	{"links", "corrections links"},
	{"unlink", "corrections links delete"},
	{"acknowledgements", "corrections acknowledgements"},
	{"acknowledge", "corrections acknowledgements create"},
	{"approve", "approvals approve"},
	{"decline", "approvals decline"},
	{"authority", "approvals rules"},
	{"pulls", "approvals reviews"},
	{"review", "approvals reviews complete"},
	{"holds", "approvals held"},
	{"release", "approvals held allow"},
	{"reject", "approvals held reject"},
	{"playbook", "playbooks"},
	{"runs", "playbooks runs"},
	{"status-pages", "notices pages"},
	{"after-action", "postmortems"},
	{"triggers", "plan triggers"},
	{"contacts", "plan contacts"},
	{"dependants", "plan dependents"},
	{"drill", "plan drills"},
	{"apps", "callers apps"},
	{"use-cases", "callers use-cases"},
	{"appeals", "callers appeals"},
	{"unmask", "callers unmask"},
	{"list", "callers lists"},
	{"agents", "callers sessions"},
	{"works", "callers jobs"},
	{"policy", "callers terms"},
	{"on-call", "operators on-call"},
	{"control", "serve control"},
	{"gateway", "serve gateway"},
	{"sim", "serve sim"},
	{"status-page", "serve status-page"},
	{"login", "auth login"},
	{"logout", "auth logout"},
	{"whoami", "auth whoami"},
	{"step-up", "auth step-up"},
	{"sessions", "auth sessions"},
	{"tokens", "auth tokens"},
	{"ca", "gateways ca"},
	{"signing-keys", "gateways signing-keys"},
	{"join-token", "gateways join-tokens"},
	{"alerts", "config alerts"},
	{"manual", "config manual"},
	{"log", "ledger log"},
	{"retention", "ledger retention"},
	{"openc2", "ledger openc2"},
	{"backup", "backups create"},
	{"restore-backup", "backups restore"},
	{"adopt", "backups adopt"},
	{"drop", "backups drop"},
}

// renamedVerbs maps the released path of a subcommand to its name today. In addition, every ls is now list.
var renamedVerbs = map[string]string{
	"cases open":          "create",
	"incident open":       "create",
	"incident describe":   "update",
	"decide open":         "create",
	"legal-orders add":    "create",
	"custody open":        "create",
	"playbook stop-gap":   "contain",
	"notices release":     "approve",
	"after-action answer": "update",
	"evals add":           "create",
	"apps register":       "create",
	"apps remove":         "delete",
	"list rm":             "delete",
	"operators add":       "create",
	"operators rm":        "delete",
	"operators enrol":     "enroll",
	"tokens add":          "create",
	"join-token add":      "create",
	"gateways remove":     "delete",
}

func init() { cobra.EnableCommandSorting = false }

// buildTree returns the command andon with all commands below it. The constructors declare commands under their
// released names. A command that has moved is constructed twice, so that the old spelling stays as a hidden command
// with the same flags and behavior.
func (c *command) buildTree() *cobra.Command {
	andon, released := &cobra.Command{Use: "andon"}, &cobra.Command{}
	andon.AddCommand(c.declareCommands()...)
	released.AddCommand(c.declareCommands()...)
	for _, noun := range andon.Commands() {
		renameVerbs(noun)
	}
	andon.AddCommand(
		term.Group("callers", "Manage callers' applications, lists, appeals and sessions"),
		term.Group("auth", "Log in and out, and manage login sessions and API tokens"),
		term.Group("backups", "Create and restore backups of Andon's data"),
	)
	for _, m := range moves {
		moveCommand(andon, m)
		andon.AddCommand(commandAt(released, m.released))
	}
	commandAt(andon, "corrections").AddCommand(term.Declare(restrict.RevertCommand(c.Command))...)
	commandAt(andon, "gateways").AddCommand(term.Declare(drills.CheckCommand(c.Command), status.ReportCommand(c.Command))...)
	splitDrills(commandAt(andon, "plan drills"))
	groupForHelp(andon)
	return andon
}

// commandAt returns the command that the leading words of a path name.
func commandAt(from *cobra.Command, path string) *cobra.Command {
	cmd, _ := term.Descend(from, path)
	return cmd
}

func rename(cmd *cobra.Command, name string) {
	cmd.Use = name + strings.TrimPrefix(cmd.Use, cmd.Name())
}

// renameVerbs gives the subcommands of a noun the standard verbs, and keeps the old verbs as aliases.
func renameVerbs(noun *cobra.Command) {
	for _, sub := range noun.Commands() {
		verb := renamedVerbs[noun.Name()+" "+sub.Name()]
		if sub.Name() == "ls" {
			verb = "list"
		}
		if verb != "" {
			sub.Aliases = append(sub.Aliases, sub.Name())
			rename(sub, verb)
		}
	}
}

func moveCommand(andon *cobra.Command, m move) {
	cmd := commandAt(andon, m.released)
	andon.RemoveCommand(cmd)
	path := strings.Fields(m.path)
	rename(cmd, path[len(path)-1])
	cmd.Aliases = nil // They stay with the hidden command.
	commandAt(andon, strings.Join(path[:len(path)-1], " ")).AddCommand(cmd)
}

// splitDrills moves what andon drill does without arguments to the verb run, so that the noun alone only lists.
func splitDrills(drills *cobra.Command) {
	run := &cobra.Command{
		Use: "run", Short: "Measure how fast every gateway enforces a correction",
		Long: drills.Long, Example: drills.Example, Args: drills.Args, RunE: drills.RunE,
	}
	run.Flags().AddFlagSet(drills.Flags())
	drills.ResetFlags()
	drills.Short, drills.Long, drills.Example = "Practice your incident response, and list past drills", "", ""
	delete(drills.Annotations, term.Acts)
	drills.AddCommand(run)
}

// groupForHelp orders the top-level commands as in helpGroups, and hides all others.
func groupForHelp(andon *cobra.Command) {
	var visible []*cobra.Command
	for _, group := range helpGroups {
		andon.AddGroup(&cobra.Group{ID: group.title, Title: group.title})
		for name := range strings.FieldsSeq(group.commands) {
			cmd := commandAt(andon, name)
			cmd.GroupID, visible = group.title, append(visible, cmd)
		}
	}
	andon.RemoveCommand(visible...)
	hidden := andon.Commands()
	for _, cmd := range hidden {
		cmd.Hidden = true
	}
	andon.ResetCommands()
	andon.AddCommand(slices.Concat(visible, hidden)...) // If a name is also an old alias, the first command wins.
}
