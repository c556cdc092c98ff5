package access

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
)

func (c *command) signingCmds() []*cobra.Command {
	cmd := term.Group("signing-keys", "The keys that sign orders", c.signingListCmd(), c.signingRotateCmd(), c.signingRevokeCmd())
	cmd.Long = `The keys that sign orders. One key signs at a time. In a rotation the old and the new
key both sign the change; gateways that receive it refuse the old key from then on, and
a gateway that was offline follows the changes from the key that it knows. Emergency
keys are separate.

A key is stored in a file of the control plane, in an agent (ssh-agent protocol) or in a
PKCS#11 token. A key in an agent or a token is used twice a day: it signs a session key
of the control plane that is valid for 24 hours, so no stop waits for the agent or token.`
	return []*cobra.Command{cmd}
}

func (c *command) signingListCmd() *cobra.Command {
	return &cobra.Command{
		Use: "ls", Aliases: []string{"list"}, Short: "List the keys, and which gateways trust the current one", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return c.signing(cmd, http.MethodGet, "/signing-keys", nil)
		},
	}
}

func (c *command) signingRotateCmd() *cobra.Command {
	var to, reason string
	cmd := &cobra.Command{
		Use: "rotate --to SOURCE", Short: "Sign orders with a new key", Args: cobra.NoArgs,
		Long: `Sign orders with a new key. SOURCE is where the control plane finds it:

  file:NAME                         a file of its data folder, created if it is missing
  agent:SHA256:FINGERPRINT          an Ed25519 key of its agent (ssh-add -l prints it)
  pkcs11:token=LABEL;object=LABEL   an Ed25519 key of a token (RFC 7512); andon.yaml names the
                                    module and the file with the PIN

The control plane tests the new key before it writes anything. Gateways need no change.
A key that was replaced cannot be used again.`,
		Example: `  andon gateways signing-keys rotate --to file:2027 --reason "yearly"
  andon gateways signing-keys rotate --to "pkcs11:token=andon;object=orders" --reason "into the HSM"`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if to == "" {
				return term.Usagef("--to file:2027", "--to is required: where the new key is")
			}
			if err := c.rotate(cmd, to, reason); err != nil {
				return err
			}
			return c.signing(cmd, http.MethodGet, "/signing-keys", nil)
		},
	}
	cmd.Flags().StringVar(&to, "to", "", "where the new key is (required)")
	term.AddReason(cmd, &reason)
	return cmd
}

func (c *command) signingRevokeCmd() *cobra.Command {
	var reason string
	cmd := &cobra.Command{
		Use: "revoke ID --reason TEXT", Short: "Report that a replaced key was stolen", Args: term.Exactly(1),
		Long: `Report that a replaced key was stolen. Gateways that know a newer key already refuse it.
A gateway that trusts only the stolen key cannot tell the real successor from a forged
one: it gets no more key changes, keeps its last order, and needs the current key set by
hand in gateway.trust. To revoke the key that signs now, rotate to a new one first.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := c.Need(&reason, "--reason", "found on a laptop"); err != nil {
				return err
			}
			return c.signing(cmd, http.MethodPost, "/signing-keys/"+url.PathEscape(args[0])+"/revoke", map[string]string{"reason": reason})
		},
	}
	term.RequireReason(cmd.Flags(), &reason, "why")
	return cmd
}

// signing sends a command about signing keys and prints the resulting list.
func (c *command) signing(cmd *cobra.Command, method, path string, body any) error {
	return term.Send(c.Command, cmd, method, path, body, func(list *api.SigningKeyList) error {
		rows := [][]string{{"KEY", "STATE", "SINCE", "BY", "WHERE"}}
		for _, k := range list.Keys {
			since := "the start"
			if !k.Since.IsZero() {
				since = term.Until(k.Since, c.Now())
			}
			where := cmp.Or(k.Source, "-")
			rows = append(rows, []string{k.ID, k.State, since, c.Person(k.By), c.Cut(where, 60)})
		}
		term.Table(c.Stdout, rows)
		for _, k := range list.Keys {
			if k.State == "current" {
				c.Printf("gateways trust: %s\n", k.Public)
			}
			if !k.SessionUntil.IsZero() {
				c.Printf("%s is in an agent or a token; the session key that it signed is valid until %s\n", k.ID, k.SessionUntil.Format(time.RFC3339))
			}
			if k.Trouble != "" {
				c.Printf("%s: %s\n", k.ID, k.Trouble)
			}
		}
		c.Printf("%s\n", following(list))
		if list.Note != "" {
			c.Printf("%s\n", list.Note)
		}
		return nil
	})
}

// rotate requests the rotation, then waits about 2 seconds for gateways to confirm the new key.
func (c *command) rotate(cmd *cobra.Command, to, reason string) error {
	cl, err := c.Client()
	if err != nil {
		return err
	}
	var list api.SigningKeyList
	if err := cl.Do(cmd.Context(), http.MethodPost, "/signing-keys/rotate", nil, map[string]string{"to": to, "reason": reason}, &list); err != nil {
		return err
	}
	for range 20 {
		if len(list.Behind) == 0 {
			break
		}
		if err := timex.Sleep(cmd.Context(), 100*time.Millisecond); err != nil {
			return err
		}
		list = api.SigningKeyList{}
		if err := cl.Do(cmd.Context(), http.MethodGet, "/signing-keys", nil, nil, &list); err != nil {
			return err
		}
	}
	if c.Output != "json" {
		c.Printf("a new key signs orders; the old one cannot be used again: to undo this, rotate to another new key\n")
	}
	return nil
}

// following describes how many gateways trust the current key, and names those that do not.
func following(l *api.SigningKeyList) string {
	text := fmt.Sprintf("%d of %d gateways trust the current key", len(l.Following), len(l.Following)+len(l.Behind))
	if len(l.Behind) > 0 {
		text += "; not yet: " + words.Few(l.Behind, 10)
	}
	return text
}
