package filings

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/domain/execution/filing"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// printList prints filings and the reports that may be required. If there are neither, it asks about the harm.
// incidentID is "" for all incidents.
func (c *command) printList(list *api.FilingList, incidentID string) {
	c.printTable(list)
	switch {
	case len(list.Possible) > 0:
		c.printPossible(list)
	case len(list.Filings) > 0:
	case incidentID == "" || incidentID == filing.NoIncident:
		c.Printf("There are no filings. Whether you must tell an authority depends on the harm that an incident caused.\n")
		c.askAboutHarm("INCIDENT")
	case len(list.Harms) == 0:
		c.Printf("No harm is recorded for %s, so Andon knows of no report that is due.\n", incidentID)
		c.askAboutHarm(incidentID)
	default:
		c.Printf("The recorded harm of %s starts no report that Andon knows of, or the incident is closed.\n", incidentID)
		c.askAboutHarm(incidentID)
	}
}

func (c *command) askAboutHarm(incidentID string) {
	rows := [][]string{{"QUESTION", "HARM"}}
	for _, harm := range filing.ListReportableHarms() {
		rows = append(rows, []string{harm.Ask(), string(harm)})
	}
	c.Printf("\n")
	term.Table(c.Stdout, rows)
	c.Printf("\nIf an answer may be yes, record that harm, and Andon names the laws and their deadlines. For example:\n")
	c.Printf("  %s\n", words.SetSeverity.On(incidentID, "--harm", "personal_data:suspected"))
}

func (c *command) printPossible(list *api.FilingList) {
	previous := ""
	for _, p := range list.Possible {
		if p.Incident != previous {
			if previous != "" || len(list.Filings) > 0 {
				c.Printf("\n")
			}
			c.Printf("The harm of %s may have to be reported under these laws:\n", p.Incident)
			previous = p.Incident
		}
		c.Printf("\n")
		c.Wrapped("  ", "  ", words.Capital(words.Join(", for ", p.Law, p.AppliesTo))+". Recipient: "+p.To+".")
		if !p.DueAt.IsZero() {
			c.Wrapped("  ", "  ", "Due by "+filing.FormatTime(p.DueAt)+", which is "+p.Deadline+".")
		}
		if len(list.Possible) > 1 {
			c.Printf("  To draft the report: %s\n", words.CreateFiling.On(p.Incident, p.Regime))
		}
	}
	c.Printf("\nThis is not legal advice. Ask your lawyers which laws apply to you.\n")
	if first := list.Possible[0]; len(list.Possible) == 1 {
		c.PrintNext(words.CreateFiling.On(first.Incident, first.Regime))
	}
}

// printFirstDeadline says when the first unsent filing of a sorted list is due, and how to continue.
func (c *command) printFirstDeadline(list *api.FilingList) {
	i := slices.IndexFunc(list.Filings, api.Filing.Open)
	if i < 0 {
		return
	}
	first := list.Filings[i]
	if !first.DueAt.IsZero() {
		c.Printf("The %s report is due by %s.\n", first.Report, filing.DescribeDeadline(first, c.Now()))
	}
	c.PrintNext(words.ShowFiling.On(first.ID))
}

// describeHarms lists kinds of harm in words.
func describeHarms(harms []string) string {
	return strings.Join(slicesx.Map(harms, words.Spaced), ", ")
}

// printFollowUp names the deadline of the report that follows a sent one. The filing is recorded, so errors are ignored.
func (c *command) printFollowUp(ctx context.Context, sent *api.Filing) {
	request := ops.Call(ops.ListFilings).With("incident", cmp.Or(sent.Incident, filing.NoIncident)).WithFlag("brief", true)
	list, _ := term.Fetch(ctx, c.Command, request)
	list.Filings = slicesx.Filter(list.Filings, func(f api.Filing) bool { return f.Regime == sent.Regime })
	c.printFirstDeadline(&list)
}
