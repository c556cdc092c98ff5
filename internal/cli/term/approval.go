package term

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"andon/api"
	apiclient "andon/api/client"
	"andon/authority"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// Act is an approval request, with the fields that commands print.
type Act struct {
	api.PendingAct
	Evidence *api.EvidenceWish `json:"evidence,omitempty"`
	Effect   *api.Effect       `json:"effect,omitempty"`

	isNew bool // The reader has just made the request.
}

// ToRatify describes the ratifications that are still missing, or why none was needed after all.
func ToRatify(r *api.Ratification, id string, now time.Time) Text {
	if r != nil && r.Approvals == 0 && len(r.By) == 0 {
		return TextOf(words.NoRatification(r.Share, r.Rules))
	}
	if r == nil || r.State == "ratified" {
		return Text{}
	}
	text := fmt.Sprintf("Correction %s needs confirmation from %s (%s), due %s.", id, words.Plural(int64(r.Approvals-len(r.By)), "more operator"), words.Either(authority.SetOf(r.Approvers...).Names()), words.Until(r.Until, now))
	switch {
	case r.State == "overdue":
		text += " The confirmation is OVERDUE."
	case r.Then == authority.Lapse:
		text += " Otherwise, it is lifted automatically."
	}
	if r.ShareGap != "" {
		text += " Andon cannot measure how much traffic is affected, because " + r.ShareGap + "."
	}
	if r.Provisional {
		text += " This may change once Andon has measured how much traffic is affected."
	}
	return Textf("%s To confirm: %s", text, words.Ratify.On(id))
}

// PrintAct prints an approval request, with the commands to answer it.
func (c *Command) PrintAct(a *Act) {
	c.printActHeading(a)
	c.PrintChanges(a.Changes)
	if len(a.Changes) > shownChanges {
		c.Printf("    To see the remaining changes (%d): %s\n", len(a.Changes)-shownChanges, words.ShowApproval.On(a.ID, "-o", "json"))
	}
	c.printActStatus(a)
}

func (c *Command) printActHeading(a *Act) {
	state := words.DescribeApprovalState(a.State)
	c.Printf("Approval request %s (%s): %s\n", a.ID, state, a.Says)
	c.Printf("  Requested by %s (%s): %s\n", c.Person(a.AskedBy), words.Until(a.AskedAt, c.Now()), a.Reason)
	c.printRequestedBundle(a.Bundle)
	for line := range strings.Lines(a.Document) {
		c.Printf("    | %s\n", strings.TrimRight(line, " \n"))
	}
}

// printActImpact prints the traffic that a request affects, its results and its warnings.
func (c *Command) printActImpact(a *Act) {
	for _, t := range a.Traffic {
		if t.Stage > 0 { // A stage with too little traffic has a warning.
			continue
		}
		if !slices.ContainsFunc(a.Warnings, func(w api.Warning) bool { return w.Detail == t.Says }) {
			c.Printf("  Traffic: %s\n", Prose(t.Says))
		}
	}
	c.PrintChanges(a.Results)
	for _, w := range a.Warnings {
		c.Printf("  %s %s\n", Warning, Prose(w.Detail))
	}
	if e := a.Evidence; e != nil && e.Take == "skip" {
		c.Printf("  %s No evidence snapshot is saved before this change, because %s chose to skip it: %s\n", Warning, c.Person(a.AskedBy), e.Reason)
	} else if e != nil {
		c.Printf("  Andon saves an evidence snapshot of the state before this change.\n")
	}
}

// printActStatus prints the impact of a request, its answers, and who can still answer.
func (c *Command) printActStatus(a *Act) {
	c.printActImpact(a)
	for _, x := range a.Answers {
		word := "Approved"
		if !x.Yes {
			word = "Declined"
		}
		note := ""
		if !x.Counts {
			note = " (no longer counts)"
		}
		if x.Note != "" {
			note += " (" + api.NoteInWords(x.Note) + ")"
		}
		if x.Reason != "" {
			note = ": " + x.Reason + note
		}
		c.Printf("  %s by %s %s%s\n", word, c.Person(x.By), words.Until(x.At, c.Now()), note)
	}
	if a.State != "open" {
		result := "The request was closed as " + words.DescribeApprovalState(a.State)
		if a.State == "carried" {
			result = "The change was approved and applied"
		}
		why := "."
		if a.Why != "" {
			why = ": " + a.Why
		}
		c.Printf("  %s %s%s\n", result, words.Until(a.EndedAt, c.Now()), Prose(why))
		c.printExecuted(a)
		return
	}
	c.Printf("  The request has %d of %d approvals from the role %s, due %s (approval rule: %s).\n", a.Counted, a.Takes.Approvals, words.Either(authority.SetOf(a.Takes.Approvers...).Names()), words.Until(a.Until, c.Now()), strings.Join(a.Takes.Rules, ", "))
	switch {
	case len(a.CanAnswer) > 0:
		c.Printf("  Eligible approvers: %s\n", strings.Join(a.CanAnswer, ", "))
	case len(a.ToEnrol) > 0:
		c.Printf("  No operator can approve this request yet.\n")
	default:
		c.Printf("  No operator can approve this request.\n")
	}
	if len(a.ToEnrol) > 0 {
		c.PrintfFor(Others, "  These operators can approve after they enroll: %s. Each must run: %s\n", strings.Join(a.ToEnrol, ", "), EnrollOperator.With())
	}
	if a.Excluded != nil {
		c.Printf("  %s\n", describeExclusion(a.Excluded))
		if len(a.CanAnswer)+len(a.ToEnrol) == 0 {
			return
		}
	} else if a.LacksApprovers() {
		c.Printf("  There are too few approvers, because only operators who had the role at the time of the request count.\n")
		if api.TakesBreakGlass(a.Act, a.Do) {
			c.Printf("  If the change cannot wait, repeat the command with --break-glass to skip approval.\n")
		}
		c.Printf("  Once enough operators have the role, %s must withdraw this request and repeat the command: %s\n", c.Person(a.AskedBy), WithdrawApproval.On(a.ID))
		if len(a.CanAnswer)+len(a.ToEnrol) == 0 {
			return
		}
	}
	if a.YourWord != "" {
		if !a.isNew {
			c.PrintfFor(Others, "  %s\n", Prose(a.YourWord))
		}
		who := cmp.Or(words.Either(a.CanAnswer), "an eligible approver")
		c.addStep(nextStep{who: who, runner: Others, command: TextOf(words.Approve.On(a.ID))})
		return
	}
	c.Printf("To approve: %s\n", words.Approve.On(a.ID))
}

// WarnOfExclusion says that a marking leaves too few approvers, and how to add them. It prints nothing if e is nil.
func (c *Command) WarnOfExclusion(e *api.Exclusion) {
	if e != nil {
		c.PrintWarning("%s", describeExclusion(e))
	}
}

func describeExclusion(e *api.Exclusion) Text {
	if e.Action == nil {
		return Textf("%s", e.Explain())
	}
	return Textf("%s To add them to the list: %s", e.Explain(), e.Action)
}

// shownChanges is how many changes of a command are printed.
const shownChanges = 25

// PrintChanges prints what a command would change: - ends, + begins, ~ changes.
func (c *Command) PrintChanges(changes []api.ActChange) {
	for i, ch := range changes[:min(len(changes), shownChanges)] {
		if i > 0 && ch.Stage != nil && changes[i-1].Stage != nil { // The line above has the callers before this stage.
			ch.Now = ""
			ch.Then = "→ " + ch.Then
		}
		c.printChange(ch, c.Cut(describeChange(ch), 300))
	}
}

func describeChange(ch api.ActChange) string {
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
	return line
}

func (c *Command) printChange(ch api.ActChange, line string) {
	c.Printf("    %s\n", Prose(line))
	for _, s := range ch.Still {
		c.Printf("      Still active: %s\n", s)
	}
	for _, u := range ch.Unmet {
		c.Printf("      Condition NOT met: %s\n", Prose(u))
	}
	if ch.Loosens != "" {
		c.Printf("      Less strict than before: %s\n", ch.Loosens)
	}
}

// Waited prints that a command needs approval, and returns an error with exit code 3.
func (c *Command) Waited(w *apiclient.Waiting) error {
	a := Act{PendingAct: w.Approval, Evidence: (*api.EvidenceWish)(w.Approval.Evidence), isNew: true}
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
			isShownBelow := slices.ContainsFunc(a.Warnings, func(own api.Warning) bool { return own.Detail == x.Detail })
			if !isShownBelow {
				c.PrintWarning("%s", Prose(x.Detail))
			}
		}
		a.Changes = slices.DeleteFunc(slices.Clone(a.Changes), func(ch api.ActChange) bool { return ch.Subject == api.SubjectWarning })
		if w.Done != "" {
			c.Printf("%s. The rest of the change needs approval.\n", words.Capital(w.Done))
		} else {
			c.Printf("This change needs approval, so it has not been applied yet.\n")
		}
		c.PrintAct(&a)
		c.PrintUndo(WithdrawApproval.On(a.ID))
		c.printNextWhileWaiting(&a)
	}
	return Exits(ExitRefused, w.Error())
}

// printNextWhileWaiting prints the next step after a command has made an approval request.
func (c *Command) printNextWhileWaiting(a *Act) {
	if a.Excluded != nil && a.Excluded.Action != nil {
		c.PrintNext(a.Excluded.Action)
		return
	}
	again := c.RepeatWithBreakGlass()
	if again == nil || a.Excluded != nil || !a.LacksApprovers() || !api.TakesBreakGlass(a.Act, a.Do) {
		c.Next(context.Background(), a.Incidents...)
		return
	}
	c.Printf("%s\n", BreakGlassEffect)
	c.PrintNext(again)
}

// maxNamedCorrections is how many corrections the line about a policy revision names.
const maxNamedCorrections = 5

// printExecuted prints where an approved and executed command is enforced, and how long that took.
func (c *Command) printExecuted(a *Act) {
	if a.Revision == 0 {
		return
	}
	if len(a.Corrections) > 0 && len(a.Corrections) <= maxNamedCorrections {
		c.Printf("  Policy revision %d changed %s.\n", a.Revision, strings.Join(a.Corrections, ", "))
	} else {
		c.Printf("  The change is in policy revision %d.\n", a.Revision) // of a list, for example
	}
	if a.Effect != nil {
		isNotable := func(p api.PointEffect) bool { return p.State != "synced" || p.Error != "" || p.Cut > 0 }
		c.Points(&api.Effect{Points: slicesx.Filter(a.Effect.Points, isNotable)})
	}
	c.PrintGaps(a.Effect)
	switch pending, _ := Pending(WithoutLimited(a.Effect)); {
	case a.Effect == nil, OnlyLimited(a.Effect):
	case len(pending) > 0:
		c.Printf("  These gateways do not enforce the change yet: %s\n", strings.Join(pending, ", "))
	case a.TimeToEffect != nil:
		c.Printf("  Enforced on every connected gateway in %s.\n", words.Span(time.Duration(*a.TimeToEffect*float64(time.Millisecond))))
	default:
		c.Printf("  Enforced on every connected gateway.\n")
	}
}
