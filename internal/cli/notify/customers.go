package notify

import (
	"cmp"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
)

var (
	createCustomerContact = words.NewVerb("customer_contact.create", "callers", "contacts", "create")
	deleteCustomerContact = words.NewVerb("customer_contact.delete", "callers", "contacts", "delete")
)

// suggestContact returns the command that adds a contact for a customer.
func suggestContact(org string) *words.Action {
	return createCustomerContact.With("--org", org, "--email", "ADDRESS")
}

func (c *command) customerContactsCmd() *cobra.Command {
	list := c.listCustomerContactsCmd()
	cmd := term.Noun(kinds.CustomerContact, "contacts", "Manage the email addresses at which customers get notices",
		list, c.showCustomerContactCmd(), c.createCustomerContactCmd(), c.deleteCustomerContactCmd())
	cmd.Long = `Keep an email address for each customer, without a plan. When a correction affects a customer, Andon
drafts a notice to its contacts for you to approve. Contacts with other channels belong in your plan.`
	cmd.Example = "  andon callers contacts create --org acme --email desk@acme.example\n  andon callers contacts --org acme"
	cmd.Flags().AddFlagSet(list.Flags())
	return cmd
}

func (c *command) listCustomerContactsCmd() *cobra.Command {
	var org string
	cmd := &cobra.Command{
		Use: "list", Short: "List your customers' contacts", Args: cobra.NoArgs, Example: "  andon callers contacts list --org acme",
		RunE: func(cmd *cobra.Command, _ []string) error { return c.listCustomerContacts(cmd, org) },
	}
	cmd.Flags().StringVar(&org, "org", "", "list only the contacts of this `organization`")
	return cmd
}

func (c *command) listCustomerContacts(cmd *cobra.Command, org string) error {
	request := ops.Call(ops.ListCustomerContacts).With("org", org)
	return term.List(c.Command, cmd, request, term.Listing[api.CustomerContactList, api.CustomerContact]{
		Items: func(list *api.CustomerContactList) *[]api.CustomerContact { return &list.Contacts },
		Empty: term.Textf("No customer contacts found. To add one: %s", suggestContact(cmp.Or(org, "NAME"))),
		Head:  []string{"ID", "ORG", "EMAIL", "CREATED"},
		Row: func(k *api.CustomerContact) []string {
			return []string{k.ID, k.Org, cmp.Or(k.Email, "(erased)"), words.Until(k.CreatedAt, c.Now())}
		},
	})
}

func (c *command) showCustomerContactCmd() *cobra.Command {
	return &cobra.Command{
		Use: "show ID", Short: "Show a customer's contact", Args: term.Exactly(1), Example: "  andon callers contacts show cc-1",
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Run(c.Command, cmd, ops.Call(ops.GetCustomerContact, args[0]), c.printCustomerContact)
		},
	}
}

func (c *command) printCustomerContact(k *api.CustomerContact) error {
	c.Printf("%s  %s  %s\n", k.ID, k.Org, cmp.Or(k.Email, "(erased)"))
	c.Printf("Added %s by %s.\n", words.Until(k.CreatedAt, c.Now()), api.LabelInSentences(k.CreatedBy))
	if !k.DeletedAt.IsZero() {
		c.Printf("Deleted %s.\n", words.Until(k.DeletedAt, c.Now()))
	}
	c.offerErasure(k)
	return nil
}

func (c *command) offerErasure(k *api.CustomerContact) {
	if k.Personal != "" {
		c.Printf("To erase the address from the audit log: %s\n", term.ErasePersonalData.On(k.Personal))
	}
}

func (c *command) createCustomerContactCmd() *cobra.Command {
	var contact api.NewCustomerContact
	cmd := &cobra.Command{
		Use: "create", Short: "Add an email address at which a customer gets notices", Args: cobra.NoArgs,
		Long:    "Add a contact for a customer. It gets the notices to customers whenever a correction affects\nits organization. An organization can have 20 contacts.",
		Example: "  andon callers contacts create --org acme --email desk@acme.example",
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.createCustomerContact(cmd, contact) },
	}
	cmd.Flags().StringVar(&contact.Org, "org", "", "the customer's `organization`, as its API keys name it (required)")
	cmd.Flags().StringVar(&contact.Email, "email", "", "the email `address` (required)")
	return cmd
}

func (c *command) createCustomerContact(cmd *cobra.Command, contact api.NewCustomerContact) error {
	if err := c.Need(&contact.Org, "--org", "the customer's organization"); err != nil {
		return err
	}
	if err := c.Need(&contact.Email, "--email", "the address for notices"); err != nil {
		return err
	}
	return term.Run(c.Command, cmd, ops.Send(ops.CreateCustomerContact, contact), func(k *api.CustomerContact) error {
		c.Printf("Added contact %s. Notices for %s now go to %s.\n", k.ID, k.Org, k.Email)
		if k.NeedsMailServer {
			c.Printf("%s", describeMailSetup("Andon cannot send emails yet"))
		}
		c.PrintUndo(deleteCustomerContact.On(k.ID))
		return nil
	})
}

func (c *command) deleteCustomerContactCmd() *cobra.Command {
	return &cobra.Command{
		Use: "delete ID", Short: "Delete a customer's contact, so that it gets no more notices", Args: term.Exactly(1),
		Example: "  andon callers contacts delete cc-1",
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Run(c.Command, cmd, ops.Call(ops.DeleteCustomerContact, args[0]), func(k *api.CustomerContact) error {
				c.Printf("Deleted contact %s of %s. It gets no more notices, not even about current incidents.\n", k.ID, k.Org)
				c.offerErasure(k)
				return nil
			})
		},
	}
}

// describeMailSetup warns that no mail server is configured, and says how to add one. problem begins the warning.
func describeMailSetup(problem string) term.Text {
	const settings = `  control:
    notices:
      smtp: {server: "mail.example.com:587", from: andon@example.com, username: andon, password: "${SMTP_PASSWORD}"}`
	return term.Textf("%s %s, because no mail server is configured. Add yours to andon.yaml:\n%s\n"+
		"Then reload the configuration. Andon sends the emails that have been waiting for up to three days.\n", term.Warning, problem, term.Lines(settings))
}
