package record

import (
	"errors"
	"net/http"
	"strings"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/api/client"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
)

func (c *command) unmaskCmd() *cobra.Command {
	var x api.NewUnmasking
	cmd := &cobra.Command{
		Use: "unmask USER --reason TEXT", Short: "Show the name behind an end user's pseudonym", Args: term.Exactly(1),
		Long: `Show the name behind an end user's pseudonym, or the pseudonym of a name. The rules of the
plan for the act unmask say who may, and whether others have to approve. Then run the same
command again once they have: you can see the name for 24 hours. The ledger records the
pseudonym and the reason, not the name. To block a user, the pseudonym is enough.`,
		Example: `  andon callers unmask '~3f9a0c1d5e7b2468' --reason "to notify the customer" --incident i-7`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := c.Need(&x.Reason, "--reason", "to notify the customer"); err != nil {
				return err
			}
			x.User = args[0]
			err := term.Send(c.Command, cmd, http.MethodPost, "/users/unmask", x, func(v *api.Unmasking) error {
				of := ""
				if len(v.Orgs) > 0 {
					of = ", of " + strings.Join(v.Orgs, ", ")
				}
				c.Printf("%s is %q%s\n", v.User, v.Name, of)
				return nil
			})
			if waits := (*client.Waiting)(nil); errors.As(err, &waits) && c.Output != "json" {
				err = c.Waited(waits)
				c.Printf("once it is approved: %s\n", term.QuoteAll(append([]string{"callers", "unmask"}, words.Operands([]string{x.User}, "--reason", x.Reason)...)))
			}
			return err
		},
	}
	term.RequireReason(cmd.Flags(), &x.Reason, "why")
	cmd.Flags().StringVar(&x.Incident, "incident", "", "the open incident for which the name is needed")
	return cmd
}

func (c *command) retentionEraseCmd() *cobra.Command {
	var x api.NewUserErasure
	cmd := &cobra.Command{
		Use: "erase-user USER --reason TEXT", Short: "Erase an end user's name, traits and fingerprints on all gateways", Args: term.Exactly(1),
		Long: `Erase what gateways keep about an end user for finding related callers: the name, the traits
and the fingerprints of prompts. USER is a pseudonym or a name. This cannot be undone, and
follows the rules for the act unmask. The pseudonym is also removed from the signal log.
Recorded requests keep it until their time is over, ledger entries keep it, and corrections
stay in force.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := c.Need(&x.Reason, "--reason", "asked for by the person"); err != nil {
				return err
			}
			x.User = args[0]
			return term.Send(c.Command, cmd, http.MethodPost, "/users/erase", x, func(v *api.UserErasure) error {
				c.Printf("%s is erased: gateways delete it within seconds, or when they are back; this cannot be undone\n", v.User)
				return nil
			})
		},
	}
	term.RequireReason(cmd.Flags(), &x.Reason, "why")
	return cmd
}
