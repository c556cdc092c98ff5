package respond

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/bounded"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
)

// reportInGoodFaith is the assurance that a reporter reads before and after raising a concern.
const reportInGoodFaith = "Nobody is punished for raising a concern in good faith."

// maxConcernText is the most that is read of a text, in bytes; the control plane accepts 16 KiB.
const maxConcernText = 64 << 10

func (c *command) concernsCmd() *cobra.Command {
	cmd := term.Noun(kinds.Concern, "concerns", "Raise a concern as a staff member, anonymously if you wish",
		c.concernRaiseCmd(), c.concernStatusCmd(), c.concernReplyCmd(), c.concernListCmd(), c.concernShowCmd(), c.concernMoveCmd())
	cmd.Long = "Raise a concern about a problem that you have seen, or handle the concerns of other staff. Unless\nyou add --named, a concern is anonymous: no token is sent, and neither your name nor your IP address\nis stored. Keep the receipt, because you need it to see the outcome.\n\n" + reportInGoodFaith
	return cmd
}

// longText returns the value of --text, or standard input for "-".
func (c *command) longText(text string) (string, error) {
	if text != "-" {
		return text, nil
	}
	data, err := bounded.ReadAll("standard input", c.Stdin, maxConcernText)
	if err != nil {
		return "", fmt.Errorf("cannot read the text: %w", err)
	}
	return string(data), nil
}

func (c *command) concernRaiseCmd() *cobra.Command {
	var concern api.NewConcern
	cmd := &cobra.Command{
		Use: "raise --topic TOPIC --text TEXT", Short: "Raise a concern and get a receipt, which is shown only once", Args: term.NoneBelow,
		Example: `  andon signals concerns raise --topic dangerous_capability --about sim-large --text "…"
  andon signals concerns raise --topic process --text - < what-i-saw.txt`,
		RunE: func(cmd *cobra.Command, _ []string) error { return c.raiseConcern(cmd.Context(), concern) },
	}
	f := cmd.Flags()
	f.StringVar(&concern.Topic, "topic", "", "dangerous_capability, misuse, harm_to_people, loss_of_control, security, process, retaliation or other (required)")
	f.StringVar(&concern.Text, "text", "", "description of what you saw, or - for standard input (required)")
	f.StringVar(&concern.About, "about", "", "subject of the concern, such as a model, an incident or a team")
	f.StringVar(&concern.Contact, "contact", "", "your contact details (optional)")
	f.BoolVar(&concern.Named, "named", false, "attach your operator name instead of staying anonymous")
	return cmd
}

func (c *command) raiseConcern(ctx context.Context, concern api.NewConcern) error {
	if concern.Topic == "" || concern.Text == "" {
		example := term.WithShellText(raiseConcern.With("--topic", "other"), `--text "what you saw"`)
		return term.Usagef(example, "To raise a concern, give its category with --topic and describe it with --text.")
	}
	text, err := c.longText(concern.Text)
	if err != nil {
		return err
	}
	concern.Text = text
	connect := c.Nameless
	if concern.Named {
		connect = c.Client
	}
	cl, err := connect()
	if err != nil {
		return err
	}
	got, err := term.Do(ctx, cl, ops.Send(ops.RaiseConcern, concern))
	if err != nil {
		return err
	}
	if c.Output == "json" {
		return c.JSON(got)
	}
	c.Printf("%s\n%s\n%s\n", got.Receipt, term.Prose(got.Next), reportInGoodFaith)
	c.PrintNext(showConcernStatus.With("--receipt", got.Receipt))
	return nil
}

// receiptOf returns the receipt from the flag, from ANDON_RECEIPT, or from standard input for "-".
func (c *command) receiptOf(flag string) (string, error) {
	if flag == "" {
		flag = c.Getenv("ANDON_RECEIPT")
	}
	if flag == "" {
		return "", term.Usagef("Use --receipt cr_…, set ANDON_RECEIPT, or use --receipt - to read standard input.", "Provide the receipt that you got when you raised the concern.")
	}
	text, err := c.longText(flag)
	return strings.TrimSpace(text), err
}

func (c *command) concernStatusCmd() *cobra.Command {
	var receipt string
	cmd := &cobra.Command{
		Use: "status --receipt RECEIPT", Short: "Show the status of your concern and any replies", Args: term.NoneBelow,
		Example: "  andon signals concerns status --receipt 7Q2M-RKXP",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return c.sendAsReporter(cmd.Context(), ops.GetConcernStatus, receipt, "")
		},
	}
	cmd.Flags().StringVar(&receipt, "receipt", "", "receipt for your concern, or - for standard input (ANDON_RECEIPT)")
	return cmd
}

func (c *command) concernReplyCmd() *cobra.Command {
	var receipt, text string
	cmd := &cobra.Command{
		Use: "reply --receipt RECEIPT --text TEXT", Short: "Add a message to your concern, reopening it if it is closed", Args: term.NoneBelow,
		Example: `  andon signals concerns reply --receipt 7Q2M-RKXP --text "it happened again"`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if text == "" {
				return term.Usagef(`Add --text "your message".`, "Your reply to the concern has no text.")
			}
			text, err := c.longText(text)
			if err != nil {
				return err
			}
			return c.sendAsReporter(cmd.Context(), ops.ReplyToConcern, receipt, text)
		},
	}
	cmd.Flags().StringVar(&receipt, "receipt", "", "receipt for your concern (ANDON_RECEIPT)")
	cmd.Flags().StringVar(&text, "text", "", "message to add, or - for standard input (required)")
	return cmd
}

// sendAsReporter sends a request with a receipt instead of a token, and prints the status of the concern.
func (c *command) sendAsReporter(ctx context.Context, op ops.Op[api.WithReceipt, api.ConcernStatus], receipt, text string) error {
	receipt, err := c.receiptOf(receipt)
	if err != nil {
		return err
	}
	cl, err := c.Nameless()
	if err != nil {
		return err
	}
	request := ops.Send(op, api.WithReceipt{Receipt: receipt, Text: text})
	var k api.Concern // The JSON output has all fields of a concern, not only those of its status.
	if err := request.Message.Do(ctx, &cl.Client, &k); err != nil {
		return err
	}
	if c.Output == "json" {
		return c.JSON(k)
	}
	c.Printf("%s  raised %s, updated %s\n", strings.ReplaceAll(k.State, "_", " "), words.Until(k.Raised, c.Now()), words.Until(k.Changed, c.Now()))
	c.printSaid(&k)
	return nil
}

func (c *command) printSaid(k *api.Concern) {
	for _, m := range k.Messages {
		text := m.Text
		if m.Erased {
			text = "(erased)"
		}
		who := cmp.Or(m.By, m.From)
		if m.State != "" {
			who += ", " + strings.ReplaceAll(m.State, "_", " ")
		}
		c.Printf("  %s (%s): %s\n", who, words.Until(m.At, c.Now()), text)
	}
}

func (c *command) concernListCmd() *cobra.Command {
	var state string
	cmd := &cobra.Command{
		Use: "list", Short: "List the concerns that staff have raised (for auditors)", Example: "  andon signals concerns list --state open", Args: term.NoneBelow,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return term.Run(c.Command, cmd, ops.Call(ops.ListConcerns).With("state", state), c.printConcerns)
		},
	}
	cmd.Flags().StringVar(&state, "state", "", "show only concerns in this state, or \"open\" for all that are not closed")
	return cmd
}

func (c *command) printConcerns(list *api.ConcernList) error {
	rows := [][]string{{"ID", "RAISED", "STATE", "TOPIC", "REPORTER"}}
	for _, k := range list.Concerns {
		state := strings.ReplaceAll(k.State, "_", " ")
		rows = append(rows, []string{k.ID, words.Until(k.Raised, c.Now()), state, k.Topic, cmp.Or(k.By, "anonymous")})
	}
	if len(list.Concerns) > 0 {
		term.Table(c.Stdout, rows)
	}
	c.Printf("%s still open.\n", words.Plural(int64(list.Open), "concern"))
	if list.Next != "" {
		c.Printf("Older concerns are not shown. To list them, use the API with ?after=%s.\n", list.Next)
	}
	return nil
}

func (c *command) printConcern(k *api.Concern) {
	c.Printf("%s  %s  %s  raised %s\n", k.ID, strings.ReplaceAll(k.State, "_", " "), k.Topic, words.Until(k.Raised, c.Now()))
	if k.About != "" {
		c.Printf("  Subject: %s\n", k.About)
	}
	if k.Contact != "" {
		c.Printf("  Contact: %s\n", k.Contact)
	}
	if k.Erased {
		c.Printf("  Parts of this concern were erased.\n")
	}
	c.PrintQuoted(k.Text)
	c.printSaid(k)
}

func (c *command) concernShowCmd() *cobra.Command {
	return &cobra.Command{
		Use: "show ID", Short: "Show a concern and its messages (for auditors)", Args: term.Exactly(1),
		Example: "  andon signals concerns show k-2",
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Run(c.Command, cmd, ops.Call(ops.GetConcern, args[0]), func(k *api.Concern) error {
				c.printConcern(k)
				c.PrintNext(moveConcern.On(k.ID, "acknowledged"))
				return nil
			})
		},
	}
}

func (c *command) concernMoveCmd() *cobra.Command {
	var message string
	cmd := &cobra.Command{
		Use: "move ID [STATE] --message TEXT", Short: "Change a concern's state or reply to the person who raised it",
		Long: `Change a concern's state, or reply to the person who raised it. STATE is acknowledged, looking,
acted_on, no_action or referred.`,
		Example: `  andon signals concerns move k-2 looking --message "We are investigating."`,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) != 1 && len(args) != 2 {
				return term.Misusef(cmd, "Give the concern's ID and, optionally, its new state: acknowledged, looking, acted_on, no_action or referred.")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error { return c.moveConcern(cmd, args, message) },
	}
	cmd.Flags().StringVar(&message, "message", "", "message to the person who raised the concern, or - for standard input (required to close it)")
	return cmd
}

func (c *command) moveConcern(cmd *cobra.Command, args []string, message string) error {
	message, err := c.longText(message)
	if err != nil {
		return err
	}
	move := api.ConcernMove{Message: message}
	if len(args) == 2 {
		move.State = strings.ReplaceAll(args[1], "-", "_")
	}
	return term.Run(c.Command, cmd, ops.Send(ops.MoveConcern, move, args[0]), func(k *api.Concern) error {
		c.printConcern(k)
		return nil
	})
}
