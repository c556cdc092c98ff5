package term

import (
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// Printed commands leave out texts for which a command asks at a terminal, such as a reason. Where
// nobody would be asked, as in a script, the command gets the flag with a placeholder: --reason TEXT.

var (
	bracketed = regexp.MustCompile(`\[[^\]]*\]`)
	needs     = regexp.MustCompile(`--([a-z-]+) (?:TEXT|ROLE)`) // in the form of a command
	onlyID    = regexp.MustCompile(`^ *[a-z]+-[0-9.]+$`)
)

// lacking adds to each command in a text what it needs besides.
func (c *Command) lacking(text string) string {
	if c.Interactive || c.root == nil || c.Output == "json" || !suggested.MatchString(text) {
		return text
	}
	var b strings.Builder
	for line := range strings.Lines(text) {
		last := 0
		for _, at := range findCommands(line) {
			if add := c.lacks(line[at.verb:at.flagsEnd]); add != nil {
				b.WriteString(line[last:at.flagsEnd] + " " + strings.Join(add, " "))
				last = at.flagsEnd
			}
		}
		b.WriteString(line[last:])
	}
	return b.String()
}

// lacks returns what a command, given without "andon", needs besides.
func (c *Command) lacks(text string) (out []string) {
	cmd, rest := Descend(c.root, text)
	args := shellWord.FindAllString(rest, -1)
	hasFlag := func(name string) bool {
		return slices.ContainsFunc(args, func(arg string) bool { return arg == "--"+name || strings.HasPrefix(arg, "--"+name+"=") })
	}
	if cmd == c.root || len(args) == 0 || hasFlag("help") || hasFlag("preview") {
		return nil // it is only mentioned, or changes nothing
	}
	if strings.Contains(cmd.Use, " [OPTION]") && onlyID.MatchString(rest) {
		out = append(out, "OPTION")
	}
	for _, name := range required(cmd) {
		if !slices.ContainsFunc(append(alternatives(cmd, name), name), hasFlag) {
			out = append(out, "--"+name+" "+map[bool]string{true: "ROLE", false: "TEXT"}[name == "role"])
		}
	}
	return out
}

// required returns the flags without which a command asks or fails.
func required(cmd *cobra.Command) (names []string) {
	for _, m := range needs.FindAllStringSubmatch(bracketed.ReplaceAllString(cmd.Use, ""), -1) {
		names = append(names, m[1])
	}
	cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if f.Annotations[requiredKey] != nil && !slices.Contains(names, f.Name) {
			names = append(names, f.Name)
		}
	})
	return names
}

const (
	requiredKey = "andon.required"
	insteadKey  = "andon.instead"
)

// RequireReason adds the flag --reason to a command that needs a reason.
func RequireReason(flags *pflag.FlagSet, into *string, usage string) {
	flags.StringVar(into, "reason", "", usage+" (required)")
	MarkRequired(flags, "reason")
}

// MarkRequired declares that a command asks for a flag, or fails, if the flag is missing.
func MarkRequired(flags *pflag.FlagSet, name string) {
	_ = flags.SetAnnotation(name, requiredKey, []string{}) // it fails only if there is no such flag
}

// Instead declares that a flag in the form of a command is not needed if one of the others is given.
func Instead(cmd *cobra.Command, flag string, others ...string) {
	f := cmd.Flags().Lookup(flag)
	if f.Annotations == nil {
		f.Annotations = map[string][]string{}
	}
	f.Annotations[insteadKey] = slices.Clip(others)
}

// alternatives returns the flags that can be given instead of one.
func alternatives(cmd *cobra.Command, flag string) []string {
	if f := cmd.Flags().Lookup(flag); f != nil {
		return f.Annotations[insteadKey]
	}
	return nil
}
