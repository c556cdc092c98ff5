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

func (c *command) caCmds() []*cobra.Command {
	cmd := term.Group("ca", "The installation's own certificate authority", c.caShowCmd(), c.caRotateCmd(), c.caWithdrawCmd())
	cmd.Long = `The installation's own certificate authority (CA). Gateways, the control plane and
its clients authenticate each other with its certificates. During a rotation both
CAs are trusted. Gateways that joined switch by themselves; update the files that
--ca names with andon gateways ca show -f ca.crt. A gateway that was offline for the whole
rotation has to join again.`
	return []*cobra.Command{cmd}
}

func (c *command) caShowCmd() *cobra.Command {
	var file string
	cmd := &cobra.Command{
		Use: "show", Short: "List the CAs, when they expire, and who depends on them", Args: cobra.NoArgs,
		Example: "  andon gateways ca show -f ca.crt      # update the file that --ca names",
		RunE: func(cmd *cobra.Command, _ []string) error {
			list, err := c.authority(cmd.Context(), http.MethodGet, "/ca", nil)
			if err != nil || file == "" {
				return err
			}
			if _, err := credential.ReadCertificates([]byte(list.Believed)); err != nil {
				return fmt.Errorf("read authorities: %w", err)
			}
			if err := durable.WriteFile(file, []byte(list.Believed), 0o644); err != nil {
				return err
			}
			if c.Output != "json" {
				c.Printf("%s has the certificates that are trusted now\n", file)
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
		Use: "rotate", Short: "Replace the CA by a new one", Args: cobra.NoArgs,
		Long: `Replace the CA by a new one. The control plane creates it in its data folder and
announces it: from then on both are trusted. After --issues-in, gateways get their
certificates from the new CA. After --withdraw-in, and once nothing depends on the
old CA any more, the old CA is withdrawn and its key is deleted.`,
		Example: `  andon gateways ca rotate --reason "yearly"`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			list, err := c.authority(cmd.Context(), http.MethodPost, "/ca/rotate", map[string]string{"issues_in": issues, "withdraw_in": withdraw, "reason": reason})
			if err != nil || c.Output == "json" {
				return err
			}
			c.Printf("next: update the files of --ca and gateway.ca: andon gateways ca show -f ca.crt\n")
			for _, a := range list.Authorities {
				if a.State == "announced" {
					c.Printf("undo: andon gateways ca withdraw %s\n", short16(a.Fingerprint))
				}
			}
			return nil
		},
	}
	f := cmd.Flags()
	f.StringVar(&issues, "issues-in", "1d", "time until gateways get certificates from the new CA: 0s to 30d")
	f.StringVar(&withdraw, "withdraw-in", "30d", "time until the old CA is withdrawn, if nothing depends on it; 0s: only by andon gateways ca withdraw")
	term.AddReason(cmd, &reason)
	return cmd
}

func (c *command) caWithdrawCmd() *cobra.Command {
	var reason string
	var cutOff bool
	cmd := &cobra.Command{
		Use: "withdraw FINGERPRINT --reason TEXT", Short: "Stop trusting one of two CAs; cannot be undone", Args: term.Exactly(1),
		Long: `Stop trusting one of two CAs. This cannot be undone. Withdrawing the old CA completes
the rotation; withdrawing the new one cancels it. If gateways or tokens still depend on
the CA, the command lists them; with --cut-off it cuts them off, and they have to join
again.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := c.Need(&reason, "--reason", "all have gone over"); err != nil {
				return err
			}
			_, err := c.authority(cmd.Context(), http.MethodPost, "/ca/"+url.PathEscape(args[0])+"/withdraw", map[string]any{"cut_off": cutOff, "reason": reason})
			return err
		},
	}
	term.RequireReason(cmd.Flags(), &reason, "why")
	cmd.Flags().BoolVar(&cutOff, "cut-off", false, "withdraw it even if gateways still depend on it")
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
	rows := [][]string{{"AUTHORITY", "STATE", "ENDS", "SINCE", "BY", "REASON"}}
	for _, a := range list.Authorities {
		ends, since := "-", "the start"
		if !a.EndsAt.IsZero() {
			ends = a.EndsAt.Format(time.DateOnly)
		}
		if at := cmp.Or(a.WithdrawnAt, a.AnnouncedAt); !at.IsZero() {
			since = term.Until(at, c.Now())
		}
		rows = append(rows, []string{a.Fingerprint[:min(16, len(a.Fingerprint))], a.State, ends, since, c.Person(a.By), c.Cut(a.Reason, 40)})
	}
	term.Table(c.Stdout, rows)
	for _, a := range list.Authorities {
		if a.State == "announced" {
			c.Printf("certificates come from %s %s\n", short16(a.Fingerprint), term.Until(a.IssuesFrom, c.Now()))
		}
		if !a.WithdrawAfter.IsZero() {
			c.Printf("%s is withdrawn %s, if nothing depends on it by then\n", short16(a.Fingerprint), term.Until(a.WithdrawAfter, c.Now()))
		}
		if on := append(a.Gateways, a.Tokens...); len(on) > 0 {
			c.Printf("depend on %s: %s\n", short16(a.Fingerprint), words.Few(on, 20))
		}
	}
	for _, l := range list.Listeners {
		c.Printf("the certificate of %s ends %s\n", l.Listener, l.EndsAt.Format(time.DateOnly))
	}
	return &list, nil
}

func short16(s string) string { return s[:min(16, len(s))] }
