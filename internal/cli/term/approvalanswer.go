package term

import (
	"slices"

	"andon/api"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// PrintApproved prints the result of an approval. It repeats the whole request only if something stands in its way.
func (c *Command) PrintApproved(a *Act) {
	hasRemark := func(answer api.Answer) bool { return !answer.Counts || answer.Note != "" }
	canProceed := a.State == "open" && len(a.CanAnswer) > 0 && len(a.ToEnrol) == 0 && a.Excluded == nil && !a.LacksApprovers()
	if !canProceed && a.State != "carried" || slices.ContainsFunc(a.Answers, hasRemark) {
		if a.State == "open" {
			a.YourWord = "Your approval is recorded." // The control plane explains why you cannot approve again.
		}
		c.PrintAct(a)
		return
	}
	if canProceed {
		c.Printf("Approved %s (%d of %d approvals): %s\n", a.ID, a.Counted, a.Takes.Approvals, a.Says)
		c.printActImpact(a)
		c.addStep(nextStep{who: words.Either(a.CanAnswer), runner: Others, command: TextOf(words.Approve.On(a.ID))})
		return
	}
	c.Printf("Approved and applied %s: %s\n", a.ID, a.Says)
	if a.Why != "" {
		c.Printf("  %s\n", Prose(a.Why))
	}
	c.PrintChanges(slicesx.Filter(a.Changes, hasCaveat))
	c.printActImpact(a)
	c.printExecuted(a)
}

// hasCaveat reports whether a change does more or less than the request's title says.
func hasCaveat(change api.ActChange) bool {
	return change.What == api.ChangeNone || change.Kept != nil || len(change.Still) > 0 || len(change.Unmet) > 0 || change.Loosens != ""
}
