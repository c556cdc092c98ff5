package respond

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
)

// reportInGoodFaith is the assurance that a reporter reads before and after raising a concern.
const reportInGoodFaith = "A report in good faith is never punished."

// maxConcernText is the most that is read of a text, in bytes; the control plane accepts 16 KiB.
const maxConcernText = 64 << 10

func (c *command) concernCmds() []*cobra.Command {
	cmd := term.Group("concern", "Report that something is wrong, anonymously if you wish",
		c.concernRaiseCmd(), c.concernStatusCmd(), c.concernReplyCmd(), c.concernListCmd(), c.concernShowCmd(), c.concernMoveCmd())
	cmd.Long = "Anyone who sees that something is wrong can report it here. Without --named the report is anonymous: no token is sent, and\nneither name nor address is stored. Keep the receipt: you need it to see the outcome.\n\n" + reportInGoodFaith
	return []*cobra.Command{cmd}
}

// longText returns the value of --text, or standard input for "-".
func (c *command) longText(text string) (string, error) {
	if text != "-" {
		return text, nil
	}
	data, err := io.ReadAll(io.LimitReader(c.Stdin, maxConcernText))
	if err != nil {
		return "", fmt.Errorf("read text: %w", err)
	}
	return string(data), nil
}

func (c *command) concernRaiseCmd() *cobra.Command {
	var topic, text, about, contact string
	var named bool
	cmd := &cobra.Command{
		Use: "raise --topic TOPIC --text TEXT", Short: "Raise a concern; the receipt is shown once", Args: term.NoneBelow,
		Example: `  andon signals concerns raise --topic dangerous_capability --about sim-large --text "…"
  andon signals concerns raise --topic process --text - < what-i-saw.txt`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if topic == "" || text == "" {
				return term.Usagef(`andon signals concerns raise --topic other --text "what you saw"`, "--topic and --text are needed")
			}
			text, err := c.longText(text)
			if err != nil {
				return err
			}
			find := c.Nameless
			if named {
				find = c.Client
			}
			cl, err := find()
			if err != nil {
				return err
			}
			var got api.ConcernReceipt
			body := map[string]any{"topic": topic, "text": text, "about": about, "contact": contact, "named": named}
			if err := cl.Do(cmd.Context(), http.MethodPost, "/concerns", nil, body, &got); err != nil {
				return err
			}
			if c.Output == "json" {
				return c.JSON(got)
			}
			c.Printf("%s\n%s\n%s\nlook: andon signals concerns status --receipt %s\n", got.Receipt, got.Next, reportInGoodFaith, got.Receipt)
			return nil
		},
	}
	f := cmd.Flags()
	f.StringVar(&topic, "topic", "", "dangerous_capability, misuse, harm_to_people, loss_of_control, security, process, retaliation or other (required)")
	f.StringVar(&text, "text", "", "what you saw; - reads it from standard input (required)")
	f.StringVar(&about, "about", "", "what it concerns: a model, an incident, a function")
	f.StringVar(&contact, "contact", "", "how to reach you, if you wish")
	f.BoolVar(&named, "named", false, "report with your operator's name")
	return cmd
}

// receiptOf returns the receipt from the flag, from ANDON_RECEIPT, or from standard input for "-".
func (c *command) receiptOf(flag string) (string, error) {
	if flag == "" {
		flag = c.Getenv("ANDON_RECEIPT")
	}
	if flag == "" {
		return "", term.Usagef("--receipt cr_…, ANDON_RECEIPT, or --receipt - to read it from standard input", "a receipt is needed")
	}
	text, err := c.longText(flag)
	return strings.TrimSpace(text), err
}

func (c *command) concernStatusCmd() *cobra.Command {
	var receipt string
	cmd := &cobra.Command{
		Use: "status --receipt RECEIPT", Short: "Show the state of a concern and the replies", Args: term.NoneBelow,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return c.asReporter(cmd, receipt, "/concerns/status", "")
		},
	}
	cmd.Flags().StringVar(&receipt, "receipt", "", "receipt of the concern (ANDON_RECEIPT; - reads it from standard input)")
	return cmd
}

func (c *command) concernReplyCmd() *cobra.Command {
	var receipt, text string
	cmd := &cobra.Command{
		Use: "reply --receipt RECEIPT --text TEXT", Short: "Add to a concern; this reopens a closed one", Args: term.NoneBelow,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if text == "" {
				return term.Usagef(`--text "…"`, "--text is needed")
			}
			text, err := c.longText(text)
			if err != nil {
				return err
			}
			return c.asReporter(cmd, receipt, "/concerns/reply", text)
		},
	}
	cmd.Flags().StringVar(&receipt, "receipt", "", "receipt of the concern (ANDON_RECEIPT)")
	cmd.Flags().StringVar(&text, "text", "", "text to add; - reads it from standard input (required)")
	return cmd
}

func (c *command) asReporter(cmd *cobra.Command, receipt, path, text string) error {
	receipt, err := c.receiptOf(receipt)
	if err != nil {
		return err
	}
	cl, err := c.Nameless()
	if err != nil {
		return err
	}
	body := map[string]string{"receipt": receipt}
	if text != "" {
		body["text"] = text
	}
	var k api.Concern
	if err := cl.Do(cmd.Context(), http.MethodPost, path, nil, body, &k); err != nil {
		return err
	}
	if c.Output == "json" {
		return c.JSON(k)
	}
	c.Printf("%s  raised %s, changed %s\n", strings.ReplaceAll(k.State, "_", " "), term.Until(k.Raised, c.Now()), term.Until(k.Changed, c.Now()))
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
		c.Printf("  %s (%s): %s\n", who, term.Until(m.At, c.Now()), text)
	}
}

func (c *command) concernListCmd() *cobra.Command {
	var state string
	cmd := &cobra.Command{
		Use: "ls", Short: "List concerns, for auditors", Args: term.NoneBelow,
		RunE: func(cmd *cobra.Command, _ []string) error {
			query := ""
			if state != "" {
				query = "?state=" + url.QueryEscape(state)
			}
			return term.Show(c.Command, cmd, "/concerns"+query, func(got *api.ConcernList) error {
				rows := [][]string{{"ID", "RAISED", "STATE", "TOPIC", "BY"}}
				for _, k := range got.Concerns {
					by := cmp.Or(k.By, "anonymous")
					rows = append(rows, []string{k.ID, term.Until(k.Raised, c.Now()), strings.ReplaceAll(k.State, "_", " "), k.Topic, by})
				}
				if len(rows) > 1 {
					term.Table(c.Stdout, rows)
				}
				c.Printf("%s open\n", term.Plural(int64(got.Open), "concern"))
				if got.Next != "" {
					c.Printf("there are older ones; -o json and ?after=%s lead on\n", got.Next)
				}
				return nil
			})
		},
	}
	cmd.Flags().StringVar(&state, "state", "", "only concerns in this state; open for all that are not closed")
	return cmd
}

func (c *command) printConcern(k *api.Concern) {
	c.Printf("%s  %s  %s  raised %s\n", k.ID, strings.ReplaceAll(k.State, "_", " "), k.Topic, term.Until(k.Raised, c.Now()))
	if k.About != "" {
		c.Printf("  about %s\n", k.About)
	}
	if k.Contact != "" {
		c.Printf("  contact %s\n", k.Contact)
	}
	if k.Erased {
		c.Printf("  parts of it were erased\n")
	}
	c.PrintQuoted(k.Text)
	c.printSaid(k)
}

func (c *command) concernShowCmd() *cobra.Command {
	return &cobra.Command{
		Use: "show ID", Short: "Show a concern with all messages, for auditors", Args: term.Exactly(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Show(c.Command, cmd, "/concerns/"+url.PathEscape(args[0]), func(k *api.Concern) error {
				c.printConcern(k)
				c.Printf("next: andon signals concerns move %s acknowledged\n", k.ID)
				return nil
			})
		},
	}
}

func (c *command) concernMoveCmd() *cobra.Command {
	var message string
	cmd := &cobra.Command{
		Use: "move ID [STATE] --message TEXT", Short: "Change the state of a concern, or send its reporter a message",
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) != 1 && len(args) != 2 {
				return term.Misusef(cmd, "give an id, and a state: acknowledged, looking, acted_on, no_action or referred")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			var err error
			body := map[string]string{}
			if len(args) == 2 {
				body["state"] = strings.ReplaceAll(args[1], "-", "_")
			}
			if message != "" {
				if body["message"], err = c.longText(message); err != nil {
					return err
				}
			}
			return term.Send(c.Command, cmd, http.MethodPost, "/concerns/"+url.PathEscape(args[0]), body, func(k *api.Concern) error {
				c.printConcern(k)
				return nil
			})
		},
	}
	cmd.Flags().StringVar(&message, "message", "", "message to the reporter; required to close the concern; - reads it from standard input")
	return cmd
}
