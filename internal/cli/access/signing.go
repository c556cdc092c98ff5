package access

import (
	"cmp"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

func (c *command) signingKeysCmd() *cobra.Command {
	cmd := term.Noun(nil, "signing-keys", "Manage the keys that sign the policy for gateways", c.signingListCmd(), c.signingRotateCmd(), c.signingRevokeCmd())
	cmd.Long = `Manage the signing keys that let gateways verify that a policy comes from your control plane. One key
signs at a time. Emergency orders use separate keys.

In a rotation, the old and new keys both sign the change. Gateways then refuse the old key, and an
offline gateway catches up when it reconnects.

A key can be in a file, an ssh-agent or a PKCS#11 token. An agent or token is used only twice a day,
to sign a temporary key that is valid for 24 hours, so a stop never has to wait for it.`
	return cmd
}

func (c *command) signingListCmd() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List the signing keys and the gateways that trust the current key", Args: cobra.NoArgs,
		Example: "  andon gateways signing-keys list",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return term.Run(c.Command, cmd, ops.Call(ops.ListSigningKeys), c.printSigningKeys)
		},
	}
}

func (c *command) signingRotateCmd() *cobra.Command {
	var to, reason string
	cmd := &cobra.Command{
		Use: "rotate --to SOURCE", Short: "Replace the policy signing key", Args: cobra.NoArgs,
		Long: `Replace the key that signs the policy for gateways. SOURCE is the new key's location on the control
plane's machine:

  file:NAME                         a file in the data folder, created if it is missing
  agent:SHA256:FINGERPRINT          an Ed25519 key in the ssh-agent (see ssh-add -l)
  pkcs11:token=LABEL;object=LABEL   an Ed25519 key on a token (RFC 7512); andon.yaml names the
                                    module and the file with the PIN

The control plane tests the new key before it writes anything. Gateways need no change.
A key that was replaced cannot be used again.`,
		Example: `  andon gateways signing-keys rotate --to file:2027 --reason "yearly"
  andon gateways signing-keys rotate --to "pkcs11:token=andon;object=orders" --reason "into the HSM"`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if to == "" {
				return term.Usagef("--to file:2027", "--to is required. Give the location of the new signing key.")
			}
			if err := c.rotate(cmd, to, reason); err != nil {
				return err
			}
			return term.Run(c.Command, cmd, ops.Call(ops.ListSigningKeys), c.printSigningKeys)
		},
	}
	cmd.Flags().StringVar(&to, "to", "", "location of the new signing key, such as file:2027 (required)")
	term.AddReason(cmd, &reason)
	return cmd
}

func (c *command) signingRevokeCmd() *cobra.Command {
	var reason string
	cmd := &cobra.Command{
		Use: "revoke ID --reason TEXT", Short: "Revoke a former signing key that may be compromised", Args: term.Exactly(1),
		Long: `Revoke a former signing key that may have been stolen. To revoke the current key, rotate it first.

Gateways that know a newer key already refuse the old one. A gateway that trusts only the revoked key
cannot tell a real rotation from a forged one, so it keeps its last policy until you set the current
key in its gateway.trust.`,
		Example: `  andon gateways signing-keys revoke 5f2a91c07be4d318 --reason "found on a laptop"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := c.Need(&reason, "--reason", "found on a laptop"); err != nil {
				return err
			}
			return term.Run(c.Command, cmd, ops.Send(ops.RevokeSigningKey, api.Lift{Reason: reason}, args[0]), c.printSigningKeys)
		},
	}
	term.RequireReason(cmd.Flags(), &reason, "reason for revoking the signing key")
	return cmd
}

func (c *command) printSigningKeys(list *api.SigningKeyList) error {
	rows := [][]string{{"KEY", "STATE", "SINCE", "OPERATOR", "LOCATION"}}
	for _, k := range list.Keys {
		since := "setup"
		if !k.Since.IsZero() {
			since = words.Until(k.Since, c.Now())
		}
		where := cmp.Or(k.Source, "-")
		rows = append(rows, []string{k.ID, k.State, since, c.Person(k.By), c.Cut(where, 60)})
	}
	term.Table(c.Stdout, rows)
	for _, k := range list.Keys {
		if k.State == "current" {
			c.Printf("Public key for gateway.trust: %s\n", k.Public)
		}
		if !k.SessionUntil.IsZero() {
			c.Printf("Signing key %s is in an ssh-agent or hardware token. The temporary key that signs on its behalf is valid until %s.\n", k.ID, k.SessionUntil.Format(time.RFC3339))
		}
		if k.Trouble != "" {
			c.PrintWarning("Signing key %s is unavailable: %s", k.ID, term.Prose(k.Trouble))
		}
	}
	c.Printf("%s\n", following(list))
	if list.Note != "" {
		c.Printf("%s\n", term.Prose(list.Note))
	}
	return nil
}

// rotate requests the rotation, then waits about 2 seconds for gateways to confirm the new key.
func (c *command) rotate(cmd *cobra.Command, to, reason string) error {
	cl, err := c.Client()
	if err != nil {
		return err
	}
	list, err := term.Do(cmd.Context(), cl, ops.Send(ops.RotateSigningKey, api.Rotation{To: to, Reason: reason}))
	if err != nil {
		return err
	}
	for range 20 {
		if len(list.Behind) == 0 {
			break
		}
		if err := timex.Sleep(cmd.Context(), 100*time.Millisecond); err != nil {
			return err
		}
		list, err = term.Do(cmd.Context(), cl, ops.Call(ops.ListSigningKeys))
		if err != nil {
			return err
		}
	}
	if c.Output != "json" {
		c.Printf("Rotated the policy signing key. The old key cannot be used again.\n")
	}
	return nil
}

// following describes how many gateways trust the current key, and names those that do not.
func following(l *api.SigningKeyList) string {
	text := fmt.Sprintf("The current signing key is trusted by %d of %d gateways.", len(l.Following), len(l.Following)+len(l.Behind))
	if len(l.Behind) > 0 {
		text += " Still waiting for " + words.Few(l.Behind, 10) + "."
	}
	return text
}
