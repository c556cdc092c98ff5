package prepare

import (
	"cmp"
	"context"
	"errors"
	"io"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/correction"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

var showTerms = words.NewVerb("terms.show", "callers", "terms")

type termsOptions struct {
	key, org, accept   string
	draft, acceptances bool
}

func (c *command) termsCmd() *cobra.Command {
	var o termsOptions
	cmd := &cobra.Command{
		Use: "terms", Short: "Show, draft or accept the terms for restricting customers", Args: term.NoneBelow,
		Long: `Show which corrections customers can expect, with what notice and fallback. Without --key or --org,
you get the standard terms, which apply to a customer that has none of its own in the plan.

With --draft, Andon writes the terms as contract wording in Markdown. The draft is not legal advice.

A customer accepts its terms with --accept and one of its API keys, and the audit log records that.
The version changes only when the plan changes that customer's corrections, notice periods or
fallbacks. The plan check warns about each customer that has not accepted its current version.

You need to log in only for --org and --acceptances.`,
		Example: `  andon callers terms
  andon callers terms --draft --org acme > acme-terms.md
  andon callers terms --key "$ANDON_CALLER_KEY"
  andon callers terms --accept 3f9a1c07be52 --key "$ANDON_CALLER_KEY"
  andon callers terms --acceptances`,
		RunE: func(cmd *cobra.Command, _ []string) error { return c.runTerms(cmd, &o) },
	}
	flags := cmd.Flags()
	flags.StringVar(&o.key, "key", "", "API key of the customer whose terms you want to see or accept")
	flags.StringVar(&o.org, "org", "", "organization whose terms you want to see, if you are an operator")
	flags.BoolVar(&o.draft, "draft", false, "print the terms as contract wording in Markdown")
	flags.StringVar(&o.accept, "accept", "", "accept this `version` of the terms for the organization of --key")
	flags.BoolVar(&o.acceptances, "acceptances", false, "list which organizations have accepted their current terms")
	term.MarkNoun(cmd, nil)
	return cmd
}

func (c *command) runTerms(cmd *cobra.Command, o *termsOptions) error {
	accepts := cmd.Flags().Changed("accept")
	switch {
	case o.acceptances && (accepts || o.draft || o.key != "" || o.org != ""):
		return term.Usagef(showTerms.With("--acceptances"), "You cannot combine --acceptances with --accept, --draft, --key or --org.")
	case o.acceptances:
		return c.listAcceptances(cmd)
	case accepts && (o.key == "" || o.org != ""):
		return term.Usagef("", "Only the customer can accept its terms. Give one of its API keys with --key, and omit --org.")
	case accepts && o.draft:
		return term.Usagef("", "You cannot combine --accept with --draft. Read the draft first, and then accept its version.")
	case accepts:
		return c.acceptTerms(cmd.Context(), o)
	case o.key != "" && o.org != "":
		return term.Usagef("", "Give either --key or --org, because the API key already identifies an organization.")
	}
	policy, err := c.fetchTerms(cmd.Context(), o)
	switch {
	case err != nil:
		return err
	case o.draft && policy.Draft == "" && o.key != "":
		return errNotPublished
	case o.draft && policy.Draft == "":
		return term.WithHint(errNoDraft, words.FirstPlan())
	case c.Output == "json":
		return c.JSON(policy)
	case o.draft:
		_, err := io.WriteString(term.Clean(c.Stdout), policy.Draft)
		return err
	}
	c.printTerms(&policy)
	return nil
}

var errNoDraft = errors.New("there are no terms to draft, because no plan has been applied")

// errNotPublished is for a customer, who cannot apply a plan.
var errNotPublished = errors.New("there are no terms to read, because the provider has not published any yet. Ask the provider for them")

// connectAsCaller returns a client that sends a caller's API key, or no credentials if key is "".
func (c *command) connectAsCaller(key string) (*term.Client, error) {
	cl, err := c.Nameless()
	if err != nil {
		return nil, err
	}
	cl.Token = key
	return cl, nil
}

func (c *command) fetchTerms(ctx context.Context, o *termsOptions) (api.CorrectionPolicy, error) {
	if o.org != "" {
		return term.Fetch(ctx, c.Command, ops.Call(ops.GetCustomerTerms).With("org", o.org))
	}
	cl, err := c.connectAsCaller(o.key)
	if err != nil {
		return api.CorrectionPolicy{}, err
	}
	return term.Do(ctx, cl, ops.Call(ops.GetCorrectionPolicy))
}

func (c *command) printTerms(policy *api.CorrectionPolicy) {
	kinds := policy.Kinds
	if policy.Yours != nil && len(policy.Yours.Kinds) > 0 {
		kinds = policy.Yours.Kinds
	}
	rows := [][]string{{"CORRECTION", "STATUS", "TERMS", "EFFECT", "REVERSAL"}}
	for _, k := range kinds {
		name := words.Join(" ", strings.Join(correction.Kind(k.Kind).Commands(), ", "), k.Level)
		word := k.Word
		if k.Notice > 0 {
			word += " " + k.Notice.String()
		}
		status := strconv.Itoa(k.Status)
		if correction.Kind(k.Kind) == correction.Capability {
			status += " (filter: 403)"
		}
		rows = append(rows, []string{name, status, word, c.Cut(k.Summary, 44), c.Cut(k.Reversible, 30)})
	}
	term.Table(c.Stdout, rows)
	if policy.Yours != nil {
		c.printCustomerTerms(policy.Yours)
	}
	c.Printf("%s\n", policy.GoodFaith)
	if policy.TermsVersion != "" {
		c.printTermsVersion(policy)
	}
}

func (c *command) printCustomerTerms(yours *api.PolicyYours) {
	if yours.Terms == "" {
		c.Printf("The plan has no contract terms for organization %s.\n", yours.Org)
	} else {
		c.Printf("Organization %s is covered by the terms %s (%s).\n", yours.Org, yours.Terms, yours.Source)
	}
	for _, d := range yours.Dependants {
		c.Printf("  System %s uses %s. Fallback: %s. %s\n", d.Name, strings.Join(d.Models, ", "), cmp.Or(d.Fallback, "none"), d.Differs)
	}
}

// printTermsVersion prints the version, and whether the customer has accepted it. It never repeats the API key.
func (c *command) printTermsVersion(policy *api.CorrectionPolicy) {
	version := policy.TermsVersion
	if policy.Yours == nil {
		c.Printf("Version %s of the standard terms. A customer can have terms of its own, which --key shows.\n", version)
		return
	}
	accepted := policy.Yours.Accepted
	switch {
	case accepted == nil:
		c.Printf("Version %s, not accepted yet.\n", version)
	case accepted.Version != version:
		c.Printf("Version %s, not accepted yet. The earlier version %s was accepted on %s.\n", version, accepted.Version, formatAcceptedAt(accepted))
	default:
		c.Printf("Version %s, accepted on %s.\n", version, formatAcceptedAt(accepted))
		return
	}
	c.Printf("To read the full text, add --draft. To accept it, the customer adds --accept %s and its API key (--key).\n", version)
}

func formatAcceptedAt(accepted *api.TermsAcceptance) string {
	return accepted.At.UTC().Format("2006-01-02 at 15:04 UTC")
}

func (c *command) acceptTerms(ctx context.Context, o *termsOptions) error {
	cl, err := c.connectAsCaller(o.key)
	if err != nil {
		return err
	}
	accepted, err := term.Do(ctx, cl, ops.Send(ops.AcceptTerms, api.AcceptTerms{Version: o.accept}))
	if err != nil {
		return err
	}
	if c.Output == "json" {
		return c.JSON(accepted)
	}
	c.Printf("Organization %s accepted version %s of its terms on %s. The provider's audit log has the record.\n",
		accepted.Org, accepted.Version, formatAcceptedAt(&accepted))
	return nil
}

func (c *command) listAcceptances(cmd *cobra.Command) error {
	return term.List(c.Command, cmd, ops.Call(ops.ListCustomerTerms), term.Listing[api.CustomerTermsList, api.CustomerTerms]{
		Items: func(list *api.CustomerTermsList) *[]api.CustomerTerms { return &list.Customers },
		Empty: term.Textf("No organization has a valid API key."),
		Head:  []string{"ORGANIZATION", "CURRENT VERSION", "STATUS", "LAST ACCEPTED"},
		Row: func(customer *api.CustomerTerms) []string {
			last := "-"
			if accepted := customer.Accepted; accepted != nil {
				last = accepted.Version + " on " + formatAcceptedAt(accepted) + " with " + accepted.Key
			}
			return []string{c.Cut(customer.Org, 32), customer.Version, strings.ReplaceAll(customer.State, "_", " "), last}
		},
	})
}
