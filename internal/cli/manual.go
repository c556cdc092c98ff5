package cli

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"andon/internal/cli/term"
)

func (c *command) manualCmd() *cobra.Command {
	return &cobra.Command{
		Use: "manual FOLDER", Short: "Install man pages and shell completion into a folder", Args: cobra.ExactArgs(1),
		Long:    "Install the man pages, and completion for bash, zsh and fish, into a folder such as /usr/local/share.",
		Example: "  andon config manual ~/.local/share",
		RunE: func(_ *cobra.Command, args []string) error {
			return Manual(c.Version, c.Now(), func(name string, content []byte) error {
				name = filepath.Join(args[0], name)
				if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
					return err
				}
				return os.WriteFile(name, content, 0o644)
			})
		},
	}
}

// Manual writes the manual pages and the completion scripts of bash, zsh and fish, each under
// its path below a folder such as /usr/share. All of it comes from the definitions of the
// commands.
func Manual(version string, date time.Time, write func(name string, content []byte) error) error {
	andon := root(&term.Command{Version: version})
	andon.InitDefaultVersionFlag()
	heading := fmt.Sprintf("1 %q %q \"Andon\"", date.UTC().Format(time.DateOnly), "Andon "+version)
	if err := pages(andon, heading, write); err != nil {
		return err
	}
	for _, shell := range []struct {
		name     string
		complete func(io.Writer) error
	}{
		{"bash-completion/completions/andon", func(w io.Writer) error { return andon.GenBashCompletionV2(w, true) }},
		{"zsh/site-functions/_andon", andon.GenZshCompletion},
		{"fish/vendor_completions.d/andon.fish", func(w io.Writer) error { return andon.GenFishCompletion(w, true) }},
	} {
		var script bytes.Buffer
		if err := shell.complete(&script); err != nil {
			return err
		}
		if err := write(shell.name, script.Bytes()); err != nil {
			return err
		}
	}
	return nil
}

// pages writes the page of a command and those of the commands below it.
func pages(cmd *cobra.Command, heading string, write func(name string, content []byte) error) error {
	name := pageName(cmd)
	if err := write("man/man1/"+name+".1", page(cmd, heading)); err != nil {
		return err
	}
	for _, sub := range cmd.Commands() {
		if sub.IsAvailableCommand() {
			if err := pages(sub, heading, write); err != nil {
				return err
			}
		}
	}
	return nil
}

func pageName(cmd *cobra.Command) string { return strings.ReplaceAll(cmd.CommandPath(), " ", "-") }

// page returns the manual page of a command in the language of man(7).
func page(cmd *cobra.Command, heading string) []byte {
	var b bytes.Buffer
	name := pageName(cmd)
	fmt.Fprintf(&b, ".TH %s %s\n.ad l\n.nh\n", strings.ToUpper(roff(name)), heading)
	fmt.Fprintf(&b, ".SH NAME\n%s \\- %s\n", roff(name), roff(cmd.Short))
	var usage []string
	if cmd.HasParent() {
		usage = append(usage, roff(cmd.UseLine()))
	}
	if cmd.HasAvailableSubCommands() {
		usage = append(usage, roff(cmd.CommandPath())+" COMMAND")
	}
	fmt.Fprintf(&b, ".SH SYNOPSIS\n\\fB%s\\fR\n", strings.Join(usage, "\\fR\n.br\n\\fB"))
	if cmd.Long != "" {
		b.WriteString(".SH DESCRIPTION\n")
		lines(&b, cmd.Long)
	}
	if len(cmd.Aliases) > 0 {
		fmt.Fprintf(&b, ".SH OTHER NAMES\n%s\n", roff(strings.Join(cmd.Aliases, ", ")))
	}
	if cmd.Example != "" {
		fmt.Fprintf(&b, ".SH EXAMPLES\n.nf\n%s\n.fi\n", roff(strings.TrimRight(cmd.Example, "\n")))
	}
	commands(&b, cmd)
	flags(&b, "OPTIONS", cmd.NonInheritedFlags())
	flags(&b, "GLOBAL OPTIONS", cmd.InheritedFlags())
	if !cmd.HasParent() {
		b.WriteString(".SH EXIT STATUS\n")
		for code, meaning := range []string{
			term.ExitDone: "done", term.ExitFailed: "failed", term.ExitUsage: "wrong usage",
			term.ExitRefused: "refused by your role or the approval rules", term.ExitPending: "applied, but not yet enforced everywhere",
		} {
			fmt.Fprintf(&b, ".TP\n\\fB%d\\fR\n%s\n", code, meaning)
		}
	} else {
		fmt.Fprintf(&b, ".SH SEE ALSO\n.BR %s (1)\n", roff(pageName(cmd.Parent())))
	}
	return b.Bytes()
}

// commands lists the commands below cmd in their groups.
func commands(b *bytes.Buffer, cmd *cobra.Command) {
	for _, g := range commandGroups(cmd) {
		fmt.Fprintf(b, ".SH %s\n", strings.ToUpper(roff(strings.TrimSuffix(g.Title, ":"))))
		for _, sub := range cmd.Commands() {
			if sub.IsAvailableCommand() && sub.GroupID == g.ID {
				fmt.Fprintf(b, ".TP\n.BR %s (1)\n%s\n", roff(pageName(sub)), roff(sub.Short))
			}
		}
	}
}

func flags(b *bytes.Buffer, title string, set *pflag.FlagSet) {
	if !set.HasAvailableFlags() {
		return
	}
	fmt.Fprintf(b, ".SH %s\n", title)
	set.VisitAll(func(f *pflag.Flag) {
		if f.Hidden {
			return
		}
		short := ""
		if f.Shorthand != "" {
			short = "-" + f.Shorthand + ", "
		}
		value, usage := pflag.UnquoteUsage(f)
		fmt.Fprintf(b, ".TP\n\\fB%s\\fR\n%s\n", roff(strings.TrimSpace(short+"--"+f.Name+" "+value)), roff(usage))
		if f.DefValue != "" && f.DefValue != "false" && f.DefValue != "0" && f.DefValue != "0s" && f.DefValue != "[]" {
			fmt.Fprintf(b, "(default %s)\n", roff(f.DefValue))
		}
	})
}

// lines writes text in paragraphs. Indented lines stay as they are.
func lines(b *bytes.Buffer, text string) {
	for line := range strings.Lines(strings.TrimSpace(text)) {
		line = strings.TrimRight(line, "\n")
		switch {
		case line == "":
			b.WriteString(".PP\n")
		case strings.HasPrefix(line, " "):
			fmt.Fprintf(b, ".nf\n%s\n.fi\n", roff(line))
		default:
			fmt.Fprintf(b, "%s\n", roff(line))
		}
	}
}

// escapes has the characters that mean something else to the formatter, and those outside ASCII
// that the commands use.
var escapes = strings.NewReplacer(`\`, `\e`, "-", `\-`, "'", `\(aq`, "`", `\(ga`, "^", `\(ha`, "~", `\(ti`, "…", "...", "→", `\(->`, "×", `\(mu`)

// roff escapes text. A line that begins with a dot would be a request to the formatter.
func roff(text string) string {
	text = escapes.Replace(text)
	if strings.HasPrefix(text, ".") {
		text = `\&` + text
	}
	return strings.ReplaceAll(text, "\n.", "\n\\&.")
}
