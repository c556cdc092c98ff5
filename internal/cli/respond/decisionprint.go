package respond

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/authority"
	"andon/internal/cli/term"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

func (c *command) decisionListCmd() *cobra.Command {
	var state, inc string
	cmd := &cobra.Command{
		Use: "list", Short: "List decisions, including those in playbook runs", Example: "  andon incidents decisions list --incident i-3", Args: term.NoneBelow,
		RunE: func(cmd *cobra.Command, _ []string) error {
			request := ops.Call(ops.ListDecisions).With("state", state).With("incident", inc)
			return term.Run(c.Command, cmd, request, c.printDecisions)
		},
	}
	cmd.Flags().StringVar(&state, "state", "", "show only decisions in this state: "+strings.Join(incident.DecisionStates, ", "))
	cmd.Flags().StringVar(&inc, "incident", "", "show only decisions of the incident with this ID")
	return cmd
}

func (c *command) printDecisions(list *api.DecisionList) error {
	if len(list.Decisions)+len(list.Choices) == 0 {
		c.Printf("No decisions found.\n")
		c.PrintNext(createDecision.With("--help"))
		return nil
	}
	if len(list.Decisions) > 0 {
		rows := [][]string{{"ID", "STATE", "INCIDENT", "QUESTION", "OUTCOME", "TIME"}}
		for _, d := range list.Decisions {
			state, what, when := d.State, "default: "+d.Default, words.Until(d.Deadline, c.Now())
			switch {
			case d.State != incident.DecisionOpen:
				what, when = d.Chosen+" ("+c.Person(d.By)+")", words.Until(d.At, c.Now())
			case d.Approval != "":
				what = "needs approval " + d.Approval
			case d.Overdue:
				state = "OVERDUE"
			}
			rows = append(rows, []string{d.ID, state, cmp.Or(d.Incident, "-"), c.Titled(d.Question, 40, d.Exercise), c.Cut(what, 32), when})
		}
		term.Table(c.Stdout, rows, term.StatusColumn("STATE"))
	}
	if list.After != "" {
		c.Printf("Decisions older than %s are not shown.\n", list.After)
	}
	for i, x := range list.Choices {
		if i == 0 {
			c.Printf("Playbook runs that need a decision:\n")
		}
		var late term.Text
		if x.Late {
			late = term.Textf("  %s", term.Status("OVERDUE"))
		}
		what := x.Run + " " + x.Step
		if x.Step == "" {
			what = "temporary containment " + x.Run
		}
		var options []string
		for n, o := range x.Options {
			options = append(options, strconv.Itoa(n+1)+" "+o)
		}
		c.Printf("  %s  %s (%s; default %s), %s%s\n",
			what, c.Cut(x.Question, 60), strings.Join(options, " | "), cmp.Or(x.Default, "none"), words.Until(x.Due, c.Now()), late)
		c.Printf("    %s\n", makeDecision.On(x.ID))
	}
	return nil
}

// printQuestion prints a decision: the deadline, the options with what each needs, and the
// command to decide; or, once it is decided, the outcome.
func (c *command) printQuestion(d *api.DecisionRecord) error {
	state := strings.ToUpper(d.State)
	if d.Overdue != "" {
		state = "OVERDUE"
	}
	if d.Exercise {
		state += "  EXERCISE"
	}
	c.Wrapped(term.Tidy(d.ID)+"  "+state+"  ", "  ", d.Question)
	row := func(name, text string) {
		if text != "" {
			c.Wrapped(fmt.Sprintf("%-15s", name), strings.Repeat(" ", 15), text)
		}
	}
	if d.Incident != "" {
		row("Incident", words.Join(", ", d.Incident, describeMarking(d.TLP, d.Restricted)))
	}
	if d.Step != "" {
		row("Playbook run", d.Run+", step "+d.Step)
	} else if d.Run != "" {
		row("Playbook run", d.Run+", temporary containment")
	}
	if d.State == incident.DecisionOpen {
		then := "if nobody decides, the default applies: " + optionTitle(d, d.Default)
		switch {
		case d.Run != "" && d.Default == 0:
			then = "after that, the decision is overdue but stays open until an operator decides"
		case d.Overdue != "":
			then = "the deadline has passed, and the default (" + optionTitle(d, d.Default) + ") was not applied: " + d.Overdue
		case d.Manual != "":
			then = "if nobody decides, Andon alerts your team and does not apply the default (" + optionTitle(d, d.Default) + "), because " + d.Manual
		}
		row("Deadline", words.Until(d.Deadline, c.Now())+" ("+d.Deadline.UTC().Format(time.RFC3339)+"); "+then)
		if d.Approval != "" {
			row("Approval", c.Render(term.Textf("The chosen option needs approval: %s", words.ShowApproval.On(d.Approval))))
		}
		row("Known facts", d.Known)
		row("Unknowns", d.Missing)
		row("Cost of delay", d.Waiting)
	} else {
		c.printMade(d, row)
	}
	c.printAround(d, row)
	if len(d.Options) > 0 && len(d.Options[0].Seen.Takes.Rules) > 0 {
		c.Printf("Options (compared %s):\n", words.Until(d.Options[0].Seen.At, c.Now()))
	}
	c.printOptions(d)
	for _, x := range d.Dissents {
		when := ""
		if x.After {
			when = ", after the decision"
		}
		if x.Prefer > 0 {
			when += ", prefers option " + strconv.Itoa(x.Prefer)
		}
		row("Dissent", c.Person(x.By)+when+": "+x.Text)
	}
	c.printCriteria(d)
	for _, n := range d.Notes {
		row("Note", c.renderProse(n))
	}
	if d.State == incident.DecisionOpen {
		role := c.By(context.Background(), authority.Decide)
		c.PrintfFor(term.Runner(role != ""), "To decide%s: %s\n", role, makeDecision.On(d.ID))
	}
	return nil
}

// renderProse returns a sentence of the control plane with complete commands, for Wrapped or an error.
func (c *command) renderProse(sentence string) string {
	return c.Render(term.TextOf(term.Prose(sentence)))
}

// printAround prints what is in force on the same matter, and the other open decisions about it.
func (c *command) printAround(d *api.DecisionRecord, row func(name, text string)) {
	open, now := d.State == incident.DecisionOpen, d.Now
	if !open { // today's corrections would read as the basis of the decision
		now = nil
	}
	for i, x := range now {
		name := ""
		if i == 0 {
			name = "Active"
		}
		row(name, x.ID+" "+x.Says)
	}
	if open && len(now) == 0 && len(d.Outcomes) > 0 {
		row("Active", "No related corrections")
	}
	for _, x := range d.Others {
		row("Also open", c.Render(term.Textf("%s %s: %s", x.ID, x.Question, words.ShowDecision.On(x.ID))))
	}
	for _, x := range d.Outcomes {
		if d.Decided != nil {
			text := term.Textf("The decision has no effect while stop %s is active: %s", words.Either(x.Under), words.Lift.With(x.Under...))
			row("Overridden", c.Render(text))
		}
	}
}

// printOutcome prints what an option changes about what is in force.
func (c *command) printOutcome(x *api.DecisionOutcome) {
	line := func(text string, list []string) {
		if len(list) > 0 {
			c.Wrapped("  ", "    ", text+strings.Join(list, ", "))
		}
	}
	line("+ ", x.Adds)
	line("- lifts ", x.Ends)
	line("= already active: ", x.Already)
	line("! has no effect while these stops are active: ", x.Under)
}

func optionTitle(d *api.DecisionRecord, n int) string {
	if n < 1 || n > len(d.Options) {
		return "?"
	}
	return d.Options[n-1].Title
}

// printMade prints who decided, under which rule, and the result.
func (c *command) printMade(d *api.DecisionRecord, row func(name, text string)) {
	m := d.Decided
	if m == nil {
		return
	}
	how := ""
	switch {
	case m.Auto && (m.Option != d.Default || m.At.Before(d.Deadline)): // its incident was closed
		how = ", automatically because the incident was closed"
	case m.Auto:
		how = ", as the default because nobody decided by " + d.Deadline.UTC().Format(time.RFC3339)
	case m.Glass:
		how = ", bypassing approvals with break-glass"
	}
	text := fmt.Sprintf("option %d, %s, by %s %s%s", m.Option, optionTitle(d, m.Option), c.Person(m.By), words.Until(m.At, c.Now()), how)
	if d.Run == "" && len(m.Takes.Rules) > 0 {
		text += fmt.Sprintf(" (audit log entry %d, approval rule %s)", m.Entry, strings.Join(m.Takes.Rules, ", "))
	}
	row("Decision", text)
	row("Reason", m.Rationale)
	row("Not narrower", m.NotNarrower)
	row("Not broader", m.NotBroader)
	row("Known facts", m.Known)
	row("Unknowns", m.Missing)
	for _, a := range m.Applied {
		row("Applied", a.ID+" "+a.State+": "+a.Says+" (current state)")
	}
	if len(m.Lifted) > 0 {
		row("Lifted", strings.Join(m.Lifted, ", "))
	}
	if !m.ReviewBy.IsZero() {
		row("Reminder", words.Until(m.ReviewBy, c.Now()))
	}
}

// printChoices prints the options of a decision in a playbook run, and the steps that follow each.
func (c *command) printChoices(d *api.DecisionRecord) {
	for _, o := range d.Options {
		mark := " "
		if d.Decided != nil && d.Decided.Option == o.N {
			mark = "<"
		} else if d.Decided == nil && d.Default == o.N {
			mark = "*"
		}
		then := ""
		if len(o.Then) > 0 {
			then = "  then: " + strings.Join(o.Then, "; ")
		}
		c.Wrapped(fmt.Sprintf("%2d%s ", o.N, mark), "    ", o.Title+then)
	}
}

// printOptions prints a table of the options, then the details of each.
func (c *command) printOptions(d *api.DecisionRecord) {
	if d.Run != "" {
		c.printChoices(d)
		return
	}
	rows := [][]string{{"", "OPTION", "STRICTNESS", "TRAFFIC", "USERS", "RUNNING", "SERVED/MIN", "LATENCY p50/p99", "APPROVALS"}}
	for i := range d.Options {
		o := &d.Options[i]
		mark := strconv.Itoa(o.N)
		if d.Decided != nil && d.Decided.Option == o.N {
			mark += " <"
		} else if d.Decided == nil && d.Default == o.N {
			mark += " *"
		}
		rows = append(rows, optionRow(mark, o))
	}
	term.Table(c.Stdout, rows)
	if d.Decided == nil {
		c.Printf("* Default option\n")
	}
	c.Wrapped("", "", "STRICTNESS ranges from 1 (least restrictive) to 15. LATENCY is the time until gateways enforce the option. APPROVALS counts the other operators who must approve first or confirm afterward.")
	for i := range d.Options {
		o := &d.Options[i]
		if !o.Nothing() && (d.Decided == nil || d.Decided.Option == o.N) { // once decided, the table is enough for the other options
			c.printOption(d, o)
		}
	}
}

// optionRow returns an option's row in the table of printOptions.
func optionRow(mark string, o *api.DecisionOptionSeen) []string {
	s := &o.Seen
	title, narrowness := words.Shorten(term.Tidy(o.Title), 36), "none"
	if s.Narrowness > 0 {
		narrowness = strconv.Itoa(s.Narrowness) + " of 15"
	}
	b := broadest(s)
	if b == nil {
		return []string{mark, title, narrowness, "-", "-", "-", "-", "-", takesWords(&s.Takes)}
	}
	served, speed := ifKnown(s.PerMinute, rateWords), "not measured"
	if b.Speed != nil {
		speed = words.Span(time.Duration(b.Speed.P50*float64(time.Millisecond))) + "/" + words.Span(time.Duration(b.Speed.P99*float64(time.Millisecond)))
	}
	if len(o.Lift) > 0 && len(o.Apply) == 0 || o.Restore != nil {
		narrowness, served, speed = "loosens", "-", "-"
	}
	users := b.Reach.Users
	if users != nil && *users == 0 && len(b.Reach.Unknown) > 0 { // only those that records show were counted
		users = nil
	}
	if b.Reach.Share != nil && !b.Reach.Known() && served != "-" {
		served = "unknown"
	}
	return []string{mark, title, narrowness, b.Reach.Qualify(ifKnown(b.Reach.Share, term.Percent)), ifKnown(users, words.Number), ifKnown(b.Reach.Streams, words.Number), served, speed, takesWords(&s.Takes)}
}

// ifKnown formats a figure that may be missing.
func ifKnown[T any](figure *T, format func(T) string) string {
	if figure == nil {
		return "unknown"
	}
	return format(*figure)
}

// printOption prints what an option does, and what it takes to choose it.
func (c *command) printOption(d *api.DecisionRecord, o *api.DecisionOptionSeen) {
	line := func(text string) { c.Wrapped("  ", "    ", text) }
	c.Printf("%d  %s\n", o.N, words.Shorten(term.Tidy(o.Title), 100))
	for i := range d.Outcomes {
		if d.Outcomes[i].N == o.N && d.Decided == nil {
			c.printOutcome(&d.Outcomes[i])
		}
	}
	for i := range o.Seen.Each {
		for _, text := range effectLines(&o.Seen.Each[i]) {
			line(c.renderProse(text))
		}
	}
	if o.Why != "" {
		line("Benefit: " + o.Why)
	}
	if o.LeavesOpen != "" {
		line("Not covered: " + o.LeavesOpen)
	}
	line(takesLine(&o.Seen.Takes))
	if o.Seen.Unfit != "" {
		line("! This option cannot be applied: " + c.renderProse(o.Seen.Unfit))
	}
}

// effectLines describes one correction of an option.
func effectLines(e *incident.Effect) []string {
	lines := []string{e.Says + ". Fallback: " + e.Fallback + ". Reversible: " + e.Reversible}
	for _, text := range slices.Concat(e.Terms, e.HoldDown, e.Warnings) {
		lines = append(lines, "! "+text)
	}
	if len(e.Reach.Dependants) > 0 {
		lines = append(lines, "Dependent systems: "+strings.Join(e.Reach.Dependants, ", "))
	}
	if len(e.Reach.Unknown) > 0 {
		lines = append(lines, "Not measured: "+strings.Join(e.Reach.Unknown, ", ")+" (based on "+e.Reach.Basis+")")
	}
	return lines
}

// takesLine names the roles, approvals and ratifications that an option needs.
func takesLine(t *incident.Takes) string {
	text := "Requires the role " + words.Either(authority.SetOf(t.Roles...).Names()) + " (approval rule " + strings.Join(t.Rules, ", ") + ")"
	if len(t.Roles) == 0 {
		text = "Nobody can choose this option, because the approval rules " + strings.Join(t.Rules, ", ") + " allow no role"
	}
	if t.Approvals > 0 {
		text += fmt.Sprintf(". First needs approval from %d with the role %s, within %s", t.Approvals, words.Either(authority.SetOf(t.Approvers...).Names()), t.Within)
	}
	if t.Ratify > 0 {
		text += fmt.Sprintf(". %s must confirm afterward", words.Plural(int64(t.Ratify), "other operator"))
	}
	return text
}

// broadest returns the correction of an option that restricts most.
func broadest(s *incident.Comparison) (out *incident.Effect) {
	for i := range s.Each {
		if out == nil || s.Each[i].Narrowness > out.Narrowness {
			out = &s.Each[i]
		}
	}
	return out
}

// takesWords returns the approvals that an option needs, for a table column.
func takesWords(t *incident.Takes) string {
	switch {
	case len(t.Roles) == 0:
		return "not allowed"
	case t.Approvals > 0:
		return strconv.Itoa(t.Approvals) + " to approve"
	case t.Ratify > 0:
		return strconv.Itoa(t.Ratify) + " to confirm"
	}
	return "none"
}

func (c *command) printCriteria(d *api.DecisionRecord) {
	for i, k := range d.Criteria {
		mark, text := "[ ]", k.Text
		if !k.MetAt.IsZero() {
			mark, text = "[x]", k.Text+" ("+c.Person(k.By)+" "+words.Until(k.MetAt, c.Now())+": "+k.Evidence+")"
		}
		c.Wrapped(fmt.Sprintf("%-15s%s %d  ", "Lift criterion", mark, i+1), strings.Repeat(" ", 22), text)
	}
}

// rateWords formats a rate per minute.
func rateWords(n float64) string {
	if n < 10 {
		return strconv.FormatFloat(n, 'f', 1, 64)
	}
	return words.Number(int64(n + 0.5))
}
