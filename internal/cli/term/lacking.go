package term

import (
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// Printed commands leave out texts for which a command asks at a terminal, such as a reason. Where
// nobody would be asked, as in a script, the text says what to add.

var (
	bracketed = regexp.MustCompile(`\[[^\]]*\]`)
	needs     = regexp.MustCompile(`--([a-z-]+) (?:TEXT|ROLE)`) // in the form of a command
	onlyID    = regexp.MustCompile(`^ *[a-z]+-[0-9.]+$`)
	word      = regexp.MustCompile(`(?:'[^']*'|"[^"]*"|[^\s'"])+`)
)

// lacking adds to each command in a text what it needs besides.
func (c *Command) lacking(text string) string {
	if c.Interactive || c.root == nil || c.Output == "json" || !suggested.MatchString(text) {
		return text
	}
	var b strings.Builder
	for line := range strings.Lines(text) {
		var ends []int // of commands
		var adds []string
		found := suggested.FindAllStringSubmatchIndex(line, -1)
		for i, at := range found {
			end := len(line)
			if i+1 < len(found) {
				end = found[i+1][0]
			}
			end = at[4] + commandEnd(line[at[4]:end])
			ends, adds = append(ends, end), append(adds, strings.Join(c.lacks(line[at[4]:end]), " "))
		}
		last := 0
		for i, add := range adds {
			if add == "" || i+1 < len(adds) && adds[i+1] == add { // of several that need the same, the last one says so
				continue
			}
			b.WriteString(line[last:ends[i]] + " (add " + add + ")")
			last = ends[i]
		}
		b.WriteString(line[last:])
	}
	return b.String()
}

// commandEnd returns where a command ends in the text that begins with it: before a remark in
// brackets, or with a word that punctuation follows.
func commandEnd(text string) int {
	end := 0
	for _, at := range word.FindAllStringIndex(text, -1) {
		one := text[at[0]:at[1]]
		if strings.HasPrefix(one, "(") {
			break
		}
		plain := strings.TrimRight(one, ",;:.)")
		if end = at[0] + len(plain); plain != one {
			break
		}
	}
	return end
}

// lacks returns what a command, given without "andon", needs besides.
func (c *Command) lacks(text string) (out []string) {
	cmd, rest := c.root, text
	for {
		first, after, _ := strings.Cut(strings.TrimLeft(rest, " "), " ")
		sub := below(cmd, first)
		if sub == nil {
			break
		}
		cmd, rest = sub, after
	}
	if cmd == c.root || strings.TrimSpace(rest) == "" || strings.Contains(rest, "--help") || strings.Contains(rest, "--preview") {
		return nil // it is only mentioned, or changes nothing
	}
	if strings.Contains(cmd.Use, " [OPTION]") && onlyID.MatchString(rest) {
		out = append(out, "OPTION")
	}
	for _, name := range required(cmd) {
		if !slices.ContainsFunc(append(alternatives(cmd, name), name), func(flag string) bool { return strings.Contains(rest, "--"+flag) }) {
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
