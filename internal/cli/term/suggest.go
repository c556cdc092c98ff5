package term

import (
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
)

// lifting is the answer to everything that means the opposite of a correction.
const lifting = "andon lift"

// meant maps words that users try to the command that means the same.
var meant = map[string]string{
	"allow": lifting, "enable": lifting, "resume": lifting, "revert": lifting, "undo": lifting,
	"unban": lifting, "unblock": lifting, "unclamp": lifting, "undisable": lifting, "unfilter": lifting,
	"unlimit": lifting, "unlock": lifting, "unpin": lifting, "unprohibit": lifting, "unstop": lifting,
	"start": lifting + ", or andon serve", "restart": lifting,
	"audit": "andon ledger log", "history": "andon ledger log", "why": "andon explain",
	"halt": "andon stop", "kill": "andon stop", "ban": "andon block", "throttle": "andon limit",
}

// widening are flags that make a command reach more or skip a safeguard. They are never suggested.
var widening = []string{"all", "break-glass", "override-hold-down", "no-preview", "yes"}

// unknownCommand names the commands that mean what the user wrote.
func unknownCommand(cmd *cobra.Command, name string) error {
	hint := "the commands are in: " + cmd.CommandPath() + " --help"
	if like := likeCommands(cmd, name); len(like) > 0 {
		hint = strings.Join(like, ", or ")
	}
	return Usagef(hint, "unknown command %q", name)
}

// unknownName is unknownCommand for a name that the command's list does not have either.
func unknownName(cmd *cobra.Command, name string) error {
	if len(likeCommands(cmd, name)) > 0 {
		return unknownCommand(cmd, name)
	}
	return Usagef("the list is in: "+cmd.CommandPath()+"; the commands are in: "+cmd.CommandPath()+" --help", "unknown command %q, and nothing is called so", name)
}

func likeCommands(cmd *cobra.Command, name string) (like []string) {
	if same := meant[strings.ToLower(name)]; same != "" && !cmd.HasParent() {
		return []string{same}
	}
	cmd.SuggestionsMinimumDistance = mistakes(name)
	for _, s := range cmd.SuggestionsFor(name) {
		if strings.HasPrefix(name, "un") == strings.HasPrefix(s, "un") || s == "u"+name { // else it is the opposite
			like = append(like, cmd.CommandPath()+" "+s)
		}
	}
	return like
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
			return "  if " + word + " belongs to " + flag + ", put the whole text in quotes\n"
		}
	}
	return ""
}
