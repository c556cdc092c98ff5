package term

import (
	"time"

	"andon/api"
	"andon/internal/domain/monitoring/change"
	"andon/internal/lib/words"
)

// PrintExcerpt prints matched tool calls or changed lines, and warns of what they lack. Their texts are hostile.
func (c *Command) PrintExcerpt(e *api.Excerpt) {
	session := ""
	for _, call := range e.Calls {
		if call.Session != session {
			session = call.Session
			c.Printf("\nMatched calls of agent session %s:\n", words.QuoteInput(session))
		}
		note := words.Join(", ", call.At.UTC().Format(time.TimeOnly)+" UTC", call.Request, api.DescribeRepeats(1, call.Times))
		c.PrintTranscriptStep("tool_call", call.Tool, call.Text, words.EscapeLine(note))
		if call.Omitted > 0 {
			c.Printf("  The output omits the last %s of this call.\n", words.Plural(int64(call.Omitted), "byte"))
		}
		if call.Matched != "" {
			c.PrintTranscriptStep("matched_part", "", call.Matched, "")
		}
	}
	for _, edit := range e.Lines {
		c.Printf("\n%s:\n", words.Join(" of ", "Changed lines", words.Few(edit.ListSenders(), 20)))
		for _, line := range edit.Removed {
			c.PrintQuoted("- " + words.EscapeInvisible(line))
		}
		for _, line := range edit.Added {
			c.PrintQuoted("+ " + words.EscapeInvisible(line))
		}
	}
	c.Printf("\n")
	for _, gap := range e.Missing {
		c.PrintWarning("%s", gap.DescribeTranscriptGap())
	}
}

// PrintOutcomes prints how requests ended before and after a change, if the control plane has counted that.
func (c *Command) PrintOutcomes(v *api.ChangeDetail) {
	if v.Before == nil || v.After == nil {
		return
	}
	Row(c, "Before", change.DescribeOutcomes(v.Before, v.OutcomesPartial))
	Row(c, "After", change.DescribeOutcomes(v.After, v.OutcomesPartial))
	if v.After.Requests > 0 && !v.After.Marks.HasRatings() {
		Row(c, "Ratings", api.NoRatings)
	}
}
