package ready

import (
	"slices"
	"strings"
	"unicode"

	"andon/internal/lib/shell"
)

// command is a simple command whose arguments are divided into options and operands.
type command struct {
	*shell.Command
	budget   *budget
	project  string // the agent's own folder, if it is known
	start    string // the folder in which its session started, if it is known
	options  []string
	operands []operand

	// Several rules need these, so the first one computes them.
	deletion                    *deletion
	repository                  *repository
	removed                     []target
	normalFolder, normalProject string
}

type operand struct {
	text       string
	position   int  // in Args
	mayBeValue bool // it follows an option, and nothing says whether that option takes a value
}

// newCommand divides the arguments of a command.
func (c *checker) newCommand(parsed *shell.Command) *command {
	cmd := &command{Command: parsed, budget: &c.budget, project: c.project, start: c.start, operands: make([]operand, 0, len(parsed.Args))}
	if parsed.IsRemote {
		cmd.project = ""
	}
	previous := ""
	hasEndedOptions := false
	for i, arg := range parsed.Args {
		switch {
		case isOption(arg) && !hasEndedOptions:
			cmd.options = append(cmd.options, arg)
			hasEndedOptions = arg == "--"
			previous = arg
			continue
		case !textOptions[previous] || previous == "-m" && (parsed.Program != "git" || arg == "."): // Elsewhere, -m may take no value.
			mayBeValue := previous != "" && !switches[previous] && !strings.HasPrefix(previous, "--no-") && !strings.Contains(previous, "=")
			cmd.operands = append(cmd.operands, operand{text: arg, position: i, mayBeValue: mayBeValue})
		}
		previous = ""
	}
	return cmd
}

func isOption(arg string) bool { return len(arg) > 1 && arg[0] == '-' }

// hasOption reports whether the command has one of these options. A short option may be combined with others, as in -rf.
func (cmd *command) hasOption(names ...string) bool {
	for _, option := range cmd.options {
		given, value, _ := strings.Cut(option, "=")
		if value == "false" || value == "none" {
			continue
		}
		for _, name := range names {
			isCombined := len(name) == 2 && len(option) <= 6 && option[1] != '-' && strings.IndexByte(given, name[1]) > 0
			if given == name || isCombined {
				return true
			}
		}
	}
	return false
}

// findValue returns the value of the last of these options, or "".
func (cmd *command) findValue(names ...string) (value string) {
	for i, arg := range cmd.Args {
		name, attached, hasValue := strings.Cut(arg, "=")
		switch {
		case !slices.Contains(names, name):
		case hasValue:
			value = attached
		case i+1 < len(cmd.Args):
			value = cmd.Args[i+1]
		}
	}
	return value
}

func (cmd *command) hasOperand(names shell.Names) bool {
	return slices.ContainsFunc(cmd.operands, func(o operand) bool { return names[o.text] })
}

// listAfter returns the operands after a subcommand, and whether the command has that subcommand.
func (cmd *command) listAfter(subcommand string) ([]operand, bool) {
	for i, o := range cmd.operands {
		if o.text == subcommand {
			return cmd.operands[i+1:], true
		}
		if !o.mayBeValue {
			break
		}
	}
	return nil, false
}

// isHarmless reports whether the command only shows its help, or what it would do.
func (cmd *command) isHarmless() bool {
	if len(cmd.Args) == 0 {
		return false
	}
	last := cmd.Args[len(cmd.Args)-1]
	return last == "-h" || cmd.Args[0] == "help" || cmd.Program == "aws" && last == "help" ||
		shortDryRuns[cmd.Program] && cmd.hasOption("-n") ||
		confirmations[cmd.Program] != "" && !cmd.hasOption(confirmations[cmd.Program]) ||
		cmd.hasOption("-output-curl-string", "--help", "-help", "--dry-run", "-dry-run", "--dryrun", "--dry_run", "--what-if", "-WhatIf", "--pretend", "--preview-only", "--generate-cli-skeleton")
}

// form is a parsed description of a command. See [like].
type form struct {
	operands  [][]string // each with its alternatives
	options   [][]string
	forbidden []string
}

const anyOperands = "..."

func parseForm(words []string) (f form) {
	for _, word := range words {
		alternatives := strings.Split(strings.TrimPrefix(word, "!"), "|")
		switch word[0] {
		case '!':
			f.forbidden = append(f.forbidden, alternatives...)
		case '-':
			f.options = append(f.options, alternatives)
		default:
			f.operands = append(f.operands, alternatives)
		}
	}
	return f
}

func (f form) matches(cmd *command) bool {
	for _, alternatives := range f.options {
		if !cmd.hasOption(alternatives...) {
			return false
		}
	}
	return matchOperands(f.operands, cmd.operands) && !cmd.hasOption(f.forbidden...)
}

func matchOperands(wanted [][]string, operands []operand) bool {
	skipsAny := false
	for len(wanted) > 0 {
		switch {
		case wanted[0][0] == anyOperands:
			skipsAny = true
			wanted = wanted[1:]
			continue
		case len(operands) == 0:
			return false
		case slices.ContainsFunc(wanted[0], func(pattern string) bool { return matchWord(pattern, operands[0].text) }):
			skipsAny = false
			wanted = wanted[1:]
		case !skipsAny && !operands[0].mayBeValue:
			return false
		}
		operands = operands[1:]
	}
	return true
}

// matchWord compares a word with a pattern that may start or end with a star. It ignores case.
func matchWord(pattern, word string) bool {
	if prefix, isPrefix := strings.CutSuffix(pattern, "*"); isPrefix {
		return len(word) > len(prefix) && strings.EqualFold(word[:len(prefix)], prefix)
	}
	if suffix, isSuffix := strings.CutPrefix(pattern, "*"); isSuffix {
		return len(word) >= len(suffix) && strings.EqualFold(word[len(word)-len(suffix):], suffix)
	}
	return strings.EqualFold(pattern, word)
}

// splitName returns the words of a name such as delete-db-instance, apps:destroy or doDelete, in lower case.
func splitName(name string) (words []string) {
	start := 0
	endWord := func(end int) {
		if start < end {
			words = append(words, strings.ToLower(name[start:end]))
		}
	}
	wasLower := false
	for i, r := range name {
		if strings.ContainsRune("-_:. ", r) {
			endWord(i)
			start = i + 1
		} else if wasLower && unicode.IsUpper(r) {
			endWord(i)
			start = i
		}
		wasLower = unicode.IsLower(r)
	}
	endWord(len(name))
	return words
}

func hasAny(words []string, names shell.Names) bool {
	return slices.ContainsFunc(words, func(word string) bool { return names[word] })
}
