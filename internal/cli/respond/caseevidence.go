package respond

import (
	"context"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// printedCustomers is how many of an outage's customers are printed.
const printedCustomers = 10

// showCaseExcerpt prints the matched calls or the changed lines of a case, and then its recommended action.
func (c *command) showCaseExcerpt(cmd *cobra.Command, id string, read api.CaseExcerptRead) error {
	k, err := term.Fetch(cmd.Context(), c.Command, ops.Call(ops.GetTriageCase, id))
	if err != nil {
		return err
	}
	err = term.Run(c.Command, cmd, ops.Send(ops.ReadCaseExcerpt, read, id), func(excerpt *api.Excerpt) error {
		c.Printf("%s  %s\n", k.ID, c.Cut(k.Title, 200))
		c.printCaseAgents(&k)
		c.printCaseEvidence(cmd.Context(), &k)
		c.PrintExcerpt(excerpt)
		c.suggestUnmasking(&k)
		c.caseNext(&k)
		return nil
	})
	return c.RepeatAfterApproval(cmd, err)
}

// printCaseAgents prints the agent sessions of a case, and whose they are.
func (c *command) printCaseAgents(k *api.TriageCase) {
	for _, agent := range k.Agents {
		session := words.Join(" ", words.QuoteInput(agent.ID), agent.Finding)
		if agent.Stopped {
			session += " (stopped)"
		}
		term.Row(c.Command, "Agent session", session)
		term.Row(c.Command, "Belongs to", term.Tidy(agent.DescribeOwner()))
	}
}

// printCaseEvidence prints the change or the outage of a case.
func (c *command) printCaseEvidence(ctx context.Context, k *api.TriageCase) {
	if k.Evidence == nil {
		return
	}
	if k.Evidence.Change != "" {
		c.printRecentChange(ctx, k.Evidence.Change)
	}
	if k.Evidence.Impact {
		c.printOutageImpact(ctx, k)
	}
}

// printRecentChange prints a change with the outcomes before and after it.
func (c *command) printRecentChange(ctx context.Context, id string) {
	detail, err := term.Fetch(ctx, c.Command, ops.Call(ops.GetChange, id))
	if err != nil {
		c.PrintWarning("Cannot read change %s: %v", id, err)
		return
	}
	term.Row(c.Command, "Recent change", term.Textf("%s, %s: %s", id, words.Until(detail.At, c.Now()), c.Cut(detail.Says, 200)))
	c.PrintOutcomes(&detail)
}

// printOutageImpact prints the errors and the affected customers of a case's outage.
func (c *command) printOutageImpact(ctx context.Context, k *api.TriageCase) {
	impact, err := term.Fetch(ctx, c.Command, ops.Call(ops.GetOutageImpact, k.ID))
	if err != nil {
		c.PrintWarning("Cannot count the affected customers: %v", err)
		return
	}
	c.Printf("\n%s during the outage and the minutes around it.\n", impact.DescribeTotals())
	if k.Outage != nil && len(k.Outage.Models) > 1 {
		c.Printf("These figures cover all affected models of provider %s: %s.\n", k.Outage.Provider, words.And(k.Outage.Models))
	}
	rows := [][]string{{"CUSTOMER", "REQUESTS", "FAILED", "FAILED OVER"}}
	for _, customer := range impact.Customers[:min(len(impact.Customers), printedCustomers)] {
		name := c.Cut(term.Dash(customer.Org), 40)
		rows = append(rows, []string{name, words.Number(customer.Requests), words.Number(customer.Failed), words.Number(customer.Fallback)})
	}
	if len(impact.Customers) > 0 {
		term.Table(c.Stdout, rows)
	}
	if more := len(impact.Customers) - printedCustomers; more > 0 {
		c.Printf("The table omits %s.\n", words.Plural(int64(more), "other customer"))
	}
	if impact.Truncated || impact.Traffic.Lost > 0 || len(impact.Traffic.Missing) > 0 {
		c.Printf("These counts may be too low, because Andon could not count every request of that period.\n")
	}
	c.Printf("\n")
}

// suggestEvidence says how to read the commands or the lines of a case, or why that is not possible.
func (c *command) suggestEvidence(k *api.TriageCase) {
	read := words.ShowCase.On(k.ID, "--transcript")
	switch {
	case k.Evidence == nil:
	case k.Evidence.Unavailable != "":
		c.Printf("%s\n", k.Evidence.Unavailable)
	case k.Evidence.Excerpt == api.ExcerptCalls:
		c.PrintHint("To read the agent's commands: %s", read)
	case k.Evidence.Excerpt == api.ExcerptLines:
		c.PrintHint("To read the changed lines: %s", read)
	}
	if len(k.Agents) > 0 {
		c.PrintHint("To see what the agent did: %s", k.Agents[0].Session().ShowAction())
	}
	c.suggestUnmasking(k)
}

// suggestUnmasking says how to learn the name of the user of a case's newest agent.
func (c *command) suggestUnmasking(k *api.TriageCase) {
	if len(k.Agents) > 0 && k.Agents[0].User != "" {
		c.PrintHint("To see the user's name: %s", words.Unmask.With(k.Agents[0].User, "--reason", "triage case "+k.ID))
	}
}
