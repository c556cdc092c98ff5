// Package filings has the commands for regulatory reports.
package filings

import (
	"io"
	"slices"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/domain/execution/filing"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
)

var (
	decideRegime   = words.NewVerb("filing.decide", "filings", "decide")
	confirmField   = words.NewVerb("filing.confirm_field", "filings", "confirm")
	finalizeFiling = words.NewVerb("filing.finalize", "filings", "finalize")
	exportFiling   = words.NewVerb("filing.export", "filings", "export")
	recordSent     = words.NewVerb("filing.record_sent", "filings", "sent")
)

type command struct{ *term.Command }

// New returns the command andon filings.
func New(t *term.Command) *cobra.Command {
	c := &command{t}
	list := c.listCmd()
	cmd := term.Noun(kinds.Filing, "filings", "Draft reports to authorities and track their deadlines",
		list, c.showCmd(), c.createCmd(), c.regimesCmd(), c.decideCmd(), c.writeCmd(), c.confirmCmd(), c.finalizeCmd(), c.exportCmd(), c.sentCmd(), c.amendCmd())
	cmd.Long = `Find out whether an incident must be reported to an authority. From the incident's harm, Andon names
the laws that could apply and their deadlines, and drafts the reports. If your plan lists a law, it does
so automatically. You complete a draft, have it approved, submit it, and record that you did.
Andon never sends a filing, and gives no legal advice.`
	cmd.Example = "  andon filings --incident i-1\n  andon filings show f-1\n  andon filings finalize f-1"
	cmd.Flags().AddFlagSet(list.Flags())
	return cmd
}

func (c *command) listCmd() *cobra.Command {
	var incident string
	cmd := &cobra.Command{
		Use: "list", Short: "List filings, earliest deadline first", Args: cobra.NoArgs,
		Example: "  andon filings list --incident i-1",
		RunE: func(cmd *cobra.Command, _ []string) error {
			request := ops.Call(ops.ListFilings).With("incident", incident).WithFlag("brief", c.Output != "json")
			return term.Run(c.Command, cmd, request, func(list *api.FilingList) error {
				c.printList(list, incident)
				c.printOtherSteps(list)
				return nil
			})
		},
	}
	cmd.Flags().StringVar(&incident, "incident", "", "list only the filings of the incident with this `ID`")
	return cmd
}

func (c *command) createCmd() *cobra.Command {
	return &cobra.Command{
		Use: "create INCIDENT REGIME", Short: "Draft an incident's reports under a law, before you know whether it applies", Args: term.Exactly(2),
		Long: `Draft the reports that a regime requires for an incident, and start tracking their deadlines. You need
no plan. If the law turns out not to apply, record that with "andon filings decide".`,
		Example: "  andon filings create i-1 eu-gdpr",
		RunE: func(cmd *cobra.Command, args []string) error {
			request := ops.Send(ops.DecideRegime, api.RegimeAnswer{Answer: filing.Undecided}, args[0], args[1])
			return term.Run(c.Command, cmd, request, func(list *api.FilingList) error {
				if len(list.Filings) == 0 {
					c.Printf("No report under %s is due yet. Andon drafts one when its deadline starts.\n", filing.NameLaw(args[1]))
				}
				c.printTable(list)
				c.printOtherSteps(list)
				c.printFirstDeadline(list)
				return nil
			})
		},
	}
}

func (c *command) showCmd() *cobra.Command {
	return &cobra.Command{
		Use: "show ID", Short: "Show a filing with its deadline and fields", Args: term.Exactly(1),
		Example: "  andon filings show f-1",
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Run(c.Command, cmd, ops.Call(ops.GetFiling, args[0]), c.printFiling)
		},
	}
}

func (c *command) regimesCmd() *cobra.Command {
	return &cobra.Command{
		Use: "regimes", Short: "List the reporting regimes with their deadlines and sources", Args: cobra.NoArgs,
		Example: "  andon filings regimes",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return term.Run(c.Command, cmd, ops.Call(ops.ListRegimes), c.printRegimes)
		},
	}
}

func (c *command) decideCmd() *cobra.Command {
	var reason string
	cmd := &cobra.Command{
		Use: "decide INCIDENT REGIME yes|no", Short: "Record whether a regime applies to an incident", Args: term.Exactly(3),
		Long: `Record whether an incident must be reported under a regime, such as the GDPR.

The answer yes creates the regime's filings, even if it is not in your plan. The answer no stops
their deadlines once it is approved, until the incident gets another of the regime's harms.
For periodic summaries, give none as the incident.`,
		Example: `  andon filings decide i-1 eu-gdpr yes --reason "Names of customers were exposed"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			request := ops.Send(ops.DecideRegime, api.RegimeAnswer{Answer: args[2], Reason: reason}, args[0], args[1])
			return term.Run(c.Command, cmd, request, func(list *api.FilingList) error {
				c.Printf("Recorded the answer %s for %s.\n", args[2], filing.NameLaw(args[1]))
				c.printTable(list)
				c.printOtherSteps(list)
				c.printFirstDeadline(list)
				return nil
			})
		},
	}
	cmd.Flags().StringVar(&reason, "reason", "", "why the regime applies or does not; with yes, some filings quote it to the authority (required)")
	return cmd
}

func (c *command) writeCmd() *cobra.Command {
	return &cobra.Command{
		Use: "write ID FIELD TEXT", Short: "Write one field of a filing", Args: term.Exactly(3),
		Long:    "Write one field of a filing, such as its description or contact.\n\nYour text replaces what Andon filled in, and an empty text restores it. An approved filing becomes\na draft again. A text can have up to 200,000 bytes.",
		Example: `  andon filings write f-1 contact "privacy@acme.example"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			field := api.FilingText{Name: args[1], Text: args[2]}
			return term.Run(c.Command, cmd, ops.Send(ops.WriteFilingField, field, args[0]), c.printState)
		},
	}
}

func (c *command) confirmCmd() *cobra.Command {
	return &cobra.Command{
		Use: "confirm ID FIELD", Short: "Confirm the counts that Andon has filled into a field", Args: term.Exactly(2),
		Long: `Confirm that you have checked the counts in a field, such as who was affected.

The filing then reports them as known, and still says which period the records cover. It keeps them
when gateways delete their records, and so do later reports. To count again, write an empty text.`,
		Example: "  andon filings confirm f-1 affected",
		RunE: func(cmd *cobra.Command, args []string) error {
			field := api.FilingText{Name: args[1], Confirm: true}
			return term.Run(c.Command, cmd, ops.Send(ops.WriteFilingField, field, args[0]), func(v *api.Filing) error {
				c.printField(v, slicesx.Find(v.Fields, func(f api.FilingField) bool { return f.Name == field.Name }))
				c.Printf("\n")
				return c.printState(v)
			})
		},
	}
}

func (c *command) finalizeCmd() *cobra.Command {
	return &cobra.Command{
		Use: "finalize ID", Short: "Request approval of a filing, which freezes its document", Args: term.Exactly(1),
		Long:    "Request approval of a filing, which freezes its document so that you can submit it.\n\nOnce approved, the document is stored as evidence, with and without redactions. A missing field\nreads \"Not yet known\", and prevents finalizing only if the regime marks it as required.\nA filing for a public database must also pass the disclosure check.",
		Example: "  andon filings finalize f-1",
		RunE: func(cmd *cobra.Command, args []string) error {
			var printed []string
			if c.Output != "json" {
				printed = c.warnOfGaps(cmd.Context(), args[0])
			}
			return term.Run(c.Command, cmd, ops.Call(ops.FinalizeFiling, args[0]), func(v *api.Filing) error {
				v.Warnings = slices.DeleteFunc(v.Warnings, func(w string) bool { return slices.Contains(printed, w) })
				return c.printState(v)
			})
		},
	}
}

func (c *command) amendCmd() *cobra.Command {
	return &cobra.Command{
		Use: "amend ID", Short: "Create a draft that corrects a sent filing", Args: term.Exactly(1),
		Example: "  andon filings amend f-1",
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Run(c.Command, cmd, ops.Call(ops.AmendFiling, args[0]), c.printState)
		},
	}
}

func (c *command) sentCmd() *cobra.Command {
	var at string
	var receipt api.FilingReceipt
	cmd := &cobra.Command{
		Use: "sent ID", Short: "Record that you have submitted an approved filing", Args: term.Exactly(1),
		Long:    "Record that you submitted a filing to the authority. Andon submits nothing itself.\n\nThis command stops the deadline. Check --at, because the time cannot be changed afterwards.\nTo add the reference or the receipt later, repeat it without --at.",
		Example: "  andon filings sent f-1 --reference DPA-2291",
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if at != "" {
				receipt.At, err = term.Past("--at", at, c.Now())
				if err != nil {
					return err
				}
			}
			return term.Run(c.Command, cmd, ops.Send(ops.RecordFilingSent, receipt, args[0]), func(v *api.Filing) error {
				err := c.printState(v)
				c.printFollowUp(cmd.Context(), v)
				return err
			})
		},
	}
	cmd.Flags().StringVar(&at, "at", "", "the `time` at which you submitted the filing (default: now)")
	cmd.Flags().StringVar(&receipt.Reference, "reference", "", "the recipient's reference number")
	cmd.Flags().StringVar(&receipt.Attachment, "attachment", "", "the `ID` of the incident's attachment that holds the receipt")
	return cmd
}

func (c *command) exportCmd() *cobra.Command {
	var format, file string
	var unredacted bool
	cmd := &cobra.Command{
		Use: "export ID", Short: "Export a filing as its recipient reads it", Args: term.Exactly(1),
		Example: "  andon filings export f-1 -f f-1.md",
		RunE: func(cmd *cobra.Command, args []string) error {
			format, err := c.ChooseFormat(format, file, "markdown", "json")
			if err != nil {
				return err
			}
			request := ops.Call(ops.ExportFiling, args[0]).With("format", format).WithFlag("unredacted", unredacted)
			return c.Save(file, func(w io.Writer) error { return c.Copy(cmd.Context(), request.Message, w) })
		},
	}
	cmd.Flags().StringVar(&format, "format", "", "markdown or json (default: from the file extension, or markdown)")
	cmd.Flags().BoolVar(&unredacted, "unredacted", false, "apply no redactions")
	cmd.Flags().StringVarP(&file, "file", "f", "", "write to this new `file` instead of standard output")
	return cmd
}
