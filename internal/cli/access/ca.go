package access

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/credential"
	"andon/internal/lib/durable"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

var withdrawCA = words.NewVerb("ca.withdraw", "gateways", "ca", "withdraw")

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
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.showCA(cmd, file) },
	}
	cmd.Flags().StringVarP(&file, "file", "f", "", "write the trusted certificates to this `file`, for --ca")
	return cmd
}

func (c *command) showCA(cmd *cobra.Command, file string) error {
	list, err := c.printCAs(cmd.Context(), ops.Call(ops.ShowCA))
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
}

// caRotation is an api.NewCA with the durations as the user has typed them.
type caRotation struct {
	IssuesIn   string `json:"issues_in"`
	WithdrawIn string `json:"withdraw_in"`
	Reason     string `json:"reason"`
}

func (c *command) caRotateCmd() *cobra.Command {
	var rotation caRotation
	cmd := &cobra.Command{
		Use: "rotate", Short: "Replace the certificate authority with a new one", Args: cobra.NoArgs,
		Long: `Replace the certificate authority (CA) without disconnecting gateways. The control plane creates the
new CA in its data folder, and both CAs are trusted from then on.

After --issues-in, gateways get their certificates from the new CA. After --withdraw-in, the old CA
is withdrawn and its key is deleted, as soon as no gateway or join token uses it.`,
		Example: `  andon gateways ca rotate --reason "yearly"`,
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.rotateCA(cmd, rotation) },
	}
	f := cmd.Flags()
	f.StringVar(&rotation.IssuesIn, "issues-in", "1d", "time until gateways get certificates from the new CA: 0s to 30d")
	f.StringVar(&rotation.WithdrawIn, "withdraw-in", "30d", "time until the old CA is withdrawn if unused, up to 365d; 0s to withdraw it manually")
	term.AddReason(cmd, &rotation.Reason)
	return cmd
}

func (c *command) rotateCA(cmd *cobra.Command, rotation caRotation) error {
	list, err := c.printCAs(cmd.Context(), sendAs(ops.RotateCA, rotation))
	if err != nil || c.Output == "json" {
		return err
	}
	c.Printf("Started the rotation. Update the CA files that you use for --ca and gateway.ca.\n")
	for _, a := range list.Authorities {
		if a.State == "announced" {
			c.PrintUndo(withdrawCA.On(short16(a.Fingerprint)))
		}
	}
	c.PrintNext(words.ShowCA.With("-f", "ca.crt"))
	return nil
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
			withdrawal := api.CAWithdrawal{CutOff: cutOff, Reason: reason}
			_, err := c.printCAs(cmd.Context(), ops.Send(ops.WithdrawCA, withdrawal, args[0]))
			return err
		},
	}
	term.RequireReason(cmd.Flags(), &reason, "reason for withdrawing the CA")
	cmd.Flags().BoolVar(&cutOff, "cut-off", false, "withdraw the CA even if gateways still use it")
	return cmd
}

// printCAs sends a request about CAs and prints the resulting list.
func (c *command) printCAs(ctx context.Context, request ops.Request[api.CAList]) (*api.CAList, error) {
	list, err := term.Fetch(ctx, c.Command, request)
	if err != nil {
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
		rows = append(rows, []string{short16(a.Fingerprint), a.State, ends, since, c.Person(a.By), c.Cut(a.Reason, 40)})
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
