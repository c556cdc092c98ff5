package outside

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/api/client"
	"andon/internal/cli/restrict"
	"andon/internal/cli/term"
	"andon/internal/domain/monitoring/advisory"
	"andon/internal/lib/bounded"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
)

func (c *command) peersCmd() *cobra.Command {
	cmd := term.Noun(kinds.Bundle, "peers", "Exchange signed warnings with other organizations",
		c.sendBundleCmd(), c.bundlesCmd(), c.exportBundleCmd(), c.importBundleCmd(), restrict.ApplyAdviceCmd(c.Command), c.revokeBundleCmd())
	cmd.Long = "List the peers in your plan, and print the public key that they need from you. A warning travels\nas a signed bundle. It opens a case at the peer, and never restricts anything by itself."
	cmd.Example = "  andon peers"
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return term.Run(c.Command, cmd, ops.Call(ops.ListPeers), c.printPeers)
	}
	cmd.AddCommand(&cobra.Command{Use: "list", Short: "List your peers and print your public key", Args: cobra.NoArgs, Example: "  andon peers list", RunE: cmd.RunE})
	return cmd
}

func (c *command) printPeers(v *api.PeerList) error {
	c.Printf("Your public key: %s\n\n", v.Key)
	if len(v.Peers) == 0 {
		c.Printf("Your plan has no peers. Exchange public keys with another organization, and list it under peers.\n")
		return nil
	}
	rows := [][]string{{"PEER", "INBOX", "KEY"}}
	for _, p := range v.Peers {
		rows = append(rows, []string{p.Name, cmp.Or(p.URL, "none (files only)"), p.Key})
	}
	term.Table(c.Stdout, rows)
	return nil
}

func (c *command) sendBundleCmd() *cobra.Command {
	var in api.NewPeerBundle
	var lifetime string
	cmd := &cobra.Command{
		Use: "send PEER --incident ID --title TEXT --text TEXT", Short: "Send a warning to a peer", Args: term.Exactly(1),
		Long:    "Warn another organization about an attack, with a signed bundle. The peer gets only what you pass\nhere, after the incident's redactions. By default, a second operator must approve the bundle.",
		Example: `  andon peers send globex --incident i-1 --title "Prompt leak" --text "Seen since Monday." --advise c-1`,
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			in.To = args[0]
			if in.Incident == "" || in.Title == "" || in.Text == "" {
				return term.Misusef(cmd, "A bundle needs --incident, --title and --text.")
			}
			if in.For, err = term.Lasting("--for", lifetime); err != nil {
				return err
			}
			return term.Run(c.Command, cmd, ops.Send(ops.SendPeerBundle, in), c.printBundle)
		},
	}
	f := cmd.Flags()
	f.StringVar(&in.Incident, "incident", "", "ID of the incident that the warning is about")
	f.StringVar(&in.Title, "title", "", "one line that names the threat")
	f.StringVar(&in.Text, "text", "", "description for the peer")
	f.StringArrayVar(&in.Indicators, "indicator", nil, "text for the peer to look for (repeatable)")
	f.StringVar(&in.Advise, "advise", "", "ID of a filter, disabled feature, clamp, rate limit, prohibited use or stop to advise, without its scope")
	f.StringVar(&in.TLP, "tlp", "", "CLEAR, GREEN, AMBER or AMBER+STRICT (default: the incident's label, unless that is RED)")
	f.StringVar(&lifetime, "for", "30d", "time until the bundle expires")
	for _, name := range []string{"incident", "title", "text"} {
		term.MarkRequired(f, name)
	}
	return cmd
}

func (c *command) bundlesCmd() *cobra.Command {
	return &cobra.Command{
		Use: "bundles [ID]", Aliases: []string{"show"}, Short: "List sent and received bundles, or show one", Args: cobra.MaximumNArgs(1),
		Example: "  andon peers bundles\n  andon peers bundles x-1",
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return c.listBundles(cmd)
			}
			return term.Run(c.Command, cmd, ops.Call(ops.GetPeerBundle, args[0]), c.printBundle)
		},
	}
}

func (c *command) listBundles(cmd *cobra.Command) error {
	return term.List(c.Command, cmd, ops.Call(ops.ListPeerBundles), term.Listing[api.PeerBundleList, api.PeerBundle]{
		Items: func(list *api.PeerBundleList) *[]api.PeerBundle { return &list.Bundles },
		Empty: term.Textf("No bundles have been sent or received."),
		Head:  []string{"ID", "DIRECTION", "PEER", "TLP", "STATUS", "ABOUT", "TITLE"},
		Row: func(v *api.PeerBundle) []string {
			return []string{v.ID, v.Direction, v.Peer, v.TLP, advisory.DescribeStatus(v), cmp.Or(v.Case, v.Incident), c.Cut(v.Title, 60)}
		},
		Colors: []term.ColoredColumn{term.StatusColumn("STATUS")},
	})
}

func (c *command) printBundle(v *api.PeerBundle) error {
	c.Printf("%s  %s  %s\n", v.ID, v.Direction, term.Status(advisory.DescribeStatus(v)))
	c.row("Last attempt", v.DeliveryError)
	c.row("Incident", v.Incident)
	c.row("Case", v.Case)
	c.row("Applied as", strings.Join(v.Corrections, ", "))
	c.PrintBundleContents(v)
	switch {
	case v.Delivery == advisory.AsFile || v.Delivery == advisory.Failed:
		c.PrintNext(term.ExportBundle.On(v.ID, "-f", "FILE"))
	case v.Revoked && len(v.Corrections) > 0:
		c.Printf("The revocation did not lift your corrections.\n")
	case advisory.CanApply(v) && len(v.Corrections) == 0:
		c.PrintNext(applyBundle.On(v.ID, "--all", "--shadow", "--reason", "TEXT"))
	}
	return nil
}

func (c *command) exportBundleCmd() *cobra.Command {
	var file string
	cmd := &cobra.Command{
		Use: "export ID", Short: "Save the latest version of a bundle as a signed file", Args: term.Exactly(1),
		Example: "  andon peers export x-1 -f warning.json",
		RunE: func(cmd *cobra.Command, args []string) error {
			request := ops.Call(ops.ExportPeerBundle, args[0])
			return c.Save(file, func(w io.Writer) error { return c.Copy(cmd.Context(), request.Message, w) })
		},
	}
	cmd.Flags().StringVarP(&file, "file", "f", "", "file to create (default: standard output)")
	return cmd
}

func (c *command) importBundleCmd() *cobra.Command {
	return &cobra.Command{
		Use: "import FILE", Short: "Verify a peer's bundle and open a case for it", Args: term.Exactly(1),
		Example: "  andon peers import warning.json",
		RunE:    func(cmd *cobra.Command, args []string) error { return c.importBundle(cmd, args[0]) },
	}
}

// importBundle uploads a file byte for byte, so that the control plane judges it even if it is not valid JSON.
func (c *command) importBundle(cmd *cobra.Command, file string) error {
	data, err := bounded.ReadInput(file, c.Stdin, advisory.MaxEnvelope)
	if err != nil {
		return fmt.Errorf("cannot read the bundle: %w", err)
	}
	request := ops.SendJSON(ops.ImportPeerBundle, data)
	request.Message.Body = client.Upload{Body: bytes.NewReader(data), Size: int64(len(data))}
	return term.Run(c.Command, cmd, request, c.printBundle)
}

func (c *command) revokeBundleCmd() *cobra.Command {
	var in api.PeerRevocation
	cmd := &cobra.Command{
		Use: "revoke ID --reason TEXT", Short: "Tell a peer that a bundle no longer holds", Args: term.Exactly(1),
		Long:    "Tell a peer that a warning no longer holds. This needs no approval and cannot be undone.\nThe peer's corrections stay active.",
		Example: `  andon peers revoke x-1 --reason "the indicator also matches harmless prompts"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := c.Need(&in.Reason, "--reason", "why you are revoking the bundle"); err != nil {
				return err
			}
			return term.Run(c.Command, cmd, ops.Send(ops.RevokePeerBundle, in, args[0]), c.printBundle)
		},
	}
	term.RequireReason(cmd.Flags(), &in.Reason, "reason for your audit log; the peer does not get it")
	return cmd
}
