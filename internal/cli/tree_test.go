package cli

import (
	"cmp"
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
	for _, cmd := range andon.Commands() {
		if cmd.Hidden && cmd.Name() != "show" {
			t.Errorf("%s is hidden, so nobody can find it", cmd.CommandPath())
		}
	}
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
		newFake(t).run(t, "corrections", "confirm", "--help").want(t, 0, "Usage:\n  andon corrections confirm ID")
	})
}

// helpVerbs are the words with which a help text can begin. Add any other verb that you need.
const helpVerbs = `Abort Accept Activate Add Allow Apply Approve Assign Attach Back Block Buy Cap Change Check Choose Close Compare
Comply Confirm Continue Convert Copy Count Create Declare Decline Delete Disable Disconnect Dismiss Download Draft End Erase
Exempt Export Find Follow Go Hand Hide Inspect Install Keep Let Lift Limit Link List Load Lock Log Make Manage Mark Measure Merge
Move Mute Notify Open Pause Permanently Place Postpone Practice Preserve Print Propose Raise Rate Read Record Refuse Register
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
			"suggest": "andon corrections suggest", "incidnets": "andon incidents",
			"incidents new x": "andon incidents create", "gateways delet gw-1": "andon gateways delete", "auth logn": "andon auth login",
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
