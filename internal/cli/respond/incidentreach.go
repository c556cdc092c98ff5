package respond

import (
	"slices"
	"time"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// printReach prints where an incident's stopped models can still be reached.
func (c *command) printReach(reach []api.ReachRow) {
	if len(reach) == 0 {
		return
	}
	rows := [][]string{{"NAME", "KIND", "MODEL", "STATE", "DETAILS"}}
	for _, r := range reach {
		details := r.Says
		if !r.Due.IsZero() {
			details += " Deadline: " + c.describeDeadline(r.Due) + "."
		}
		state := r.State
		if r.Served {
			state = "still served"
		}
		rows = append(rows, []string{r.Name, r.Kind, words.Few(r.Models, 3), state, details})
	}
	c.Printf("\nRoutes to the stopped models:\n")
	term.Table(c.Stdout, rows)
}

// warnOfExposed names the faulty versions that callers can get. It leaves out a command that is the next step anyway.
func (c *command) warnOfExposed(v *api.Incident) {
	for _, exposed := range v.Exposed {
		if exposed.Action == nil || exposed.Action.Command() == v.NextCommand {
			c.PrintWarning("%s", exposed.Says)
		} else {
			c.PrintWarning("%s To stop that: %s", exposed.Says, exposed.Action)
		}
	}
}

// printTold prints who has been told of an incident.
func (c *command) printTold(told []api.ToldRow) {
	if len(told) == 0 {
		return
	}
	rows := [][]string{{"NAME", "KIND", "STATE", "LAST MESSAGE", "DRAFT", "DEADLINE"}}
	for _, r := range told {
		state := r.State
		if r.Urgent {
			state += " (URGENT)"
		}
		message := "-"
		if r.Message != "" {
			message = r.Message + ", " + words.Until(r.At, c.Now())
		}
		rows = append(rows, []string{c.Cut(r.Name, 60), r.KindName(), state, message, term.Dash(r.Draft), c.describeDeadline(r.Due)})
	}
	c.Printf("\nWho has been told:\n")
	term.Table(c.Stdout, rows)
}

func (c *command) describeDeadline(due time.Time) string {
	switch {
	case due.IsZero():
		return "-"
	case due.Before(c.Now()):
		return "overdue, " + words.Until(due, c.Now())
	}
	return words.Until(due, c.Now())
}

// printReachAndTold prints both lists of an incident, and then the commands for what is urgent and for looking back.
func (c *command) printReachAndTold(v *api.Incident) {
	c.printReach(v.Reach)
	c.printTold(v.Told)
	if len(v.Reach)+len(v.Told) > 0 {
		c.Printf("\n")
	}
	for _, r := range v.Told {
		if r.Urgent && r.Action != nil {
			c.Printf("To tell the safety-critical customer %s: %s\n", r.Name, r.Action)
		}
	}
	for _, step := range v.OtherSteps {
		if isLookBack(step) {
			c.PrintHint("To %s: %s", step.Says, step.Action)
		}
	}
}

// isLookBack reports whether a step lists the callers from before an incident. Only the incident's summary shows it.
func isLookBack(step api.Step) bool { return step.Action.Is(words.ListCustomers) }

// listOtherSteps returns the steps that every command on an incident prints before the next step.
func listOtherSteps(v *api.Incident) []api.Step {
	return slices.DeleteFunc(slices.Clone(v.OtherSteps), func(step api.Step) bool { return isLookBack(step) || startsDeadline(step) })
}

// startsDeadline reports whether a step records a finding from which another reporting deadline would count.
func startsDeadline(step api.Step) bool { return step.Action.Is(words.SetTime) }

// printUnstartedDeadlines asks for such findings. Only the incident's summary and the commands that record harm do so.
func (c *command) printUnstartedDeadlines(v *api.Incident) {
	for _, step := range slicesx.Filter(v.OtherSteps, startsDeadline) {
		c.PrintStep(&step, "")
	}
}
