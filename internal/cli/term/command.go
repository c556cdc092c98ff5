// Package term has the code that all commands share: the global flags, the connection to the control plane, output
// as text or JSON, errors with their exit codes, waiting until a change is in effect, and how corrections are put
// into words.
//
// Text from users, models and other operators is printed with its control characters replaced,
// so that it cannot manipulate the terminal.
package term

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"andon/api"
	"andon/internal/app/config"
	"andon/internal/lib/netx"
	"andon/internal/lib/words"
)

// Env is the environment of a command.
type Env struct {
	Args           []string
	Stdin          io.Reader
	Stdout, Stderr io.Writer
	Lookup         func(string) (string, bool) // environment variables
	Environ        []string                    // the same as a list of name=value
	Now            func() time.Time
	Network        netx.Network // default: the operating system's
	Terminal       bool         // stdout is a terminal: colour and refreshed views are welcome
	Interactive    bool         // the user can answer questions
	Version        string
	Commit         string // that the program was built from; "" if it is unknown
	Daemons        Daemons
}

// Daemons are the functions that start the servers. Each runs until ctx ends, and then shuts down
// gracefully. Out is for messages to the user, not for logs.
type Daemons struct {
	Serve   func(ctx context.Context, c *config.Config, out io.Writer) error
	Control func(ctx context.Context, c *config.Config, out io.Writer) error
	Gateway func(ctx context.Context, c *config.Config, out io.Writer) error
	Dev     func(ctx context.Context, c *config.Config, out io.Writer) error
	Sim     func(ctx context.Context, listen string, out io.Writer) error
	Issuer  func(ctx context.Context, listen string, out io.Writer) error
	Witness func(ctx context.Context, listen string, logs []string, out io.Writer) error
	SMTP    func(ctx context.Context, listen, http string, out io.Writer) error
	Sink    func(ctx context.Context, listen, secret string, out io.Writer) error

	// Demo plays one incident, and returns when that is over.
	Demo func(ctx context.Context, d Demo) error

	// Muted loads a control plane from a copy of a data folder without starting it, and returns at once.
	Muted func(ctx context.Context, c *config.Config) (api.DrillCopy, error)
}

// Demo is what andon demo gets from its process. It converts to demo.Options, which explains the fields.
type Demo struct {
	In                      io.Reader
	Out                     io.Writer
	Pause, Terminal, Colour bool
	Agent, Rehearse         bool
}

// Command has the environment and the global flags, which all commands share.
type Command struct {
	Env
	server, token, dev, Output string
	ca                         string
	started                    bool              // the arguments were valid
	lines                      *bufio.Reader     // buffers stdin after the first secret was read
	asked                      *Client           // the last client that was created
	names                      map[string]string // of operators, by id; nil until they are loaded
	root                       *cobra.Command
	running                    *cobra.Command      // nil until the arguments are known to be valid
	repeatedFlags              map[Runner][]string // the result of findConnectionFlags
	offeredStops               map[string]bool     // the commands that PrintPausedSessions has printed last
	isAccepted                 *atomic.Bool        // set once the control plane has accepted a change; nil before sayLate
	footer                     footer
}

// SetUpRoot adds the global flags to the command andon, and the shared behavior to all commands below it.
// formatFirstPage returns what andon prints without a command.
func (c *Command) SetUpRoot(root *cobra.Command, formatFirstPage func(root *cobra.Command) string) {
	root.Short = "Restrict or stop a deployed AI model, and manage the incident"
	root.Example = rootExamples
	root.SilenceUsage, root.SilenceErrors = true, true
	root.CompletionOptions.HiddenDefaultCmd = true
	root.PersistentPreRunE = func(cmd *cobra.Command, args []string) error {
		if cmd.Name() == cobra.ShellCompRequestCmd {
			return nil // Its last argument is the word to complete, which can be empty.
		}
		if c.Output != "text" && c.Output != "json" {
			return Usagef("Use -o text or -o json.", "There is no output format %q.", c.Output)
		}
		if slices.ContainsFunc(args, func(a string) bool { return strings.TrimSpace(a) == "" }) {
			return Misusef(cmd, "One of the arguments is empty. Check for a shell variable that is not set.")
		}
		c.started = true
		c.running = cmd
		return c.checkIDsInFlags(cmd)
	}
	f := root.PersistentFlags()
	f.StringVar(&c.server, "server", "", "control plane addresses, comma-separated (ANDON_SERVER)")
	f.StringVar(&c.token, "token", "", "operator token (ANDON_TOKEN)")
	f.StringVar(&c.ca, "ca", "", "`file` with the control plane's CA certificate (ANDON_CA)")
	f.StringVar(&c.dev, "dev", "", "data `folder` of a local Andon, from which to read the address and token")
	f.StringVarP(&c.Output, "output", "o", "text", "output format: text or json")
	_ = f.SetAnnotation("dev", restricting, []string{"true"}) // it would be another installation
	root.SetFlagErrorFunc(c.wrongFlag)
	nameEmpty(root, f)
	for _, cmd := range Descendants(root) {
		nameEmpty(cmd, cmd.Flags())
	}
	explainArguments(root)
	c.readIDs(root)
	c.addNouns(root)
	c.addFirstPage(root, formatFirstPage)
	c.addShow(root)
	c.root = root
}

// Run runs the command that the arguments name, prints its error, and returns its exit code.
func (c *Command) Run(ctx context.Context, root *cobra.Command) int {
	if c.verb() == "" && slices.ContainsFunc(c.Args, func(a string) bool { return a == "--config" || strings.HasPrefix(a, "--config=") }) {
		c.Args = append([]string{"serve"}, c.Args...) // as other gateways are started
	}
	root.SetArgs(append([]string{}, c.Args...)) // not nil, for which cobra reads os.Args
	c.enableColor()
	root.SetIn(c.Stdin)
	root.SetOut(c.Stdout)
	root.SetErr(c.Stderr)
	if name := c.verb(); slices.Contains(c.Args, "--help") && below(root, name) == nil && meant[name] != nil {
		return c.end(unknownCommand(root, name)) // Cobra would print the general help.
	}
	return c.end(root.ExecuteContext(ctx))
}

// wrongFlag explains an error of the flag parser and names the flags that may be meant.
func (c *Command) wrongFlag(cmd *cobra.Command, err error) error {
	if c.wantsJSON() { // the parser stops at the invalid flag
		c.Output = "json"
	}
	if name := c.verb(); !cmd.HasParent() && name != "" { // an unknown command has no flags: report the command
		return unknownCommand(cmd, name)
	}
	if typed := cmd.Flags().Args(); len(typed) > 0 && len(likeCommands(cmd, typed[0])) > 0 { // The flag belongs to a mistyped subcommand.
		return unknownCommand(cmd, typed[0])
	}
	if plain := flagError(err); plain != nil {
		return plain
	}
	hint := TextOf(ActionOf(cmd, "--help"))
	if name, unknown := strings.CutPrefix(err.Error(), "unknown flag: --"); unknown {
		if IsDimension(name) && strings.Contains(cmd.Long+cmd.Example, " "+name+"=") { // the command takes it as an argument
			hint = Textf("%s=%s", name, cmp.Or(valueOf(c.Args, "--"+name), "VALUE"))
		} else if like := likeFlags(cmd, name); len(like) > 0 {
			hint = TextOf(strings.Join(like, ", or "))
		}
	}
	if strings.HasPrefix(err.Error(), "unknown shorthand flag") && strings.Contains(cmd.Use, " ") { // the command takes arguments
		return Usagef(hint, "%v. If an argument begins with a dash, put it last, after --.", err)
	}
	return Usagef(hint, "%v", err)
}

// valueOf returns the value that was typed for a flag; "" if there is none.
func valueOf(args []string, flag string) string {
	for i, arg := range args {
		if value, ok := strings.CutPrefix(arg, flag+"="); ok {
			return value
		}
		if arg == flag && i+1 < len(args) && !strings.HasPrefix(args[i+1], "-") {
			return args[i+1]
		}
	}
	return ""
}

// Exactly requires n arguments; its error shows the usage line.
func Exactly(n int) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) == n {
			return nil
		}
		return Misusef(cmd, "This command needs %s, but you gave %d.", words.Plural(int64(n), "argument"), len(args))
	}
}

// explainArguments makes commands that take no arguments answer one as NoneBelow does. Cobra's own
// check calls it an unknown command.
func explainArguments(cmd *cobra.Command) {
	if check := cmd.Args; check != nil {
		cmd.Args = func(cmd *cobra.Command, args []string) error {
			err := check(cmd, args)
			if u := (*UsageError)(nil); err != nil && !errors.As(err, &u) && strings.HasPrefix(err.Error(), "unknown command") {
				return NoneBelow(cmd, args)
			}
			if u := (*UsageError)(nil); err != nil && !errors.As(err, &u) { // Cobra writes "accepts 1 arg(s), received 2".
				return Misusef(cmd, "This command cannot run with %s.", words.Plural(int64(len(args)), "argument"))
			}
			return err
		}
	}
	for _, sub := range cmd.Commands() {
		explainArguments(sub)
	}
}

// NoneBelow allows no arguments. Its error suggests subcommands with a similar name.
func NoneBelow(cmd *cobra.Command, args []string) error {
	switch {
	case len(args) == 0:
		return nil
	case !cmd.HasAvailableSubCommands(): // it cannot be a misspelt subcommand
		return Misusef(cmd, "Unexpected argument %q. This command takes only flags.", args[0])
	}
	return unknownCommand(cmd, args[0])
}

// likeFlags returns the flags of a command that an unknown name probably means: those that begin
// with it, contain it as a word, or are spelt almost like it. Global flags come last.
func likeFlags(cmd *cobra.Command, name string) (like []string) {
	for _, flags := range []*pflag.FlagSet{cmd.LocalFlags(), cmd.InheritedFlags()} {
		all := &cobra.Command{SuggestionsMinimumDistance: mistakes(name)}
		flags.VisitAll(func(f *pflag.Flag) {
			if widens(f.Name) || mistakes(f.Name) < mistakes(name) && !strings.HasPrefix(name, f.Name) { // --type does not mean --tlp
				return
			}
			parts := strings.Split(f.Name, "-")
			if IsDimension(name) && !strings.Contains(f.Name, name) && !strings.HasPrefix(name, f.Name) { // --session is not a misspelling of --version.
				return
			}
			all.AddCommand(&cobra.Command{Use: f.Name, SuggestFor: parts, Run: func(*cobra.Command, []string) {}, Hidden: f.Hidden})
		})
		for _, f := range all.SuggestionsFor(name) {
			if !slices.Contains(like, "--"+f) { // cobra repeats one that matches in two ways
				like = append(like, "--"+f)
			}
		}
		if like != nil {
			break
		}
	}
	return like
}

// verb returns the first argument that is not a flag or the value of one.
func (c *Command) verb() string {
	for i := 0; i < len(c.Args); i++ {
		switch a := c.Args[i]; {
		case a == "--server" || a == "--token" || a == "--ca" || a == "--dev" || a == "--output" || a == "-o" || a == "--config" || a == "--set":
			i++
		case !strings.HasPrefix(a, "-"):
			return a
		}
	}
	return ""
}

// wantsJSON reports whether the arguments contain -o json.
func (c *Command) wantsJSON() bool {
	for i, a := range c.Args {
		switch {
		case a == "-ojson" || a == "-o=json" || a == "--output=json":
			return true
		case (a == "-o" || a == "--output") && i+1 < len(c.Args) && c.Args[i+1] == "json":
			return true
		}
	}
	return false
}

// Group returns a command that only has subcommands.
func Group(use, short string, subs ...*cobra.Command) *cobra.Command {
	cmd := &cobra.Command{
		Use: use, Short: short,
		Args: NoneBelow,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(subs...)
	return cmd
}

// The exit codes of every command.
const (
	ExitDone    = 0
	ExitFailed  = 1
	ExitUsage   = 2
	ExitRefused = 3 // by the authority rules
	ExitPending = 4 // applied, but not yet enforced everywhere
)
