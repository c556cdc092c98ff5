package term

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"andon/api"
	apiclient "andon/api/client"
	"andon/authority"
	"andon/internal/lib/words"
)

// Act is an approval request, with the fields that commands print.
type Act struct {
	api.PendingAct
	Evidence *api.EvidenceWish `json:"evidence,omitempty"`
	Effect   *api.Effect       `json:"effect,omitempty"`
}

// ToRatify describes the ratifications that are still missing, or why none was needed after all; else "".
func ToRatify(r *api.Ratification, id string, now time.Time) string {
	if r != nil && r.Approvals == 0 && len(r.By) == 0 {
		return words.NoRatification(r.Share, r.Rules)
	}
	if r == nil || r.State == "ratified" {
		return ""
	}
	text := fmt.Sprintf("to be ratified by %d more (%s), due %s", r.Approvals-len(r.By), Either(authority.SetOf(r.Approvers...).Names()), Until(r.Until, now))
	switch {
	case r.State == "overdue":
		text += ", OVERDUE"
	case r.Then == authority.Lapse:
		text += "; else it lapses"
	}
	if r.Provisional {
		text = "provisional, until its share of traffic is measured (andon corrections " + id + "); " + text
	}
	return text + ": andon corrections confirm " + id
}

// PrintAct prints an approval request, with the commands to answer it.
func (c *Command) PrintAct(a *Act) {
	c.Printf("%s  %s  %s\n", a.ID, a.State, a.Says)
	c.Printf("  asked by %s %s: %s\n", c.Person(a.AskedBy), Until(a.AskedAt, c.Now()), a.Reason)
	if c.PrintChanges(a.Changes); len(a.Changes) > shownChanges {
		c.Printf("    and %d more: andon approvals show %s -o json\n", len(a.Changes)-shownChanges, a.ID)
	}
	for _, t := range a.Traffic {
		if !slices.ContainsFunc(a.Warnings, func(w api.Warning) bool { return w.Detail == t.Says }) {
			c.Printf("  traffic: %s\n", t.Says)
		}
	}
	c.PrintChanges(a.Results)
	for _, w := range a.Warnings {
		c.Printf("  warning: %s\n", w.Detail)
	}
	if e := a.Evidence; e != nil && e.Take == "skip" {
		c.Printf("  WITHOUT EVIDENCE of the state before it, by %s: %s\n", c.Person(a.AskedBy), e.Reason)
	} else if e != nil {
		c.Printf("  evidence of the state before it is taken\n")
	}
	for _, x := range a.Answers {
		word := "agreed"
		if !x.Yes {
			word = "declined"
		}
		note := ""
		if !x.Counts {
			note = " (does not count any more)"
		}
		if x.Note != "" {
			note += " (" + api.NoteInWords(x.Note) + ")"
		}
		if x.Reason != "" {
			note = ": " + x.Reason + note
		}
		c.Printf("  %s %s %s%s\n", c.Person(x.By), word, Until(x.At, c.Now()), note)
	}
	if a.State != "open" {
		why := ""
		if a.Why != "" {
			why = ": " + a.Why
		}
		c.Printf("  %s %s%s\n", a.State, Until(a.EndedAt, c.Now()), why)
		c.printExecuted(a)
		return
	}
	c.Printf("  %d of %d approvals; %s, %s (rule %s)\n", a.Counted, a.Takes.Approvals, Either(authority.SetOf(a.Takes.Approvers...).Names()), Until(a.Until, c.Now()), strings.Join(a.Takes.Rules, ", "))
	switch {
	case len(a.CanAnswer) > 0:
		c.Printf("  can approve: %s\n", strings.Join(a.CanAnswer, ", "))
	case len(a.ToEnrol) > 0:
		c.Printf("  NO ONE can approve yet\n")
	default:
		c.Printf("  NO ONE can approve\n")
	}
	if len(a.ToEnrol) > 0 {
		c.PrintfFor(Others, "  can approve after enrolling: %s (each runs: andon operators enroll)\n", strings.Join(a.ToEnrol, ", "))
	}
	if a.LacksApprovers() {
		c.Printf("  too few operators can approve it: only those count who had the role when it was asked for\n")
		c.Printf("  once enough have it (andon operators create --help), %s has to withdraw it (andon approvals withdraw %s) and send the command again", c.Person(a.AskedBy), a.ID)
		if api.TakesBreakGlass(a.Act, a.Do) {
			c.Printf("; or at once with --break-glass, if it cannot wait")
		}
		c.Printf("\n")
		if len(a.CanAnswer)+len(a.ToEnrol) == 0 {
			return
		}
	}
	if a.YourWord != "" {
		c.PrintfFor(Others, "  %s\nto approve, they run: andon approvals approve %s\n", a.YourWord, a.ID)
		return
	}
	c.Printf("to approve: andon approvals approve %s\n", a.ID)
}

// shownChanges is how many changes of a command are printed.
const shownChanges = 25

// PrintChanges prints what a command would change: - ends, + begins, ~ changes.
func (c *Command) PrintChanges(changes []api.ActChange) {
	for _, ch := range changes[:min(len(changes), shownChanges)] {
		line := map[string]string{api.ChangeEnds: "-", api.ChangeBegins: "+", api.ChangeChanges: "~", api.ChangeNone: "!"}[ch.What]
		for _, part := range []string{ch.Subject, ch.Now} {
			if part != "" {
				line += " " + part
			}
		}
		if ch.Then != "" && ch.Now != "" {
			line += " → " + ch.Then
		} else if ch.Then != "" {
			line += " " + ch.Then
		}
		c.Printf("    %s\n", c.Cut(line, 300))
		for _, s := range ch.Still {
			c.Printf("      still in force: %s\n", s)
		}
		for _, u := range ch.Unmet {
			c.Printf("      NOT MET: %s\n", u)
		}
		if ch.Loosens != "" {
			c.Printf("      LOOSENS: %s\n", ch.Loosens)
		}
	}
}

// Waited prints that a command needs approval, and returns an error with exit code 3.
func (c *Command) Waited(w *apiclient.Waiting) error {
	a := Act{PendingAct: w.Approval, Evidence: (*api.EvidenceWish)(w.Approval.Evidence)}
	if c.Output == "json" {
		out := map[string]any{"approval": a}
		if w.Done != "" {
			out["done"] = w.Done
		}
		if len(w.Warnings) > 0 {
			out["warnings"] = w.Warnings
		}
		if err := c.JSON(out); err != nil {
			return err
		}
	} else {
		for _, x := range w.Warnings {
			c.Printf("warning: %s\n", x.Detail)
		}
		a.Changes = slices.DeleteFunc(slices.Clone(a.Changes), func(ch api.ActChange) bool { return ch.Subject == api.SubjectWarning })
		if w.Done != "" {
			c.Printf("%s; the rest is ", w.Done)
		}
		c.Printf("not done yet: this needs approval\n")
		c.PrintAct(&a)
		c.Printf("to withdraw it: andon approvals withdraw %s\n", a.ID)
		c.Next(context.Background(), a.Incidents...)
	}
	return Exits(ExitRefused, w.Error())
}

// printExecuted prints where an approved and executed command is enforced, and how long that took.
func (c *Command) printExecuted(a *Act) {
	if a.Revision == 0 {
		return
	}
	if len(a.Corrections) > 0 {
		c.Printf("  revision %d: %s\n", a.Revision, strings.Join(a.Corrections, ", "))
	} else {
		c.Printf("  revision %d\n", a.Revision) // of a list, for example
	}
	c.Points(a.Effect)
	switch pending, _ := Pending(a.Effect); {
	case a.Effect == nil:
	case len(pending) > 0:
		c.Printf("  not yet everywhere: %s\n", strings.Join(pending, ", "))
	case a.TimeToEffect != nil:
		c.Printf("  enforced everywhere after %s\n", Span(time.Duration(*a.TimeToEffect*float64(time.Millisecond))))
	}
}
