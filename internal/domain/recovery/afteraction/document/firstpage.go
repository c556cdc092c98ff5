package document

import (
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/domain/recovery/afteraction"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// maxFirstPageActions keeps the first page to one page.
const maxFirstPageActions = 5

// listFirstPage returns the opening of a postmortem, for readers who do not operate Andon. Andon's own sentences in it
// name no record, no account and no end user.
func listFirstPage(v *api.AfterAction) []Section {
	newSection := func(name, title string, lines []api.Sentence) Section {
		return Section{Name: name, Title: title, Lines: slicesx.Map(lines, func(l api.Sentence) api.Sentence {
			if v.State == afteraction.Complete || v.State == afteraction.Waived { // Nothing is left to fill in.
				l.Unknown = ""
			}
			return api.Sentence{Text: Plain(l.Text), Unknown: l.Unknown}
		})}
	}
	return []Section{
		newSection("overview", "Impact", v.Impact),
		newSection("cause", "Cause", describeCause(v)),
		newSection("response", "Actions", slices.Concat(describeResponse(v), texts(describeFactors(v)), describeFollowUp(v))),
	}
}

func describeCause(v *api.AfterAction) []api.Sentence {
	lines := texts(slicesx.Map(v.Causes, words.EndSentence)...)
	origins := words.And(slicesx.Map(v.Findings.Origins, afteraction.Origins.Says))
	switch {
	case origins == "" && len(lines) == 0:
		lines = []api.Sentence{{Text: "The root cause has not been recorded yet.", Unknown: "cause"}}
	case len(lines) == 0:
		lines = []api.Sentence{{Text: "The root cause was " + origins + ". No details have been recorded.", Unknown: "cause"}}
	case origins != "":
		lines = append(lines, texts("The root cause was "+origins+".")...)
	}
	var threat string
	if len(v.Threats) > 0 {
		threat = "The incident matched the threat " + strings.Join(v.Threats, " and the threat ") + " in the response plan."
	} else if !lacksPlan(v) {
		threat = "The incident matched none of the threats in the response plan."
	}
	return append(lines, texts(threat)...)
}

// lacksPlan reports whether the installation has no response plan. Only then can the draft not fill in the threat.
func lacksPlan(v *api.AfterAction) bool {
	return slices.Contains(v.Items, api.AfterActionItem{Name: "threat", Filled: "no"})
}

// listDraftedCauses leaves out that no trigger or playbook was used, if there is no plan that could have any.
func listDraftedCauses(v *api.AfterAction) []api.DraftedCause {
	if !lacksPlan(v) {
		return v.Drafted
	}
	return slicesx.Filter(v.Drafted, func(c api.DraftedCause) bool {
		return c.Cause != afteraction.NoTrigger && c.Cause != afteraction.NoPlaybook
	})
}

func describeFactors(v *api.AfterAction) string {
	start := "The review found these weaknesses: "
	factors := v.Findings.LetThrough
	if len(factors) == 0 {
		start = "The audit log shows these weaknesses in the detection or the response: "
		factors = slicesx.Map(listDraftedCauses(v), func(c api.DraftedCause) string { return c.Cause })
	}
	factors = slicesx.Filter(factors, func(name string) bool { return name != afteraction.NoCause })
	if len(factors) == 0 {
		return ""
	}
	return start + words.And(slicesx.Map(factors, afteraction.LetThrough.Says)) + "."
}

func describeResponse(v *api.AfterAction) []api.Sentence {
	return texts(slicesx.Map(v.Response, func(s api.Sentence) string { return s.Text })...)
}

// describeFollowUp lists the action items, the open ones first.
func describeFollowUp(v *api.AfterAction) []api.Sentence {
	var open, done []string
	for i := range v.Actions {
		a := &v.Actions[i]
		text := words.EndSentence(a.Text)
		switch {
		case a.Late:
			open = append(open, "Overdue since "+a.Due.UTC().Format(time.DateOnly)+": "+text)
		case afteraction.IsOpen(a):
			open = append(open, "Due by "+a.Due.UTC().Format(time.DateOnly)+": "+text)
		case a.Status != afteraction.ActionDropped:
			done = append(done, "Done: "+text)
		}
	}
	all := append(open, done...)
	switch {
	case len(all) > maxFirstPageActions:
		more := words.Plural(int64(len(all)-maxFirstPageActions), "more action item")
		return texts(append(all[:maxFirstPageActions], "The full postmortem has "+more+".")...)
	case len(all) > 0:
		return texts(all...)
	case v.Findings.NoActions != "":
		return texts("No action items are needed: " + v.Findings.NoActions)
	}
	return texts("No action items have been agreed yet.")
}

// describeForSummary returns the line below the title of the first page, if that page stands alone.
func describeForSummary(v *api.AfterAction) string {
	text := "This is the summary of a draft postmortem."
	switch v.State {
	case afteraction.Complete:
		text = "This is the summary of a postmortem that was completed on " + v.CompletedAt.UTC().Format(time.DateOnly) + "."
	case afteraction.Waived:
		text = "This is the summary of a postmortem that was waived."
	}
	if v.HasChanged {
		text += " It includes later changes."
	}
	if v.Exercise {
		text = "EXERCISE. " + text
	}
	return text + " Sharing label: TLP:" + string(v.TLP) + "."
}
