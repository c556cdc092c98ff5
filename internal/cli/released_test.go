package cli

import (
	"embed"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"andon/internal/cli/term"
	"andon/internal/lib/golden"
	"andon/internal/lib/releases"
)

// TestTheReleasedCommandsStand checks that every command and flag in the manual of the latest release still
// exists and takes the same kind of value. With -update, it writes a missing list from today's commands.
func TestTheReleasedCommandsStand(t *testing.T) {
	t.Parallel()
	path := "testdata/commands-" + releases.Latest().Commit + ".txt"
	list, err := releasedCommands.ReadFile(path)
	if err != nil && golden.Updating() {
		header := "# The commands and flags in the manual of release " + releases.Latest().Name + ". Remove one only with an upgrade step in CHANGELOG.md.\n"
		golden.File(t, path, header+listCommands(root(&term.Command{})))
		return
	}
	if err != nil {
		t.Fatal(err)
	}
	checkCommands(t, string(list))
}

//go:embed testdata/commands-*.txt
var releasedCommands embed.FS

// listCommands returns a line for a command and for each command below it, in the form that checkCommands reads.
func listCommands(c *cobra.Command) string {
	line := c.CommandPath()
	for _, alias := range c.Aliases {
		line += " alias:" + alias
	}
	c.LocalFlags().VisitAll(func(f *pflag.Flag) {
		line += " --" + f.Name + ":" + f.Value.Type()
		if f.Shorthand != "" {
			line += ":-" + f.Shorthand
		}
	})
	list := line + "\n"
	for _, below := range c.Commands() {
		list += listCommands(below)
	}
	return list
}

func checkCommands(t *testing.T, list string) {
	andon := root(&term.Command{})
	n := 0
	for line := range strings.Lines(list) {
		if line[0] == '#' {
			continue
		}
		n++
		words := strings.Fields(line)
		at := slices.IndexFunc(words, func(w string) bool { return strings.HasPrefix(w, "--") || strings.HasPrefix(w, "alias:") })
		if at < 0 {
			at = len(words)
		}
		name := strings.Join(words[:at], " ")
		c, rest, err := andon.Find(words[1:at]) // by an alias, too
		if err != nil || len(rest) > 0 {
			t.Errorf("%s is gone", name)
			continue
		}
		for _, w := range words[at:] {
			if alias, ok := strings.CutPrefix(w, "alias:"); ok {
				if commandAt(c.Parent(), alias) != c {
					t.Errorf("%s: the alias %s is gone", name, alias)
				}
				continue
			}
			part := strings.Split(strings.TrimPrefix(w, "--"), ":")
			f := c.Flags().Lookup(part[0])
			if f == nil {
				f = c.PersistentFlags().Lookup(part[0])
			}
			switch {
			case f == nil:
				t.Errorf("%s: --%s is gone", name, part[0])
			case kindOfFlag(part[1]) != kindOfFlag(f.Value.Type()):
				t.Errorf("%s: --%s took %s, and takes %s", name, part[0], part[1], f.Value.Type())
			case len(part) > 2 && "-"+f.Shorthand != part[2]:
				t.Errorf("%s: %s for --%s is gone", name, part[2], part[0])
			}
		}
	}
	if n < 200 {
		t.Errorf("only %d commands were compared", n)
	}
}

// kindOfFlag returns the kind of value of a flag type. A share counts as a number; both types of text
// lists are the same kind, since both can be repeated.
func kindOfFlag(typ string) string {
	switch typ {
	case "share":
		return "float64"
	case "stringSlice":
		return "stringArray"
	}
	return typ
}
