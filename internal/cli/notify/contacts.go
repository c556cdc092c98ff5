package notify

import (
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

var testContacts = words.NewVerb("contact.test", "plan", "contacts", "test")

func (c *command) contactsCmd() *cobra.Command {
	return term.Noun(nil, "contacts", "List your plan's contacts and test that notices reach them", c.contactsListCmd(), &cobra.Command{
		Use: "show NAME", Short: "Show a contact with its channels", Args: term.Exactly(1), Example: "  andon plan contacts show globex-desk",
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Run(c.Command, cmd, ops.Call(ops.GetContact, args[0]), c.printContact)
		},
	}, c.testCmd(), &cobra.Command{
		Use: "secret NAME", Short: "Print the secret that signs a contact's webhooks", Args: term.Exactly(1), Example: "  andon plan contacts secret globex-desk",
		Long: "Print a contact's webhook signing secret. Give it to the contact so that they can verify your\nnotices (Standard Webhooks 1.0). Each contact has a different secret. If a channel names its own\nsecret in the plan, Andon signs with that secret instead.",
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Run(c.Command, cmd, ops.Call(ops.GetContactSecret, args[0]), func(s *api.ContactSecret) error {
				c.Printf("%s\n", s.Secret)
				return nil
			})
		},
	})
}

// verified says when and how a contact was verified.
func verified(k *api.Contact) string {
	text := "never"
	switch k.VerifiedBy {
	case "answer":
		text = k.VerifiedAt.Format(time.DateOnly) + ", acknowledged a test"
	case "plan":
		text = "never (the plan says " + k.VerifiedAt.Format(time.DateOnly) + ")"
	}
	if k.Due {
		text += "; test due"
	}
	return text
}

func (c *command) contactsListCmd() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List contacts and when each was last verified", Example: "  andon plan contacts list", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return c.listContacts(cmd) },
	}
}

func (c *command) listContacts(cmd *cobra.Command) error {
	return term.List(c.Command, cmd, ops.Call(ops.ListContacts), term.Listing[api.ContactList, api.Contact]{
		Items: func(list *api.ContactList) *[]api.Contact { return &list.Contacts },
		Empty: term.Textf("No contacts found. Contacts come from your plan. If you have no plan yet, run: %s", words.FirstPlan()),
		Head:  []string{"NAME", "AUDIENCE", "CHANNELS", "VERIFIED", "NOTE"},
		Row:   c.formatContactRow,
	})
}

func (c *command) formatContactRow(k *api.Contact) []string {
	var kinds, notes []string
	for _, ch := range k.Channels {
		kinds = append(kinds, ch.Kind)
		if ch.Trouble != "" {
			notes = append(notes, ch.Kind+": "+ch.Trouble)
		}
	}
	return []string{k.Name, k.Audience, strings.Join(kinds, " "), verified(k), c.Cut(strings.Join(notes, "; "), 100)}
}

func (c *command) printContact(k *api.Contact) error {
	c.Printf("%s\nVerified: %s\n", strings.Join(append([]string{k.Name, k.Audience}, k.Orgs...), "  "), verified(k))
	rows := [][]string{{"CHANNEL", "ADDRESS", "ACKNOWLEDGED", "NOTE"}}
	for _, ch := range k.Channels {
		if ch.Exercise {
			ch.Kind += " (also for exercises)"
		}
		rows = append(rows, []string{ch.Kind, term.Dash(ch.Address), words.Until(ch.AnsweredAt, c.Now()), ch.Trouble})
	}
	term.Table(c.Stdout, rows)
	c.PrintNext(testContacts.With(k.Name))
	return nil
}

func (c *command) testCmd() *cobra.Command {
	var b api.ContactTest
	cmd := &cobra.Command{
		Use: "test [NAME…]", Short: "Send a test notice to verify contacts' addresses", Example: "  andon plan contacts test globex-desk",
		Long: "Check that notices reach your contacts by sending a test on each of their channels. Without names,\nAndon tests every contact that is due. A channel is verified when the recipient confirms through the\nlink in the message. To verify a phone number, call it and then run \"andon notices ack\".",
		RunE: func(cmd *cobra.Command, args []string) error {
			b.Contacts = args
			return term.Run(c.Command, cmd, ops.Send(ops.TestContacts, b), c.printNotice)
		},
	}
	cmd.Flags().StringVar(&b.Channel, "channel", "", "test only channels of this `kind`, such as email")
	return cmd
}
