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
	"andon/plan"
)

func (c *command) printTable(list *api.FilingList) {
	rows := [][]string{{"ID", "INCIDENT", "REGIME", "REPORT", "APPLIES", "STATE", "DUE"}}
	for _, v := range list.Filings {
		rows = append(rows, []string{v.ID, term.Dash(v.Incident), v.Regime, v.Report, v.Applicability, describeState(&v), filing.DescribeDeadline(v, c.Now())})
	}
	if len(rows) > 1 {
		term.Table(c.Stdout, rows, term.StatusColumn("STATE"), term.StatusColumn("DUE"))
	}
}

// printOtherSteps prints what an operator should consider besides the next step.
func (c *command) printOtherSteps(list *api.FilingList) {
	for i := range list.OtherSteps {
		c.PrintStep(&list.OtherSteps[i], "")
	}
}

func describeState(v *api.Filing) string {
	state := strings.ReplaceAll(v.State, "_", " ")
	if v.Amends != "" {
		state += ", amends " + v.Amends
	}
	if v.Exercise {
		state += " (EXERCISE)"
	}
	return state
}

func (c *command) printFiling(v *api.Filing) error {
	c.Printf("%s: %s\n", v.ID, v.Title)
	for _, row := range [][2]string{{"Incident", v.Incident}, {"Report", v.Regime + " " + v.Report}, {"To", v.To}, {"Owner", v.Owner}, {"Applies", v.Applicability},
		{"State", describeState(v)}, {"Due", filing.DescribeDeadline(*v, c.Now())}, {"Counts from", describeStart(v)}, {"Replaced by", v.ReplacedBy}, {"Evidence", v.Evidence},
		{"Reference", v.Reference}, {"Receipt", v.DescribeReceipt()}, {"Source", v.Source}, {"Checked", v.Checked}, {"Warning", c.Render(term.TextOf(term.Prose(v.Trouble)))}} {
		if row[1] != "" {
			c.Wrapped(row[0]+strings.Repeat(" ", 13-len(row[0])), strings.Repeat(" ", 13), row[1])
		}
	}
	for _, f := range v.Fields {
		c.Printf("\n")
		c.printField(v, f)
	}
	c.Printf("\n")
	return c.printState(v)
}

// printField prints a field's text. For a draft, it adds Andon's notes, which the recipient does not get.
func (c *command) printField(v *api.Filing, f api.FilingField) {
	status := f.Status
	if f.Text != "" {
		status = words.Join(", ", status, f.Certainty)
	}
	if f.Required {
		status += ", required"
	}
	c.Printf("%s: %s (%s)\n", f.Name, f.Label, status)
	for line := range strings.SplitSeq(cmp.Or(f.Text, "Not yet known"), "\n") {
		c.Wrapped("  ", "    ", line)
	}
	if v.State != api.FilingDraft {
		return
	}
	for _, note := range f.Notes {
		c.Printf("  note: %s\n", term.Prose(note))
	}
	if f.CanConfirm {
		c.Printf("  hint: After you have checked the counts: %s\n", confirmField.On(v.ID, f.Name))
	}
}

// printState prints where a filing stands, and the next step.
func (c *command) printState(v *api.Filing) error {
	for _, warning := range v.Warnings {
		c.PrintWarning("%s", warning)
	}
	switch {
	case v.Approval != "":
		c.Printf("Filing %s is waiting for approval.\n", v.ID)
		c.PrintNext(words.ShowApproval.On(v.Approval))
	case v.State == api.FilingDraft:
		c.printDraftState(v)
	case v.State == api.FilingApproved && v.Exercise:
		c.Printf("Filing %s is approved. Do not submit it, because it belongs to an exercise.\n", v.ID)
	case v.State == api.FilingApproved:
		c.Printf("Filing %s is approved. Andon does not send it, so export and submit it: %s\n", v.ID, exportFiling.On(v.ID))
		c.PrintNext(recordSent.On(v.ID, "--reference", "TEXT"))
	case v.State == api.FilingSent:
		c.Printf("Filing %s was sent at %s.\n", v.ID, filing.FormatTime(v.SentAt))
		if v.Reference == "" {
			c.Printf("When you have the recipient's reference, add it: %s\n", recordSent.On(v.ID, "--reference", "TEXT"))
		}
	default:
		c.Printf("Filing %s is not required.\n", v.ID)
	}
	return nil
}

// printDraftState suggests deciding whether the regime applies, then writing the empty fields, and then finalizing.
func (c *command) printDraftState(v *api.Filing) {
	empty := listEmptyFields(v)
	c.Printf("Filing %s is a draft, and %d of its %d fields have a text.\n", v.ID, len(v.Fields)-len(empty), len(v.Fields))
	if len(empty) > 0 {
		c.Printf("Empty fields: %s.\n", strings.Join(empty, ", "))
	}
	switch {
	case v.Applicability == filing.Undecided:
		incidentID := cmp.Or(v.Incident, filing.NoIncident)
		c.Printf("First decide whether %s applies.\n", filing.NameLaw(v.Regime))
		c.PrintHint("If the law does not apply: %s", decideRegime.On(incidentID, v.Regime, filing.No, "--reason", "TEXT"))
		c.PrintNext(decideRegime.On(incidentID, v.Regime, filing.Yes, "--reason", "TEXT"))
	case len(empty) > 0:
		if !slices.ContainsFunc(v.Fields, func(f api.FilingField) bool { return f.Required && f.Text == "" }) {
			c.PrintHint("To report the empty fields as \"Not yet known\": %s", finalizeFiling.On(v.ID))
		}
		c.PrintNext(words.WriteFilingField.On(v.ID, empty[0], "TEXT"))
	default:
		c.PrintNext(finalizeFiling.On(v.ID))
	}
}

// listEmptyFields returns the names of the fields that have no text.
func listEmptyFields(v *api.Filing) (names []string) {
	for _, f := range v.Fields {
		if f.Text == "" {
			names = append(names, f.Name)
		}
	}
	return names
}

// warnOfGaps says on standard error what a draft lacks, and returns those of the filing's own warnings that it has
// printed. It asks nothing, so scripts keep working.
func (c *command) warnOfGaps(ctx context.Context, id string) (printed []string) {
	v, err := term.Fetch(ctx, c.Command, ops.Call(ops.GetFiling, id))
	if err != nil || v.State != api.FilingDraft {
		return nil // Finalizing reports the error.
	}
	if empty := listEmptyFields(&v); len(empty) > 0 {
		c.Eprintf("%s These fields of %s are empty, and read \"Not yet known\": %s. Until you submit the filing, you can write them and finalize it again.\n",
			term.Warning, v.ID, strings.Join(empty, ", "))
	}
	if v.Public {
		c.Eprintf("%s The recipient publishes this filing.\n", term.Warning)
	}
	for _, warning := range v.Warnings { // A request for approval ends the command before it prints the filing.
		c.Eprintf("%s %s\n", term.Warning, warning)
	}
	if v.Applicability == filing.Undecided {
		c.Eprintf("%s Nobody has recorded whether %s applies.\n", term.Warning, filing.NameLaw(v.Regime))
	}
	return v.Warnings
}

func (c *command) printRegimes(list *api.RegimeList) error {
	for _, r := range list.Regimes {
		c.Printf("%s: %s\n  Owner: %s\n", r.Name, r.Title, cmp.Or(r.Owner, "none, because the regime is not in your plan"))
		if len(r.Harms) > 0 {
			c.Wrapped("  Harms: ", "    ", describeHarms(r.Harms))
		}
		if !r.InForce.IsZero() {
			c.Printf("  For incidents since: %s\n", r.InForce.String())
		}
		for _, report := range r.Reports {
			rules := slicesx.Map(report.Due, describeRule)
			if report.Every != "" {
				rules = append(rules, describeRepetition(report))
			}
			c.Wrapped("  Report "+report.Name+": ", "    ", cmp.Or(strings.Join(rules, "; "), "no deadline"))
		}
		c.Wrapped("  Source (checked "+r.Checked.String()+"): ", "    ", r.Source)
		c.Printf("\n")
	}
	c.Printf("This list is not legal advice. Ask your lawyers which regimes apply to you.\n")
	return nil
}

// describeStart says from when a filing's deadline counts; "" if that is no time of the incident.
func describeStart(v *api.Filing) string {
	if v.DueFrom == "" {
		return ""
	}
	start := "when " + filing.DescribeStart(v.DueFrom) + " (" + v.DueFrom + ")"
	if v.Provisional {
		return start + ", once you record that time"
	}
	return start
}

func describeRule(rule plan.RegimeDeadline) string {
	text := filing.DescribeRule(rule)
	if rule.If != "" {
		text += ", if the harm includes " + words.Spaced(rule.If)
	}
	if rule.UnlessLater != "" {
		text += ", unless " + filing.DescribeStart(rule.UnlessLater) + " later"
	}
	return text
}

func describeRepetition(report plan.RegimeReport) string {
	text := "every " + filing.DescribePeriod(report.Every)
	if report.Until != "" {
		text += " until " + filing.DescribeStart(report.Until)
	}
	return text
}
