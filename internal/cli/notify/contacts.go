package notify

import (
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
)

func (c *command) contactsCmd() *cobra.Command {
	return term.Group("contacts", "The contacts of the plan, and whether they can be reached", c.contactsListCmd(), &cobra.Command{
		Use: "show NAME", Short: "Show a contact with its channels", Args: term.Exactly(1), Example: "  andon plan contacts show globex-desk",
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Show(c.Command, cmd, "/contacts/"+url.PathEscape(args[0]), c.printContact)
		},
	}, c.testCmd(), &cobra.Command{
		Use: "secret NAME", Short: "Print the secret that signs a contact's webhooks", Args: term.Exactly(1), Example: "  andon plan contacts secret globex-desk",
		Long: "Each contact has a secret of its own. Give it to the contact, who verifies notices with it (Standard Webhooks 1.0).\nA channel that names a secret in the plan is signed with that one instead.",
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Show(c.Command, cmd, "/contacts/"+url.PathEscape(args[0])+"/secret", func(s *api.ContactSecret) error {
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
		text = k.VerifiedAt.Format(time.DateOnly) + ", answered a test"
	case "plan":
		text = "never (declared " + k.VerifiedAt.Format(time.DateOnly) + ")"
	}
	if k.Due {
		text += "; test due"
	}
	return text
}

func (c *command) contactsListCmd() *cobra.Command {
	return &cobra.Command{
		Use: "ls", Aliases: []string{"list"}, Short: "List the contacts, with when they were verified", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return term.List(c.Command, cmd, "/contacts", "contacts", "no plan with contacts is in force; to begin with an example: andon plan init plan",
				[]string{"NAME", "AUDIENCE", "CHANNELS", "VERIFIED", "NOTE"}, func(k *api.Contact) []string {
					var kinds, notes []string
					for _, ch := range k.Channels {
						if kinds = append(kinds, ch.Kind); ch.Trouble != "" {
							notes = append(notes, ch.Kind+": "+ch.Trouble)
						}
					}
					return []string{k.Name, k.Audience, strings.Join(kinds, " "), verified(k), c.Cut(strings.Join(notes, "; "), 100)}
				})
		},
	}
}

func (c *command) printContact(k *api.Contact) error {
	c.Printf("%s\nverified: %s\n", strings.Join(append([]string{k.Name, k.Audience}, k.Orgs...), "  "), verified(k))
	rows := [][]string{{"CHANNEL", "ADDRESS", "ANSWERED", "NOTE"}}
	for _, ch := range k.Channels {
		if ch.Exercise {
			ch.Kind += " (exercises too)"
		}
		rows = append(rows, []string{ch.Kind, term.Dash(ch.Address), term.Until(ch.AnsweredAt, c.Now()), ch.Trouble})
	}
	term.Table(c.Stdout, rows)
	c.Printf("to test it: andon plan contacts test %s\n", k.Name)
	return nil
}

func (c *command) testCmd() *cobra.Command {
	var b api.ContactTest
	cmd := &cobra.Command{
		Use: "test [NAME…]", Short: "Send a test message; an answer verifies its channel", Example: "  andon plan contacts test globex-desk",
		Long: "Send a test message on every channel of the contacts; without names, of all that are due. A channel is verified when\nthe link in its message is used. After a phone call, record the answer with andon notices ack.",
		RunE: func(cmd *cobra.Command, args []string) error {
			b.Contacts = args
			return term.Send(c.Command, cmd, http.MethodPost, "/contact-tests", b, c.printNotice)
		},
	}
	cmd.Flags().StringVar(&b.Channel, "channel", "", "only channels of this `kind`, such as email")
	return cmd
}
