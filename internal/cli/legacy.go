package cli

import (
	"slices"

	"github.com/spf13/cobra"

	"andon/internal/cli/term"
)

// This file alone knows how earlier releases spelled commands. Every old spelling keeps working, but help and
// suggestions name only the current one.

// oldCommand is a command that earlier releases had at the top level.
type oldCommand struct {
	released string
	current  string // its path today
	aliases  []string
}

var oldCommands = []oldCommand{
	{released: "signal", current: "signals"},
	{released: "reports", current: "signals reports", aliases: []string{"report"}},
	{released: "monitors", current: "signals monitors", aliases: []string{"monitor"}},
	{released: "concern", current: "signals concerns", aliases: []string{"concerns"}},
	{released: "mutes", current: "cases mutes"},
	{released: "mute", current: "cases mutes create"},
	{released: "unmute", current: "cases mutes delete"},
	{released: "incident", current: "incidents"},
	{released: "evidence", current: "incidents evidence"},
	{released: "metrics", current: "incidents metrics"},
	{released: "decide", current: "incidents decisions", aliases: []string{"decision", "decisions"}},
	{released: "extend", current: "corrections extend"},
	{released: "except", current: "corrections except"},
	{released: "share", current: "corrections share"},
	{released: "probe", current: "corrections probe"},
	{released: "kinds", current: "corrections kinds", aliases: []string{"kind"}},
	{released: "legal-orders", current: "corrections legal-orders", aliases: []string{"legal-order"}},
	{released: "custody", current: "corrections custody"},
	{released: "ratify", current: "corrections confirm"},
	{released: "propose", current: "corrections suggest"},
	{released: "links", current: "corrections links", aliases: []string{"link"}},
	{released: "unlink", current: "corrections links delete"},
	{released: "acknowledgements", current: "corrections acknowledgements", aliases: []string{"acknowledgement"}},
	{released: "acknowledge", current: "corrections acknowledgements create"},
	{released: "approve", current: "approvals approve"},
	{released: "decline", current: "approvals decline"},
	{released: "authority", current: "approvals rules"},
	{released: "pulls", current: "approvals reviews", aliases: []string{"reviews", "pull"}},
	{released: "review", current: "approvals reviews complete"},
	{released: "holds", current: "approvals held", aliases: []string{"hold"}},
	{released: "release", current: "approvals held allow"},
	{released: "reject", current: "approvals held reject"},
	{released: "playbook", current: "playbooks"},
	{released: "runs", current: "playbooks runs", aliases: []string{"run"}},
	{released: "status-pages", current: "notices pages"},
	{released: "after-action", current: "postmortems", aliases: []string{"after-actions", "postmortem"}},
	{released: "triggers", current: "plan triggers", aliases: []string{"trigger"}},
	{released: "contacts", current: "plan contacts", aliases: []string{"contact"}},
	{released: "dependants", current: "plan dependents", aliases: []string{"dependant"}},
	{released: "drill", current: "plan drills"},
	{released: "apps", current: "callers apps", aliases: []string{"app"}},
	{released: "use-cases", current: "callers use-cases", aliases: []string{"use-case"}},
	{released: "appeals", current: "callers appeals", aliases: []string{"appeal"}},
	{released: "unmask", current: "callers unmask"},
	{released: "list", current: "callers lists", aliases: []string{"lists"}},
	{released: "works", current: "callers jobs", aliases: []string{"work"}},
	{released: "policy", current: "callers terms"},
	{released: "on-call", current: "operators on-call"},
	{released: "control", current: "serve control"},
	{released: "gateway", current: "serve gateway"},
	{released: "sim", current: "serve sim"},
	{released: "status-page", current: "serve status-page"},
	{released: "login", current: "auth login"},
	{released: "logout", current: "auth logout"},
	{released: "whoami", current: "auth whoami"},
	{released: "step-up", current: "auth step-up"},
	{released: "sessions", current: "auth sessions", aliases: []string{"session"}},
	{released: "tokens", current: "auth tokens", aliases: []string{"token"}},
	{released: "ca", current: "gateways ca"},
	{released: "signing-keys", current: "gateways signing-keys", aliases: []string{"signing-key"}},
	{released: "join-token", current: "gateways join-tokens", aliases: []string{"join-tokens"}},
	{released: "manual", current: "config manual"},
	{released: "log", current: "ledger log"},
	{released: "retention", current: "ledger retention"},
	{released: "openc2", current: "ledger openc2"},
	{released: "backup", current: "backups create"},
	{released: "restore-backup", current: "backups restore"},
	{released: "adopt", current: "backups adopt"},
	{released: "drop", current: "backups drop"},
}

// oldVerbs maps the path of a renamed subcommand to its released name.
var oldVerbs = map[string]string{
	"agents list":                     "ls",
	"auth sessions list":              "ls",
	"auth tokens create":              "add",
	"auth tokens list":                "ls",
	"callers appeals list":            "ls",
	"callers apps create":             "register",
	"callers apps delete":             "remove",
	"callers lists delete":            "rm",
	"callers lists list":              "ls",
	"cases create":                    "open",
	"cases list":                      "ls",
	"cases mutes list":                "ls",
	"corrections custody create":      "open",
	"corrections custody list":        "ls",
	"corrections legal-orders create": "add",
	"corrections legal-orders list":   "ls",
	"evals create":                    "add",
	"evals list":                      "ls",
	"filings list":                    "ls",
	"gateways delete":                 "remove",
	"gateways join-tokens create":     "add",
	"gateways join-tokens list":       "ls",
	"gateways signing-keys list":      "ls",
	"incidents create":                "open",
	"incidents decisions create":      "open",
	"incidents decisions list":        "ls",
	"incidents evidence list":         "ls",
	"incidents list":                  "ls",
	"incidents update":                "describe",
	"notices approve":                 "release",
	"notices list":                    "ls",
	"notices pages list":              "ls",
	"operators create":                "add",
	"operators delete":                "rm",
	"operators enroll":                "enrol",
	"operators list":                  "ls",
	"plan contacts list":              "ls",
	"plan drills list":                "ls",
	"playbooks contain":               "stop-gap",
	"playbooks list":                  "ls",
	"playbooks runs list":             "ls",
	"postmortems list":                "ls",
	"postmortems update":              "answer",
	"restorations list":               "ls",
	"signals concerns list":           "ls",
	"signals list":                    "ls",
	"signals monitors list":           "ls",
	"signals reports list":            "ls",
}

// oldAliases maps the path of a command to the other names under which it was released.
var oldAliases = map[string][]string{
	"actuators":                      {"actuator"},
	"agents":                         {"agent"},
	"alerts":                         {"alert"},
	"alerts list":                    {"ls"},
	"approvals":                      {"approval"},
	"auth sessions revoke":           {"rm"},
	"auth tokens revoke":             {"rm"},
	"callers appeals outcomes":       {"stats"},
	"callers apps delete":            {"rm"},
	"callers apps list":              {"ls"},
	"callers lists add":              {"create"},
	"cases":                          {"case"},
	"changes":                        {"change"},
	"changes create":                 {"add"},
	"changes list":                   {"ls"},
	"corrections":                    {"correction"},
	"corrections custody leaks list": {"ls"},
	"evals":                          {"eval"},
	"filings":                        {"filing"},
	"gateways":                       {"points", "point"},
	"gateways ca show":               {"ls"},
	"gateways delete":                {"rm"},
	"keys":                           {"key"},
	"keys create":                    {"add"},
	"keys list":                      {"ls"},
	"models":                         {"model"},
	"notices":                        {"notice"},
	"operators":                      {"operator"},
	"operators delete":               {"remove"},
	"peers":                          {"peer"},
	"peers list":                     {"ls"},
	"plan triggers list":             {"ls"},
	"plan versions":                  {"ls"},
	"requests":                       {"request"},
	"restorations":                   {"restoration"},
	"signals evaluation":             {"eval"},
	"signals outcomes":               {"precision"},
}

// addOldSpellings makes the spellings of earlier releases work. replaced are released commands whose job a flag has
// taken over, such as andon watch.
func addOldSpellings(andon *cobra.Command, replaced ...*cobra.Command) {
	for path, verb := range oldVerbs {
		cmd := commandAt(andon, path)
		cmd.Aliases = append(cmd.Aliases, verb)
		term.SetFormerVerb(cmd, verb)
	}
	for path, aliases := range oldAliases {
		cmd := commandAt(andon, path)
		cmd.Aliases = append(cmd.Aliases, aliases...)
	}
	moved := map[*cobra.Command]bool{}
	originals := make([]*cobra.Command, len(oldCommands))
	for i, old := range oldCommands {
		originals[i] = commandAt(andon, old.current)
		moved[originals[i]] = true
	}
	hidden := replaced
	for i, old := range oldCommands {
		current := originals[i]
		current.SuggestFor = append(current.SuggestFor, old.released)
		cmd := copyAsReleased(current, old.released, moved)
		cmd.Aliases = slices.Clone(old.aliases)
		hidden = append(hidden, cmd)
	}
	for _, cmd := range hidden {
		cmd.Hidden = true
		andon.AddCommand(cmd)
	}
	joinHaltDrill(andon)
	addNestedSpelling(commandAt(andon, "callers"), "sessions", commandAt(andon, "agents"), "list", "show")
	addNestedSpelling(commandAt(andon, "config"), "alerts", commandAt(andon, "alerts"), "list", "create", "test", "delete")
}

// addNestedSpelling makes some verbs of a top-level noun work below parent, where a release had the noun under name.
func addNestedSpelling(parent *cobra.Command, name string, noun *cobra.Command, verbs ...string) {
	nested := term.CopyCommand(noun, name)
	nested.Hidden = true
	for _, verb := range verbs {
		current := commandAt(noun, verb)
		cmd := term.CopyCommand(current, verb)
		cmd.Aliases = slices.Clone(current.Aliases)
		nested.AddCommand(cmd)
	}
	parent.AddCommand(nested)
}

// copyAsReleased returns a copy of a command under its released name. The copy has the subcommands under their
// released names too, apart from those that have moved there since.
func copyAsReleased(current *cobra.Command, name string, moved map[*cobra.Command]bool) *cobra.Command {
	cmd := term.CopyCommand(current, name)
	for _, sub := range current.Commands() {
		if moved[sub] {
			continue
		}
		verb := term.FormerVerb(sub)
		subCopy := copyAsReleased(sub, verb, moved)
		subCopy.Aliases = slices.DeleteFunc(slices.Clone(sub.Aliases), func(alias string) bool { return alias == verb })
		if verb == "ls" || verb == "add" && sub.Name() == "create" { // These have always accepted today's verbs too.
			subCopy.Aliases = append(subCopy.Aliases, sub.Name())
		}
		cmd.AddCommand(subCopy)
	}
	return cmd
}

// joinHaltDrill makes andon drill without a verb run the halt drill, which is andon plan drills run today.
func joinHaltDrill(andon *cobra.Command) {
	drill := commandAt(andon, "drill")
	run := commandAt(drill, "run")
	drill.RemoveCommand(run)
	drill.Short = "Measure how fast each gateway enforces a correction"
	drill.Long = run.Long
	drill.Example = run.Example
	drill.RunE = run.RunE
	shared := drill.Flags()
	drill.ResetFlags() // andon plan drills must not get the flags of run.
	drill.Flags().AddFlagSet(shared)
	drill.Flags().AddFlagSet(run.Flags())
	term.KeepAction(drill)
}
