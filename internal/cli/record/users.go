package record

import (
	"errors"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/api/client"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

func (c *command) unmaskCmd() *cobra.Command {
	var x api.NewUnmasking
	cmd := &cobra.Command{
		Use: "unmask USER --reason TEXT", Short: "Show the name behind an end user's pseudonym", Args: term.Exactly(1),
		Long: `Show the name behind an end user's pseudonym, or the pseudonym for a name. You do not need the name
to block a user, because corrections accept pseudonyms.

The plan's approval rules for "unmask" decide who may do this. If you need approval, run the same
command again within 24 hours of getting it. The audit log records the pseudonym and your reason,
but not the name.`,
		Example: `  andon callers unmask '~3f9a0c1d5e7b2468' --reason "to notify the customer" --incident i-7`,
		RunE:    func(cmd *cobra.Command, args []string) error { return c.unmaskUser(cmd, args[0], x) },
	}
	term.RequireReason(cmd.Flags(), &x.Reason, "reason why you need the user's name")
	cmd.Flags().StringVar(&x.Incident, "incident", "", "ID of the open incident for which you need the name")
	return cmd
}

func (c *command) unmaskUser(cmd *cobra.Command, user string, x api.NewUnmasking) error {
	if err := c.Need(&x.Reason, "--reason", "to notify the customer"); err != nil {
		return err
	}
	x.User = user
	err := term.Run(c.Command, cmd, ops.Send(ops.UnmaskUser, x), func(v *api.Unmasking) error {
		of := ""
		if len(v.Orgs) > 0 {
			of = " in organization " + strings.Join(v.Orgs, ", ")
		}
		c.Printf("The pseudonym %s belongs to user %q%s.\n", v.User, v.Name, of)
		return nil
	})
	if waits, ok := errors.AsType[*client.Waiting](err); ok && c.Output != "json" {
		err = c.Waited(waits)
		again := words.Unmask.With(words.Operands([]string{x.User}, "--reason", x.Reason)...)
		c.Printf("After the request is approved, run this command to see the name: %s\n", again)
	}
	return err
}

func (c *command) retentionEraseCmd() *cobra.Command {
	var x api.NewUserErasure
	var yes bool
	cmd := &cobra.Command{
		Use: "erase-user USER --org ORG --reason TEXT", Short: "Erase an end user's name, prompt fingerprints and transcripts on all gateways", Args: term.Exactly(1),
		Long: `Permanently erase the data that gateways store about an end user to find related callers: the name,
request traits and prompt fingerprints. The transcripts of the user's sessions are erased too, also in
evidence snapshots. USER is a pseudonym or a name. The plan's approval rules for "unmask" apply.

With --org, users of the same name in other organizations keep their data. Without it, the command
erases all of them, and asks first if Andon knows of several.

The user's pseudonym is also removed from the signal log and from recorded requests, including those in
ClickHouse. It stays in the audit log. Corrections that affect the user stay active. The command names
the copies that may remain, such as system prompts in snapshots, and evals that still gate a restoration.
Other evals that replay the user's requests lose their files, and can no longer run.
Andon repeats the erasure if you restore an older backup.`,
		Example: `  andon ledger retention erase-user u-17 --org acme --reason "asked for erasure"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := c.Need(&x.Reason, "--reason", "the user requested erasure"); err != nil {
				return err
			}
			x.User = args[0]
			erase := func() error {
				return term.Run(c.Command, cmd, ops.Send(ops.EraseUser, x), func(v *api.UserErasure) error {
					c.printUserErasure(v)
					return nil
				})
			}
			err := erase()
			if x.Accept = c.AskConsent(err, yes); x.Accept != nil {
				return erase()
			}
			return err
		},
	}
	cmd.Flags().StringVar(&x.Org, "org", "", "erase only the user of this `ORG`")
	cmd.Flags().BoolVarP(&yes, "yes", "y", false, "without --org, erase the users of all organizations that have one of this name")
	term.RequireReason(cmd.Flags(), &x.Reason, "reason for erasing the user's data")
	return cmd
}

func (c *command) printUserErasure(v *api.UserErasure) {
	user := v.User
	if v.Org != "" {
		user += " in organization " + v.Org
	}
	isInStore := func(remaining api.RemainingCopy) bool { return remaining.Kind == api.RemainsInStore }
	if slices.ContainsFunc(v.Remains, isInStore) {
		c.Printf("The erasure of user %s has started, but is not complete. To see whether it has finished, run: %s\n", user, showRetention.With())
	} else {
		c.Printf("Erased any name, prompt fingerprints and transcripts of user %s. Connected gateways delete their copies within seconds.\n", user)
	}
	c.Printf("Andon has not checked that this user had any data, so make sure that you spelled the ID correctly.\n")
	c.Printf("These copies may remain:\n")
	for _, remaining := range v.Remains {
		c.Printf("  %s\n", remaining.Detail)
		if remaining.Action != nil {
			c.Printf("    To delete it: %s\n", remaining.Action)
		}
	}
}
