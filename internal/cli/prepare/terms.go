package prepare

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/correction"
	"andon/internal/cli/term"
	"andon/internal/ops"
)

func (c *command) dependentsCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use: "dependents", Short: "List systems that depend on your models, and their status", Args: term.NoneBelow,
		Long:    "List the customers and systems that depend on your models according to the plan, with the\ncorrections that affect them now and the contacts to notify.",
		Example: "  andon plan dependents",
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.listDependents(cmd) },
	}
	term.MarkNoun(cmd, nil)
	return cmd
}

func (c *command) listDependents(cmd *cobra.Command) error {
	return term.List(c.Command, cmd, ops.Call(ops.ListDependants), term.Listing[api.DependantList, api.PlannedDependant]{
		Items: func(list *api.DependantList) *[]api.PlannedDependant { return &list.Dependants },
		Empty: term.Textf("No dependent systems are defined. Add them to the dependants section of your plan, and apply the plan."),
		Head:  []string{"NAME", "CRITICALITY", "MODELS", "FALLBACK", "KEYS", "STATUS", "CONTACTS"},
		Row:   c.formatDependentRow,
	})
}

func (c *command) formatDependentRow(d *api.PlannedDependant) []string {
	fallback := cmp.Or(d.Fallback, "none")
	if d.HoldDown {
		fallback += " first"
	}
	tell := strings.Join(d.Contacts, " ")
	if len(d.Reach) > 0 {
		tell = channels(d.Reach)
	}
	return []string{c.Cut(d.Name, 24), d.Criticality, c.Cut(strings.Join(d.Models, " "), 24), fallback, strconv.Itoa(d.Keys), dependantNow(d), tell}
}

// dependantNow says how a dependent system is served.
func dependantNow(d *api.PlannedDependant) string {
	first := func(ids []string) string { return strings.Join(ids[:min(len(ids), 3)], " ") }
	now := "served"
	if len(d.Corrections) > 0 {
		now = first(d.Corrections)
	}
	if d.OnFallback {
		now = "on fallback, " + now
	} else if len(d.Corrections) > 0 {
		now = "restricted by " + now
	}
	if len(d.PartlyReturned) > 0 {
		now += "; access partly restored under " + first(d.PartlyReturned)
	}
	if len(d.Returned) > 0 {
		now += "; access restored under " + first(d.Returned)
		if slices.ContainsFunc(d.Returned, func(id string) bool { return slices.Contains(d.Corrections, id) }) {
			now += " with a rate limit"
		}
		now += ", not lifted yet"
	}
	return now
}

func (c *command) termsCmd() *cobra.Command {
	var key string
	cmd := &cobra.Command{
		Use: "terms", Short: "Show which restrictions customers can expect", Args: term.NoneBelow,
		Long:    "Show what callers can expect when you apply corrections. With --key, show one customer's contract\nterms, fallbacks and notice periods. This command uses the public API, so you do not need to log in.",
		Example: "  andon callers terms\n  andon callers terms --key \"$ANDON_CALLER_KEY\"",
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.showTerms(cmd, key) },
	}
	cmd.Flags().StringVar(&key, "key", "", "API key of the customer whose terms you want to see")
	term.MarkNoun(cmd, nil)
	return cmd
}

func (c *command) showTerms(cmd *cobra.Command, key string) error {
	cl, err := c.Nameless()
	if err != nil {
		return err
	}
	cl.Token = key
	got, err := term.Do(cmd.Context(), cl, ops.Call(ops.GetCorrectionPolicy))
	if err != nil {
		return err
	}
	if c.Output == "json" {
		return c.JSON(got)
	}
	kinds := got.Kinds
	if got.Yours != nil && len(got.Yours.Kinds) > 0 {
		kinds = got.Yours.Kinds
	}
	rows := [][]string{{"CORRECTION", "STATUS", "TERMS", "EFFECT", "REVERSAL"}}
	for _, k := range kinds {
		word := k.Word
		if k.Notice > 0 {
			word += " " + k.Notice.String()
		}
		rows = append(rows, []string{strings.TrimSpace(strings.Join(correction.Kind(k.Kind).Commands(), ", ") + " " + k.Level), strconv.Itoa(k.Status), word, c.Cut(k.Summary, 44), c.Cut(k.Reversible, 30)})
	}
	term.Table(c.Stdout, rows)
	if got.Yours != nil {
		if got.Yours.Terms == "" {
			c.Printf("The plan has no contract terms for organization %s.\n", got.Yours.Org)
		} else {
			c.Printf("Organization %s is covered by the terms %s (%s).\n", got.Yours.Org, got.Yours.Terms, got.Yours.Source)
		}
		for _, d := range got.Yours.Dependants {
			c.Printf("  System %s uses %s. Fallback: %s. %s\n", d.Name, strings.Join(d.Models, ", "), cmp.Or(d.Fallback, "none"), d.Differs)
		}
	}
	c.Printf("%s\n", got.GoodFaith)
	return nil
}
