package words

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// A value in a suggested command passes two parsers: the shell, and then Andon's own. Command and Quote protect it
// from the shell. Condition, Bare, Flag and Operands protect it from Andon's parser, which would otherwise split it at
// commas or read it as a flag.

// Command returns an andon command line, quoted for a POSIX shell.
func Command(args ...string) string { return Join(" ", "andon", Quote(args...)) }

// Quote returns arguments of a command, quoted for a POSIX shell. The result is one line of printable characters.
func Quote(args ...string) string {
	quoted := make([]string, len(args))
	for i, arg := range args {
		quoted[i] = quoteArgument(arg)
	}
	return strings.Join(quoted, " ")
}

// shellSafe has the characters that no shell interprets. The exception is a leading =, which zsh expands.
const shellSafe = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_./:=@%+,"

func quoteArgument(arg string) string {
	switch {
	case !isPrintable(arg):
		return quoteWithPrintf(arg)
	// Without quotes, the value "andon" would look like the start of another command.
	case arg == "" || arg == "andon" || arg[0] == '=' || endsLikeProse(arg) || strings.Trim(arg, shellSafe) != "":
		return "'" + strings.ReplaceAll(arg, "'", `'\''`) + "'"
	}
	return arg
}

// endsLikeProse reports whether a reader would take the last character for the punctuation after a command.
func endsLikeProse(arg string) bool { return strings.TrimRight(arg, ",.:") != arg }

// quoteWithPrintf quotes an argument that has line breaks or invisible characters. It uses printf, because not
// every sh knows $'…'.
func quoteWithPrintf(arg string) string {
	body := strings.TrimRight(arg, "\n")
	var format strings.Builder
	for i, b := range []byte(body) {
		switch {
		case b == '\n':
			format.WriteString(`\n`)
		case b < ' ' || b > '~' || strings.IndexByte("'\"\\%!$`", b) >= 0 || i == 0 && b == '-':
			fmt.Fprintf(&format, `\%03o`, b)
		default:
			format.WriteByte(b)
		}
	}
	// The shell removes line breaks from the end of printf's output. The third character of IFS is a line break.
	return `"$(printf '` + format.String() + `')` + strings.Repeat("${IFS#??}", len(arg)-len(body)) + `"`
}

func isPrintable(text string) bool {
	return utf8.ValidString(text) && !strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) })
}

// Condition returns the argument that selects exactly these values of a dimension, such as user=ann,bob. A value
// that the parser would split or trim is written as a string in double quotes: user="Doe, Jo".
func Condition(dimension string, values ...string) string {
	written := make([]string, len(values))
	for i, value := range values {
		hasAssignment := dimension != "attribute" && strings.Contains(value, "=")
		if written[i] = value; hasAssignment || needsQuotes(value) {
			written[i] = strconv.Quote(value)
		}
	}
	return dimension + "=" + strings.Join(written, ",")
}

func needsQuotes(value string) bool {
	return value == "" || value != strings.TrimSpace(value) || strings.ContainsAny(value, `,"`) || !isPrintable(value)
}

func looksLikeFlag(text string) bool { return strings.HasPrefix(text, "-") }

// Bare returns the argument for a value whose dimension the command assumes, as stop assumes a model. If the value
// alone could be misread, the result is a Condition.
func Bare(dimension, value string) string {
	if needsQuotes(value) || strings.Contains(value, "=") || looksLikeFlag(value) {
		return Condition(dimension, value)
	}
	return value
}

// Flag returns the arguments that select values with the flag of a dimension, such as --org acme. If the flag would
// misread a value, the result is a Condition.
func Flag(dimension string, values ...string) []string {
	if slices.ContainsFunc(values, needsQuotes) || slices.ContainsFunc(values, looksLikeFlag) {
		return []string{Condition(dimension, values...)}
	}
	return []string{"--" + dimension, strings.Join(values, ",")}
}

// Operands returns free texts, such as a title or the entries of a list, together with the flags of their command.
// If one of the texts looks like a flag, the flags come first and -- ends them.
func Operands(texts []string, flags ...string) []string {
	if slices.ContainsFunc(texts, looksLikeFlag) {
		return slices.Concat(flags, []string{"--"}, texts)
	}
	return slices.Concat(texts, flags)
}

// RemoveEntries returns the command that takes entries off a list and keeps them off.
func RemoveEntries(list string, entries []string, reason string) string {
	return RemoveFromList.On(list, Operands(entries, "--stay-off", "--reason", reason)...).Command()
}

// JoinValues writes values the way a flag that takes several reads them.
func JoinValues(values []string) string {
	out := make([]string, len(values))
	for i, v := range values {
		if strings.ContainsAny(v, ",\"\n\r") {
			v = `"` + strings.ReplaceAll(v, `"`, `""`) + `"`
		}
		out[i] = v
	}
	return strings.Join(out, ",")
}
