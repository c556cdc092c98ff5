package term

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// meant maps words that users try to the commands that mean the same.
var meant = map[string][]string{
	"allow": {"lift"}, "enable": {"lift"}, "resume": {"lift"}, "undo": {"lift"}, "restart": {"lift"},
	"unban": {"lift"}, "unblock": {"lift"}, "unclamp": {"lift"}, "undisable": {"lift"}, "unfilter": {"lift"},
	"unlimit": {"lift"}, "unlock": {"lift"}, "unpin": {"lift"}, "unprohibit": {"lift"}, "unstop": {"lift"},
	"start":  {"lift", "serve"},
	"revert": {"lift", "corrections revert"},
	"audit":  {"ledger log"}, "audit-log": {"ledger log"}, "history": {"ledger log"}, "logs": {"ledger log"},
	"halt": {"stop"}, "kill": {"stop"}, "pause": {"stop"}, "shutdown": {"stop"}, "ban": {"block"},
	"withdraw": {"stop MODEL"}, "recall": {"stop MODEL"},
	"throttle": {"limit"}, "rate-limit": {"limit"}, "ratelimit": {"limit"},
	"roll-back": {"rollback"},
	"init":      {"config init", "plan init"},
	"usage":     {"traffic"}, "stats": {"traffic"}, "why": {"explain"}, "health": {"status"},
	"ack":     {"notices ack", "cases assess ID"},
	"related": {"requests related ID"}, "triage": {"cases"},
	"exempt": {"corrections except"}, "allowlist": {"allow-only"}, "api-keys": {"keys"},
	"fail-over": {"failover"}, "fallback": {"failover"},
	"spend": {"requests list --callers", "limit key=KEY --spend 50/1d --preview"}, "budget": {"limit key=KEY --spend 50/1d --preview"},
	"users": {"operators", "callers"},
}

// ListSuggestions returns every command that an unknown word can be answered with, so that a test can check them.
func ListSuggestions() []string { return slices.Concat(slices.Collect(maps.Values(meant))...) }

// widening are flags that make a command reach more or skip a safeguard. They are never suggested.
var widening = []string{"all", "break-glass", "override-hold-down", "no-preview", "yes"}

// unknownCommand names the commands that mean what the user wrote.
func unknownCommand(cmd *cobra.Command, name string) error {
	like := likeCommands(cmd, name)
	if len(like) == 0 {
		return Usagef(ActionOf(cmd, "--help"), "Unknown command %q.", name)
	}
	return Usagef(AnyOf(like...), "Unknown command %q.", name)
}

// unknownName is unknownCommand for a name that the command's list does not have either.
func unknownName(cmd *cobra.Command, name string) error {
	if len(likeCommands(cmd, name)) > 0 {
		return unknownCommand(cmd, name)
	}
	return Usagef(AnyOf(ActionOf(cmd, "list"), ActionOf(cmd, "--help")), "%q is neither a command nor the name of a record.", name)
}

// maxSuggestions is the number of commands that an error suggests at most.
const maxSuggestions = 3

// likeCommands returns the visible commands that a user may have meant by an unknown subcommand of cmd. It prefers a
// command with exactly this name further down to a similar subcommand.
func likeCommands(cmd *cobra.Command, name string) []*words.Action {
	if same := meant[strings.ToLower(name)]; same != nil && !cmd.HasParent() {
		return slicesx.Map(same, func(line string) *words.Action { return CommandLine(strings.Fields(line)...) })
	}
	var exact, similar []*words.Action
	for _, child := range cmd.Commands() {
		if child.Hidden {
			continue
		}
		for _, sub := range append([]*cobra.Command{child}, Descendants(child)...) {
			switch {
			case sub.Name() == name, sub == child && sub.Name() == guessedVerbs[name]:
				exact = append(exact, ActionOf(sub))
			case sub == child && resembles(name, sub.Name()):
				similar = append(similar, ActionOf(sub))
			}
		}
	}
	if len(exact) == 0 {
		exact = similar
	}
	return exact[:min(len(exact), maxSuggestions)]
}

// guessedVerbs maps verbs that users try below a noun to the verb that Andon has.
var guessedVerbs = map[string]string{
	"ls": "list", "add": "create", "new": "create", "open": "create", "get": "show", "view": "show", "describe": "show", "edit": "update",
	"delete": "revoke", "rm": "revoke", "remove": "revoke", "deny": "decline", "resolve": "status", "exempt": "except",
	"ack": "assess", "acknowledge": "assess",
}

// resembles reports whether a typed word is the beginning or a misspelling of a name, and not its opposite.
func resembles(typed, name string) bool {
	if strings.HasPrefix(typed, "un") != strings.HasPrefix(name, "un") && name[1:] != typed {
		return false
	}
	parent := &cobra.Command{SuggestionsMinimumDistance: mistakes(typed)}
	parent.AddCommand(&cobra.Command{Use: name, Run: func(*cobra.Command, []string) {}})
	return len(parent.SuggestionsFor(typed)) > 0
}

// mistakes returns how many letters of a name may be wrong: in a short one, two make another word.
func mistakes(name string) int {
	if len(name) < 4 {
		return 1
	}
	return 2
}

func widens(flag string) bool { return slices.Contains(widening, flag) }

// unquoted returns a line of advice if an error quotes a word that follows the value of a flag for a
// text, as in --reason first test; otherwise "".
func unquoted(args []string, said string) string {
	for i := 2; i < len(args); i++ {
		flag, word := args[i-2], strconv.Quote(args[i])
		if slices.Contains([]string{"--reason", "--public-reason", "--text", "--title"}, flag) && !strings.Contains(args[i-1], " ") && args[i] != "" && args[i][0] != '-' && strings.Contains(said, word) {
			return "hint: If " + word + " belongs to " + flag + ", put the whole text in quotes.\n"
		}
	}
	return ""
}
