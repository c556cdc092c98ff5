package sealing

import (
	"cmp"
	"net/http"
	"net/url"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/domain/execution/custody"
)

func (c *command) leaksCmd() *cobra.Command {
	list := func(cmd *cobra.Command, _ []string) error {
		head := []string{"ID", "MODEL", "STATUS", "SINCE", "LOCATION", "HOLDER", "KNOWN FROM"}
		return term.List(c.Command, cmd, "/leaks", "leaks", "", head, func(l *custody.Leak) []string {
			status := "not correctable"
			if l.Withdrawn != "" {
				status = "withdrawn"
			}
			return []string{l.ID, l.Model, status, l.Since.Format(time.DateOnly), c.Cut(l.Location, 30), c.Cut(l.Holder, 20), c.Cut(l.Known, 40)}
		})
	}
	cmd := &cobra.Command{Use: "leaks", Short: "Copies of models that are out of control; recording one does not stop the model", Args: term.NoneBelow, RunE: list}
	cmd.AddCommand(&cobra.Command{Use: "list", Aliases: []string{"ls"}, Short: "List the copies that are out of control", Args: cobra.NoArgs, RunE: list},
		c.leakCreateCmd(), c.leakWithdrawCmd())
	return cmd
}

func (c *command) leakCreateCmd() *cobra.Command {
	var spec custody.LeakSpec
	var since string
	cmd := &cobra.Command{
		Use: "create MODEL --location TEXT --since DAY --known TEXT", Args: term.Exactly(1),
		Short:   "Record a copy that was published, leaked or not given back",
		Example: `  andon corrections custody leaks create sim-large --location "a public forum" --since 2026-11-20 --known "report rp-4"`,
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if err := cmp.Or(c.Need(&spec.Location, "--location", "where it is"), c.Need(&since, "--since", "2026-11-20"), c.Need(&spec.Known, "--known", "how it is known")); err != nil {
				return err
			}
			if spec.Since, err = parseSince(since); err != nil {
				return err
			}
			spec.Model = args[0]
			return term.Send(c.Command, cmd, http.MethodPost, "/leaks", spec, func(l *custody.Leak) error {
				c.Printf("Recorded a copy of %s as out of control (%s). This did not stop the model.\n%s.\n", l.Model, l.ID, custody.NotCorrectable)
				return nil
			})
		},
	}
	f := cmd.Flags()
	f.StringVar(&spec.Location, "location", "", "where the copy is, as far as known (required)")
	f.StringVar(&since, "since", "", "since when it is out of control, as far as known: a day or a time (required)")
	f.StringVar(&spec.Known, "known", "", "how you know about it (required)")
	f.StringVar(&spec.Kind, "kind", "", "weights (default), checkpoint, replica, backup or partner")
	f.StringVar(&spec.Holder, "holder", "", "who has it, if known")
	f.StringVar(&spec.Digest, "digest", "", "SHA-256 of its content, if known: sha256:…")
	return cmd
}

func (c *command) leakWithdrawCmd() *cobra.Command {
	var body api.Lift
	cmd := &cobra.Command{
		Use: "withdraw ID --reason TEXT", Short: "Withdraw the record of a leak, because it was wrong or the copy is back", Args: term.Exactly(1),
		Example: `  andon corrections custody leaks withdraw leak-1 --reason "the file was another model"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := c.Need(&body.Reason, "--reason", "why the record no longer holds"); err != nil {
				return err
			}
			return term.Send(c.Command, cmd, http.MethodPost, "/leaks/"+url.PathEscape(args[0])+"/withdraw", body, func(l *custody.Leak) error {
				c.Printf("Withdrew %s. A custody case that lists the copy still does.\n", l.ID)
				return nil
			})
		},
	}
	term.RequireReason(cmd.Flags(), &body.Reason, "why; recorded in the ledger")
	return cmd
}
