package cli

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"andon/internal/cli/term"
	"andon/internal/lib/testx/bubble"
)

// visibleCommands returns the commands that help lists, each before its subcommands.
func visibleCommands(cmd *cobra.Command) (all []*cobra.Command) {
	for _, sub := range cmd.Commands() {
		if sub.IsAvailableCommand() {
			all = append(append(all, sub), visibleCommands(sub)...)
		}
	}
	return all
}

// newSpellings maps the released path of each renamed command to its path today, both without "andon".
func newSpellings() map[string]string {
	andon := root(&term.Command{})
	released := map[*cobra.Command]string{}
	for _, old := range oldCommands {
		released[commandAt(andon, old.current)] = old.released
	}
	spellings := map[string]string{}
	for _, cmd := range visibleCommands(andon) {
		if released[cmd] == "" {
			released[cmd] = strings.TrimSpace(released[cmd.Parent()] + " " + term.FormerVerb(cmd))
		}
		if _, rest := term.Descend(andon, released[cmd]); rest == "" && released[cmd] != pathOf(cmd) {
			spellings[released[cmd]] = pathOf(cmd)
		}
	}
	spellings["drill"] = "plan drills run"
	for _, verb := range []string{"", " list", " show"} {
		spellings["callers sessions"+verb] = "agents" + verb
	}
	for _, verb := range []string{"", " list", " test"} {
		spellings["config alerts"+verb] = "alerts" + verb
	}
	return spellings
}

func pathOf(cmd *cobra.Command) string { return strings.TrimPrefix(cmd.CommandPath(), "andon ") }

func TestTree_OldSpellingsNameCurrentCommands(t *testing.T) {
	t.Parallel()
	andon := root(&term.Command{})
	paths := slices.Concat(slices.Collect(maps.Keys(oldVerbs)), slices.Collect(maps.Keys(oldAliases)))
	for _, old := range oldCommands {
		paths = append(paths, old.current)
	}
	for _, path := range paths {
		if cmd := commandAt(andon, path); pathOf(cmd) != path || cmd.Hidden {
			t.Errorf("legacy.go names andon %s, which is not a current command", path)
		}
	}
}

func TestTree_DrillListRunsNoDrill(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("GET /drills", 200, `{"drills":[]}`)
		f.run(t, "drill", "list").want(t, 0)
		if len(f.seen) != 1 || f.seen[0].line != "GET /drills" {
			t.Errorf("andon drill list sent %v", f.seen)
		}
	})
}

func TestTree_IsRegular(t *testing.T) {
	t.Parallel()
	andon := root(&term.Command{})
	for _, cmd := range visibleCommands(andon) {
		if slices.Contains([]string{"ls", "add", "open", "register", "rm", "remove"}, cmd.Name()) && cmd.Parent().Name() != "lists" {
			t.Errorf("%s does not use a standard verb", cmd.CommandPath())
		}
		if commandAt(cmd.Parent(), cmd.Name()) != cmd {
			t.Errorf("%s is shadowed by another command", cmd.CommandPath())
		}
	}
	spellings := newSpellings()
	for _, cmd := range andon.Commands() {
		if cmd.Hidden && spellings[cmd.Name()] == "" && !slices.Contains([]string{"show", "version", "watch"}, cmd.Name()) {
			t.Errorf("%s is hidden and has no current spelling, so nobody can find it", cmd.CommandPath())
		}
	}
}

// TestTree_OldSpellingsDoTheSame runs the first example of each renamed command under both spellings.
func TestTree_OldSpellingsDoTheSame(t *testing.T) {
	bubble.Run(t, func(t *testing.T) {
		t.Chdir(t.TempDir())
		andon, reachedServer := root(&term.Command{}), 0
		f := newFake(t)
		for old, path := range newSpellings() {
			oldCmd, newCmd := commandAt(andon, old), commandAt(andon, path)
			if was, is := oldCmd.LocalFlags().FlagUsages(), newCmd.LocalFlags().FlagUsages(); was != is {
				t.Errorf("%s has the flags\n%s\nbut %s has\n%s", old, was, path, is)
			}
			example, _, _ := strings.Cut(examplesOf(newCmd), "\n")
			arguments, own := strings.CutPrefix(example, "  andon "+path)
			usesMachine := strings.HasPrefix(path, "serve") || strings.Contains(arguments, "/") || slices.Contains([]string{"login", "drill machine"}, old)
			if !own || usesMachine || commandAt(newCmd, arguments) != newCmd {
				continue
			}
			run := func(spelling string) (outcome []string) {
				before := len(f.seen)
				r := f.run(t, slices.Concat(strings.Fields(spelling), shellWords(arguments), []string{"-o", "json"})...)
				for _, request := range f.seen[before:] {
					outcome = append(outcome, fmt.Sprint(request.line, request.query, request.body))
				}
				return append(outcome, fmt.Sprint(r.code, r.out))
			}
			was, is := run(old), run(path)
			if !reflect.DeepEqual(was, is) {
				t.Errorf("%s did %q, but %s did %q", old, was, path, is)
			}
			if len(is) > 1 {
				reachedServer++
			}
		}
		if reachedServer < 120 {
			t.Errorf("only %d examples reached the control plane", reachedServer)
		}
	})
}

func TestTree_NamesThatResembleMovedCommandsStillWork(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("GET /operators", 200, `{"operators":[{"id":"op-1","name":"oncall"}]}`)
		f.run(t, "operators", "oncall").want(t, 0, "op-1")
	})
}

func TestHelp_ListsCommonFlagsFirst(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for _, cmd := range visibleCommands(root(&term.Command{})) {
			common := term.CommonFlags(cmd)
			if flags := visibleFlags(cmd.LocalFlags()); len(flags) > maxUngroupedFlags && (len(common) < 6 || len(common) > 9) {
				t.Errorf("%q has %d flags; name about eight of them with term.SetCommonFlags", cmd.CommandPath(), len(flags))
			}
			for _, name := range common {
				if f := cmd.Flags().Lookup(name); f == nil || f.Hidden {
					t.Errorf("%s has no visible flag --%s", cmd.CommandPath(), name)
				}
			}
		}
		newFake(t).run(t, "ratify", "--help").want(t, 0, "Usage:\n  andon ratify ID")
	})
}

// helpVerbs are the words with which a help text can begin. Add any other verb that you need.
const helpVerbs = `Abort Accept Activate Add Allow Apply Approve Assign Attach Back Block Buy Cap Change Check Choose Close Compare
Comply Confirm Continue Convert Copy Count Create Declare Decline Delete Disable Disconnect Dismiss Download Draft End Erase
Exempt Export Find Follow Go Hand Hide Inspect Install Keep Let Lift Limit Link List Load Lock Log Make Manage Mark Measure Merge
Move Mute Notify Open Pause Permanently Place Postpone Practice Preserve Print Propose Raise Read Record Refuse Register
Reject Release Remove Reopen Replace Report Request Restore Restrict Resume Retry Return Review Revoke Roll Run Save See
Send Serve Set Show Sign Skip Start Stop Suggest Summarize Take Tell Test Track Treat Triage Undo Verify Warn Watch
Withdraw Write`

func TestHelp_BeginsWithWhatTheCommandDoes(t *testing.T) {
	t.Parallel()
	verbs := strings.Fields(helpVerbs)
	for _, cmd := range visibleCommands(root(&term.Command{})) {
		for _, text := range []string{helpText(cmd), cmp.Or(cmd.Long, cmd.Short)} { // The manual page begins with Long.
			if first := strings.TrimSuffix(strings.Fields(text)[0], ","); !slices.Contains(verbs, first) {
				t.Errorf("the help of %s must begin with a verb from helpVerbs, but begins with %q", cmd.CommandPath(), first)
			}
		}
		if strings.HasSuffix(cmd.Example, " NAME") {
			t.Errorf("the example of %s has a placeholder instead of a value: %s", cmd.CommandPath(), cmd.Example)
		}
	}
}

func TestSuggestions_NameTheCommandWithoutRunningIt(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t)
		for typed, want := range map[string]string{
			"roll-back sim-large": "andon rollback", "roll-back --help": "andon rollback",
			"rate-limit": "andon limit", "throttle": "andon limit", "init": "andon config init, or andon plan init",
			"usage": "andon traffic", "ack n-1": "andon notices ack", "related": "andon requests related ID", "audit": "andon ledger log",
			"suggest": "andon corrections suggest", "ratfy c-1": "andon corrections confirm", "incidnets": "andon incidents",
			"incidents new x": "andon incidents create", "points remov gw-1": "andon gateways delete", "auth logn": "andon auth login",
			"cases ack t-1": "andon cases assess", "cases acknowledge t-1": "andon cases assess",
			"corrections extnd c-1": "andon corrections extend", "corrections extnd c-1 --for 1h": "andon corrections extend",
		} {
			f.run(t, strings.Fields(typed)...).want(t, 2, "try: "+want)
		}
		if len(f.seen) > 0 {
			t.Errorf("an unknown command sent %v", f.seen)
		}
	})
}
