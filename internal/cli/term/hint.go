package term

import (
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"andon/internal/lib/words"
)

// A printed command must reach the control plane that it was printed for, so it repeats the flags that named that
// control plane. Tokens are never printed, because a command at a terminal asks for one.
//
// A printed command also leaves out texts that it would ask for at a terminal, such as a reason. Where nobody can be
// asked, as in a script, it gets the flag with a placeholder: --reason TEXT.

// CommandLine returns the action for the words after andon. Use it only if the command is not known before the
// program runs, and otherwise use a verb.
func CommandLine(args ...string) *words.Action { return AnyCommand.With(args...) }

// ActionOf returns the action that runs a command with arguments, in the spelling that the user has typed.
func ActionOf(cmd *cobra.Command, args ...string) *words.Action {
	path := strings.Fields(cmd.CommandPath())[1:]
	return CommandLine(append(path, args...)...)
}

// ActionOr returns an action from the control plane. If there is none, or this release does not know its verb, it
// returns the text that the control plane sent with it.
func ActionOr(action *words.Action, sent string) Text {
	if action.Command() == "" {
		return TextOf(Prose(sent))
	}
	return TextOf(action)
}

// AnyOf lists actions between which the user chooses.
func AnyOf(actions ...*words.Action) Text {
	texts := make([]Text, len(actions))
	for i, action := range actions {
		texts[i] = TextOf(action)
	}
	return JoinTexts(", or ", texts...)
}

// WithShellText returns an action followed by constant text that is already written for the shell, such as
// --reason "test the fix". Values must go into the action instead, which quotes them.
func WithShellText(action *words.Action, text string) Text {
	return Text{format: "%s", args: []any{commandLine{action, text}}}
}

// commandLine is an action with the text of WithShellText.
type commandLine struct {
	action    *words.Action
	shellText string
}

// formatCommand is the one place where an action becomes a command line.
func (r renderer) formatCommand(line commandLine) string {
	action := line.action
	if action.Command() == "" {
		return ""
	}
	args := action.ListWords()
	var operands []string
	if at := slices.Index(args, "--"); at >= 0 {
		args, operands = args[:at], args[at:]
	}
	connection, placeholders := r.findAdditions(slices.Concat(args, strings.Fields(line.shellText)))
	start := words.Command(slices.Concat(connection, args)...)
	return words.Join(" ", start, line.shellText, words.Quote(placeholders...), words.Quote(operands...))
}

// findAdditions returns what a command needs before and after its arguments, which are the words after andon.
func (r renderer) findAdditions(args []string) (connection, placeholders []string) {
	if r.command == nil || len(args) == 0 {
		return nil, nil
	}
	cmd, rest := descendWords(r.command.root, args)
	if !cmd.HasParent() && findKinds(args[0]) == nil { // It is neither a command nor andon ID.
		return nil, nil
	}
	if !hasFact(cmd, offlineFact) {
		connection = omitGivenFlags(r.command.connectionFlags(r.who), args)
	}
	if r.placeholders && cmd.HasParent() {
		placeholders = listPlaceholders(cmd, rest)
	}
	return connection, placeholders
}

// omitGivenFlags returns the pairs of flag and value that the arguments do not have yet.
func omitGivenFlags(flags, args []string) (missing []string) {
	for pair := range slices.Chunk(flags, 2) {
		if !slices.Contains(args, pair[0]) {
			missing = append(missing, pair...)
		}
	}
	return missing
}

var bareID = regexp.MustCompile(`^[a-z]+-[0-9.]+$`)

// listPlaceholders returns the placeholders for what a command requires and its arguments lack.
func listPlaceholders(cmd *cobra.Command, args []string) (placeholders []string) {
	hasFlag := func(name string) bool {
		return slices.ContainsFunc(args, func(arg string) bool { return arg == "--"+name || strings.HasPrefix(arg, "--"+name+"=") })
	}
	if len(args) == 0 || hasFlag("help") || hasFlag("preview") {
		return nil // The command is only mentioned, or changes nothing.
	}
	if strings.Contains(cmd.Use, " [OPTION]") && len(args) == 1 && bareID.MatchString(args[0]) {
		placeholders = append(placeholders, "OPTION")
	}
	for _, name := range required(cmd) {
		switch {
		case hasFlag(name), slices.ContainsFunc(alternatives(cmd, name), hasFlag):
		case name == "role":
			placeholders = append(placeholders, "--role", "ROLE")
		default:
			placeholders = append(placeholders, "--"+name, "TEXT")
		}
	}
	return placeholders
}

// connectionFlags returns the flags without which a printed command would go to a different control plane.
func (c *Command) connectionFlags(who Runner) []string {
	if c.server == "" && c.dev == "" && c.ca == "" {
		return nil
	}
	if c.repeatedFlags == nil {
		c.repeatedFlags = c.findConnectionFlags()
	}
	return c.repeatedFlags[who]
}

func (c *Command) findConnectionFlags() map[Runner][]string {
	address := c.server
	if c.asked != nil {
		address = c.asked.Addresses()
	}
	bare := &Command{Env: c.Env, root: c.root}
	withoutFlags, err := bare.Reach()
	findsServer := err == nil && address != "" && withoutFlags.Addresses() == address
	findsCA := findsServer && c.asked != nil && withoutFlags.Authority == c.asked.Authority
	var ca, server []string
	if c.ca != "" && !findsCA {
		ca = []string{"--ca", c.ca}
	}
	if address != "" && !findsServer {
		server = []string{"--server", address}
	}
	own := server
	if c.dev != "" {
		own = []string{"--dev", c.dev}
	}
	return map[Runner][]string{You: slices.Concat(ca, own), Others: slices.Concat(ca, server)}
}
