package access

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/credential"
	"andon/internal/lib/durable"
	"andon/internal/lib/words"
)

func (c *command) caCmd() *cobra.Command {
	cmd := term.Group("ca", "Manage Andon's certificate authority", c.caShowCmd(), c.caRotateCmd(), c.caWithdrawCmd())
	cmd.Long = `Manage the certificate authority (CA) whose certificates let gateways, the control plane and its
clients authenticate each other.

During a rotation, both the old and the new CA are trusted. Gateways that joined with a token switch
automatically, but a gateway that is offline for the whole rotation must join again. Update the
files that you pass to --ca yourself: andon gateways ca show -f ca.crt`
	return cmd
}

func (c *command) caShowCmd() *cobra.Command {
	var file string
	cmd := &cobra.Command{
		Use: "show", Aliases: []string{"list"}, Short: "Show the certificate authorities and the gateways that use them", Args: cobra.NoArgs,
		Example: "  andon gateways ca show -f ca.crt      # update the file that --ca names",
		RunE: func(cmd *cobra.Command, _ []string) error {
			list, err := c.authority(cmd.Context(), http.MethodGet, "/ca", nil)
			if err != nil || file == "" {
				return err
			}
			if _, err := credential.ReadCertificates([]byte(list.Believed)); err != nil {
				return fmt.Errorf("the control plane sent invalid CA certificates: %w", err)
			}
			if err := durable.WriteFile(file, []byte(list.Believed), 0o644); err != nil {
				return err
			}
			if c.Output != "json" {
				c.Printf("Wrote the trusted CA certificates to %s.\n", file)
			}
			return nil
		},
	}
	cmd.Flags().StringVarP(&file, "file", "f", "", "write the trusted certificates to this `file`, for --ca")
	return cmd
}

func (c *command) caRotateCmd() *cobra.Command {
	var issues, withdraw, reason string
	cmd := &cobra.Command{
		Use: "rotate", Short: "Replace the certificate authority with a new one", Args: cobra.NoArgs,
		Long: `Replace the certificate authority (CA) without disconnecting gateways. The control plane creates the
new CA in its data folder, and both CAs are trusted from then on.

After --issues-in, gateways get their certificates from the new CA. After --withdraw-in, the old CA
is withdrawn and its key is deleted, as soon as no gateway or join token uses it.`,
		Example: `  andon gateways ca rotate --reason "yearly"`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			list, err := c.authority(cmd.Context(), http.MethodPost, "/ca/rotate", map[string]string{"issues_in": issues, "withdraw_in": withdraw, "reason": reason})
			if err != nil || c.Output == "json" {
				return err
			}
			c.Printf("Started the rotation. Update the CA files that you use for --ca and gateway.ca.\n")
			for _, a := range list.Authorities {
				if a.State == "announced" {
					c.Printf("undo: andon gateways ca withdraw %s\n", short16(a.Fingerprint))
				}
			}
			c.Printf("next: andon gateways ca show -f ca.crt\n")
			return nil
		},
	}
	f := cmd.Flags()
	f.StringVar(&issues, "issues-in", "1d", "time until gateways get certificates from the new CA: 0s to 30d")
	f.StringVar(&withdraw, "withdraw-in", "30d", "time until the old CA is withdrawn if unused, up to 365d; 0s to withdraw it manually")
	term.AddReason(cmd, &reason)
	return cmd
}

func (c *command) caWithdrawCmd() *cobra.Command {
	var reason string
	var cutOff bool
	cmd := &cobra.Command{
		Use: "withdraw FINGERPRINT --reason TEXT", Short: "Permanently stop trusting the old or new certificate authority", Args: term.Exactly(1),
		Long: `End a rotation by withdrawing one of the two certificate authorities (CAs). Withdrawing the old CA
completes the rotation, and withdrawing the new CA cancels it. You cannot undo this. Give at least
the first 8 characters of the fingerprint.

If gateways or join tokens still use the CA, the command fails and lists them. With --cut-off, they
lose access instead, and the gateways must join again.`,
		Example: `  andon gateways ca withdraw 5f2a91c07be4d318 --reason "the rotation is complete"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := c.Need(&reason, "--reason", "all gateways use the new CA"); err != nil {
				return err
			}
			_, err := c.authority(cmd.Context(), http.MethodPost, "/ca/"+url.PathEscape(args[0])+"/withdraw", map[string]any{"cut_off": cutOff, "reason": reason})
			return err
		},
	}
	term.RequireReason(cmd.Flags(), &reason, "reason for withdrawing the CA")
	cmd.Flags().BoolVar(&cutOff, "cut-off", false, "withdraw the CA even if gateways still use it")
	return cmd
}

// authority sends a command about CAs and prints the resulting list.
func (c *command) authority(ctx context.Context, method, path string, body any) (*api.CAList, error) {
	var list api.CAList
	if err := c.Call(ctx, method, path, body, &list); err != nil {
		return nil, err
	}
	if c.Output == "json" {
		return &list, c.JSON(list)
	}
	rows := [][]string{{"AUTHORITY", "STATE", "EXPIRES", "SINCE", "OPERATOR", "REASON"}}
	for _, a := range list.Authorities {
		ends, since := "-", "setup"
		if !a.EndsAt.IsZero() {
			ends = a.EndsAt.Format(time.DateOnly)
		}
		if at := cmp.Or(a.WithdrawnAt, a.AnnouncedAt); !at.IsZero() {
			since = words.Until(at, c.Now())
		}
		rows = append(rows, []string{a.Fingerprint[:min(16, len(a.Fingerprint))], a.State, ends, since, c.Person(a.By), c.Cut(a.Reason, 40)})
	}
	term.Table(c.Stdout, rows)
	for _, a := range list.Authorities {
		if a.State == "announced" {
			c.Printf("Certificate authority %s takes over issuing gateway certificates (start: %s).\n", short16(a.Fingerprint), words.Until(a.IssuesFrom, c.Now()))
		}
		if !a.WithdrawAfter.IsZero() {
			c.Printf("Certificate authority %s is due to be withdrawn %s, once nothing uses it.\n", short16(a.Fingerprint), words.Until(a.WithdrawAfter, c.Now()))
		}
		if on := append(a.Gateways, a.Tokens...); len(on) > 0 {
			c.Printf("Certificate authority %s is used by %s.\n", short16(a.Fingerprint), words.Few(on, 20))
		}
	}
	for _, l := range list.Listeners {
		c.Printf("The TLS certificate of %s expires on %s.\n", l.Listener, l.EndsAt.Format(time.DateOnly))
	}
	return &list, nil
}

func short16(s string) string { return s[:min(16, len(s))] }
