package record

import (
	"context"
	"errors"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	apiclient "andon/api/client"
	"andon/internal/cli/restrict"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// whatOf describes what was recovered, and when it begins or ends.
func whatOf(r *api.Recovered, now time.Time) string {
	text := r.Says
	if !r.StartsAt.IsZero() {
		text += "; starts " + words.Until(r.StartsAt, now)
	}
	if r.Ended {
		text += "; had ended after the backup was taken"
	}
	return text
}

func (c *command) adoptCmd() *cobra.Command {
	return c.recoveredCmd("adopt", "Keep a change that was made after the backup that you restored",
		`  andon backups adopt c-7 --reason "still needed"`)
}

func (c *command) dropCmd() *cobra.Command {
	return c.recoveredCmd("drop", "Undo a change that was made after the backup that you restored",
		`  andon backups drop c-7 --reason "was lifted after the backup"`)
}

func (c *command) dismissCmd() *cobra.Command {
	var reason string
	cmd := &cobra.Command{
		Use: "dismiss", Short: "Dismiss the warning about a restored backup", Args: term.Exactly(0),
		Long: `Dismiss the warning about a restored backup, which "andon status" and the console otherwise show for
seven days. You must be an administrator. The audit log records the dismissal, and nothing else changes.

First wait for every gateway to reconnect, and keep or undo each recovered change. The warning returns
if you restore a backup again, or if a gateway later brings changes that need review.`,
		Example: `  andon backups dismiss --reason "compared the API keys and operators with our records"`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			list, err := term.Fetch(cmd.Context(), c.Command, ops.Call(ops.ListRecovered))
			if err != nil {
				return err
			}
			dismissal := api.RestoreDismissal{RestoredAt: list.RestoredAt, Reason: reason}
			message := term.Textf("The warning about the restore of %s is dismissed.", list.RestoredAt.UTC().Format("2006-01-02 15:04 UTC"))
			return term.Done(c.Command, cmd, ops.Send(ops.DismissRestore, dismissal), dismissal, message)
		},
	}
	term.AddReason(cmd, &reason)
	return cmd
}

// recoveredOptions are the flags of andon backups adopt and andon backups drop.
type recoveredOptions struct {
	drop       bool
	reason     string
	wait       string
	breakGlass bool
}

func (c *command) recoveredCmd(verb, short, example string) *cobra.Command {
	o := recoveredOptions{drop: verb == "drop"}
	cmd := &cobra.Command{
		Use: verb + " [ID…]", Short: short, Example: example,
		Long: short + `. No backup file is changed or deleted.

After you restore a backup, gateways send the control plane the changes that the backup lacks. These
changes stay active, and you decide whether to keep (adopt) or undo (drop) each one. Without an ID,
this command lists them. An ID names a correction (c-7), a revoked API key (k-3), a caller list
(list:NAME) or an application (app:NAME).

Adopting needs the same role and approvals as the original change, and dropping needs those of a
lift. Dropping lifts a correction, makes a revoked API key work again, or returns a list to the
version in the backup. An application cannot be dropped.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return term.Run(c.Command, cmd, ops.Call(ops.ListRecovered), c.printRecovered)
			}
			return c.decideRecovered(cmd.Context(), args, o)
		},
	}
	term.AddReason(cmd, &o.reason)
	if o.drop {
		term.AddBreakGlass(cmd, &o.breakGlass)
		term.AddWait(cmd, &o.wait)
	}
	term.RequireFullIDs(cmd)
	return cmd
}

// decideRecovered keeps or drops recovered changes.
func (c *command) decideRecovered(ctx context.Context, ids []string, o recoveredOptions) error {
	cl, limit, err := c.Waiter(o.wait)
	if err != nil {
		return err
	}
	op, outcome := ops.AdoptRecovered, "Kept"
	if o.drop {
		op, outcome = ops.DropRecovered, "Dropped"
	}
	sent := time.Now()
	var late error
	done := []api.Recovered{}
	for _, id := range ids {
		r, err := term.Do(ctx, cl, ops.Send(op, api.Lift{Reason: o.reason}, id).WithFlag("break_glass", o.breakGlass))
		if waiting, ok := errors.AsType[*apiclient.Waiting](err); ok { // The others may need no approval.
			late = c.Waited(waiting)
			continue
		}
		if err != nil {
			return err
		}
		done = append(done, r)
		if c.Output != "json" {
			c.Printf("%s the recovered change %s (%s).\n", outcome, r.ID, r.Says)
			c.printBeside(&r)
		}
	}
	if o.drop && len(done) > 0 {
		late = errors.Join(late, c.awaitDropped(ctx, cl, done, sent, limit))
	}
	if c.Output == "json" {
		return errors.Join(c.JSON(done), late)
	}
	return late
}

// awaitDropped waits until the gateways have what was dropped, and the content of its lists.
func (c *command) awaitDropped(ctx context.Context, cl *term.Client, done []api.Recovered, sent time.Time, wait time.Duration) error {
	if _, err := c.Everywhere(ctx, cl, "the change", sent, wait); err != nil {
		return err
	}
	t := *c.Command
	if t.Output == "json" { // the output is the dropped items alone
		t.Stdout = io.Discard
	}
	var late error
	for _, r := range done {
		if name, ok := strings.CutPrefix(r.ID, "list:"); ok {
			late = errors.Join(late, restrict.AwaitList(ctx, &t, cl, name, wait))
		}
	}
	return late
}

// nextSteps are the commands for several items at once. Each has the same effect on all of its
// items; the first two lead back to the state before the restore.
var nextSteps = []struct {
	says string
	verb words.Verb
	fits func(*api.Recovered) bool
}{
	{"To keep the changes made after the backup", words.Adopt, func(r *api.Recovered) bool { return !r.Ended }},
	{"To end the corrections that had already ended after the backup", words.Drop, func(r *api.Recovered) bool { return r.Ended }},
	{"To undo the changes made after the backup instead", words.Drop, func(r *api.Recovered) bool { return !r.Ended && !r.AdoptOnly && r.Kind != "revoked key" }},
	{"To make the revoked API keys work again instead", words.Drop, func(r *api.Recovered) bool { return r.Kind == "revoked key" }},
	{"To keep the corrections that had ended active instead", words.Adopt, func(r *api.Recovered) bool { return r.Ended }},
}

func (c *command) printRecovered(l *api.RecoveredList) error {
	if !l.RestoredAt.IsZero() && !l.Dismissed && c.Now().Before(l.RestoredAt.Add(restoredShown)) {
		if l.NothingNewer || l.Heard != "" && !l.Newer {
			w := words.Restored{How: l.Restored, Heard: l.Heard, Newer: l.Newer, NothingNewer: l.NothingNewer, Open: len(l.Recovered)}
			says, _ := w.Says()
			c.Printf("%s\n", term.Prose(says))
		}
		if len(l.Awaited) > 0 {
			c.Printf("%s\n", term.Prose(words.Awaited(l.Awaited)))
		}
		for _, r := range l.RolesLost {
			says, do := words.RolesLost(r.Name, r.Had, r.Has)
			c.Printf("%s: %s\n", says, do)
		}
	}
	if len(l.Recovered)+len(l.Kept)+len(l.Undone) == 0 {
		c.Printf("No changes recovered after a backup restore are left to review.\n")
		return nil
	}
	rows := [][]string{{"ID", "CHANGE", "SOURCE", "RECOVERED"}}
	for _, r := range l.Recovered {
		rows = append(rows, []string{r.ID, whatOf(r, c.Now()), api.NameRecoverySource(r.Gateway), words.Until(r.At, c.Now())})
	}
	if len(l.Recovered) > 0 {
		term.Table(c.Stdout, rows)
		c.Printf("Each of these recovered changes is active now, unless it shows a start time.\n")
	}
	for _, next := range nextSteps {
		var ids []string
		for _, r := range l.Recovered {
			if next.fits(r) && (next.verb != words.Drop || r.Approval == "") {
				ids = append(ids, r.ID)
			}
		}
		if len(ids) > 0 {
			c.Printf("%s: %s\n", next.says, next.verb.With(ids...))
		}
	}
	for _, r := range l.Recovered {
		if r.Approval != "" {
			c.Printf("A request to undo the recovered change %s is waiting for approval: %s\n", r.ID, words.ShowApproval.On(r.Approval))
		}
		c.printBeside(r)
	}
	for _, u := range l.Undone {
		for _, link := range u.Links {
			says, do := words.Unlinked(u.ID, link)
			c.Printf("%s: %s\n", says, do)
		}
		if len(u.Users) > 0 {
			says, do := words.TakenOut(u.ID, u.Users)
			c.Printf("%s: %s\n", says, do)
		}
		for _, who := range u.Acknowledged {
			says, do := words.Acknowledged(u.ID, who)
			c.Printf("%s: %s\n", says, do)
		}
	}
	for _, k := range l.Kept {
		c.Printf("Gateway %s enforces corrections that the restored control plane has not recovered yet: %s.\n", k.Gateway, strings.Join(k.Corrections, ", "))
	}
	return nil
}

// printBeside says how to end the backup's form of a recovered correction.
func (c *command) printBeside(r *api.Recovered) {
	if r.Beside != "" {
		says, do := words.Beside(r.ID, r.Beside)
		c.Printf("%s: %s\n", says, do)
	}
}

// restoredShown is how long andon status shows that the ledger was restored from a backup.
const restoredShown = 7 * 24 * time.Hour
