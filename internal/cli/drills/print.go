package drills

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/domain/preparation/drill"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/plan"
)

func (c *command) printList(v *api.DrillList) error {
	rows := [][]string{{"ID", "KIND", "STATE", "STARTED", "OPERATOR", "RESULT"}}
	for _, d := range v.Drills {
		rows = append(rows, []string{d.ID, d.What, d.State, words.Until(d.StartedAt, c.Now()), c.Person(d.By), c.Cut(d.Summary, 80)})
	}
	if len(v.Drills) == 0 {
		c.Printf("No drills were found. To measure how fast gateways enforce a correction, run: %s\n", runHaltDrill.With())
	} else {
		term.Table(c.Stdout, rows, term.StatusColumn("STATE"))
	}
	if v.Next != "" {
		c.Printf("Older drills are not shown. Raise --limit to see them.\n")
	}
	for _, d := range v.Schedule {
		if !d.Due.IsZero() {
			c.Printf("Next %s drill: due %s, owned by team %s.\n", d.What, words.Until(d.Due, c.Now()), d.Owner)
		}
	}
	return nil
}

// print prints a drill. Without all, a halt drill has a line for each gateway instead of each wire.
func (c *command) print(v *api.Drill, all bool) {
	c.Printf("%s  %s  %s  %s by %s\n", v.ID, strings.TrimSpace(v.What+" "+v.Subject), term.Status(v.State), c.Clock(v.StartedAt), c.Person(v.By))
	switch {
	case v.Tabletop != nil:
		c.printTabletop(v.Tabletop, all)
	case len(v.Gateways) > 0:
		c.printGateways(v, all)
		c.printSurfaces(v.Surfaces)
	}
	c.printChecks(v.Checks)
	if v.State == drill.Running {
		return
	}
	c.Printf("\nResult: %s", term.ProseLines(v.Summary))
	switch {
	case v.State == drill.Aborted || v.Previous == "" || v.What == plan.DrillFallback:
	case slices.ContainsFunc(v.Gateways, func(g api.DrillGateway) bool { return g.PreviousMS == nil }): // that drill has measured other gateways
	case v.PreviousWorst != nil && v.State == drill.Passed:
		c.Printf(" (previously %s, in %s)", drill.Span(*v.PreviousWorst), v.Previous)
	case v.Tabletop != nil && v.Tabletop.PreviousPoints != nil:
		c.Printf(" (previous score %d, in %s)", *v.Tabletop.PreviousPoints, v.Previous)
	case v.What != plan.DrillHalt && v.What != drill.Conformance && v.State == drill.Passed:
		c.Printf(" (previously %s, in %s)", drill.Span(v.PreviousTookMS), v.Previous)
	}
	c.Printf("\nThe result is recorded as audit log entry %d.\n", v.Entry)
	if v.What == plan.DrillHalt && len(v.Gateways) > 0 {
		c.Printf("The drill's corrections raised the policy's revision number, but affected only its own test caller.\n")
	}
	if !all && len(v.Gateways) > 0 {
		c.PrintHint("To see the times for each API, run: %s", words.ShowDrill.On(v.ID))
	}
}

func (c *command) printChecks(checks []api.DrillCheck) {
	for _, k := range checks {
		outcome := term.Status("FAILED")
		if k.Passed {
			outcome = "ok"
		}
		c.Printf("  %-6s  %s: %s\n", outcome, k.Name, term.Prose(k.Detail))
	}
}

func span(ms *float64) string {
	if ms == nil {
		return "-"
	}
	return drill.Span(*ms)
}

func (c *command) printGateways(v *api.Drill, all bool) {
	kinds := drill.KindsOf(v.Gateways)
	table := [][]string{strings.Fields(strings.ToUpper("gateway api " + strings.Join(kinds, " ") + " slowest previous"))}
	var notes []string
	var overBus, withoutEmergency int64 // of the gateways that have a time
	for _, g := range v.Gateways {
		if slices.ContainsFunc(g.Rows, func(r api.DrillRow) bool { return r.HaltMS != nil }) {
			if g.Via == "itself" {
				overBus++
			}
			if len(drill.KindsOf([]api.DrillGateway{g})) < len(kinds) {
				withoutEmergency++
			}
		}
		for _, l := range drill.Lines(&g, kinds, all) {
			cells := []string{g.Name, l.Wire}
			for _, cell := range l.Cells {
				cells = append(cells, cell.String())
			}
			table = append(table, append(cells, span(l.HaltMS), span(l.PreviousMS)))
		}
		notes = append(notes, drill.Notes(&g)...)
	}
	if !all {
		for i := range table {
			table[i] = slices.Delete(table[i], 1, 2)
		}
	}
	c.Printf("\n")
	term.Table(c.Stdout, table, slicesx.Map(table[0][1:], term.StatusColumn)...)
	for _, note := range notes {
		c.PrintWarning("Gateway %s", term.Prose(note))
	}
	if overBus > 0 {
		c.Printf("The times for %s include a trip over the message bus. To measure gateways directly, list them in the control.probes.points setting.\n", words.Plural(overBus, "gateway"))
	}
	if withoutEmergency > 0 {
		c.Printf("The emergency order was not tested on %s. To include a gateway, pass its admin address with --to NAME=URL.\n", words.Plural(withoutEmergency, "gateway"))
	}
}

func (c *command) printSurfaces(surfaces []api.DrillSurface) {
	if len(surfaces) == 0 {
		return
	}
	table := [][]string{{"SURFACE", "TIME TO HALT", "PREVIOUS", "GATEWAYS"}}
	for _, s := range surfaces {
		table = append(table, []string{s.Name, span(s.HaltMS), span(s.PreviousMS), term.Dash(words.Few(s.Gateways, 5))})
	}
	c.Printf("\n")
	term.Table(c.Stdout, table)
	for _, s := range surfaces {
		if s.Problem != "" {
			c.Printf("Surface %s was not measured, because %s.\n", s.Name, term.Prose(s.Problem))
		}
	}
}

// injectLine describes a scripted event and when it was delivered.
func (c *command) injectLine(x *api.TabletopInject) term.Text {
	line := term.Textf("To everyone: %s", x.Text)
	switch {
	case x.Case != "":
		line = term.Textf("New signal: %s. For details, run: %s", x.Text, words.ShowCase.On(x.Case))
	case x.Who != "":
		line = term.Textf("To %s (%s): %s", c.Person(x.Who), x.To, x.Text)
	case x.To != "":
		line = term.Textf("To the %s (nobody has this role): %s", x.To, x.Text)
	}
	return term.Textf("%7s  %s", drill.Clock(x.AfterMS), line)
}

func (c *command) printTabletop(t *api.Tabletop, all bool) {
	for i := range t.Injects {
		if all {
			c.Printf("%s\n", c.injectLine(&t.Injects[i]))
		}
	}
	rows := [][]string{{"POINTS", "POSSIBLE", "TIME", "DEADLINE", "CRITERION"}}
	for _, x := range t.Score {
		got, met, within := 0, "-", "-"
		if x.Counts {
			got = x.Points
		}
		if x.AfterMS != nil {
			met = drill.Clock(*x.AfterMS)
		}
		if x.WithinMS > 0 {
			within = drill.Clock(x.WithinMS)
		}
		rows = append(rows, []string{strconv.Itoa(got), strconv.Itoa(x.Points), met, within, x.Name})
	}
	if c.Printf("\n"); len(t.Score) > 0 {
		term.Table(c.Stdout, rows)
		c.Printf("\n")
	}
	first := "none"
	if t.FirstDecision != nil {
		first = "at " + drill.Clock(*t.FirstDecision)
	}
	var people, detours, reached []string
	for _, p := range t.People {
		people = append(people, c.Person(p.ID)+" from "+drill.Clock(p.FirstMS))
	}
	for _, x := range t.Detours {
		detours = append(detours, fmt.Sprintf("%s by %s at %s (%s)", x.Command, c.Person(x.By), drill.Clock(x.AfterMS), x.Code))
	}
	for _, x := range t.Injects {
		if x.To != "" {
			reached = append(reached, fmt.Sprintf("%s at %s: %s", x.To, drill.Clock(x.AfterMS), map[bool]string{true: "reached", false: "not reached"}[x.Reached]))
		}
	}
	for _, l := range [][2]string{{"First decision", first}, {"Incidents", strings.Join(t.Incidents, ", ")}, {"Participants", strings.Join(people, ", ")},
		{"Messages", strings.Join(reached, "; ")}, {"Refusals", strings.Join(detours, "; ")}} {
		term.Row(c.Command, l[0], term.Dash(l[1]))
	}
}
