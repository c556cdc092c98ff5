package incident

import (
	"fmt"
	"time"

	"andon/internal/lib/words"
)

// option describes an option of a decision. d may be nil.
func option(d *Decision, n int) string {
	if d == nil || d.Option(n) == nil {
		return fmt.Sprintf("option %d", n)
	}
	return fmt.Sprintf("option %d, %s", n, d.Option(n).Title)
}

func (e *DecisionOpened) Tell(*Decision) Told {
	return Told{Refs: []string{e.ID}, Text: fmt.Sprintf("opened decision %s, due by %s: %s (%d options; default %s)",
		e.ID, e.Deadline.UTC().Format(time.RFC3339), e.Question, len(e.Options), e.Options[e.Default-1].Title)}
}

func (e *DecisionCompared) Tell(*Decision) Told {
	return Told{Refs: []string{e.ID}, Text: "updated the impact estimates for the options of decision " + e.ID}
}

func (e *DecisionMadeBody) Tell(d *Decision) Told {
	t := Told{Refs: append(append([]string{e.ID}, e.Applied...), e.Lifted...)}
	t.Text = "decision " + e.ID + " was made by " + e.By + " (" + option(d, e.Option) + "): " + e.Rationale
	if e.Auto {
		t.Text = "decision " + e.ID + " was settled automatically (" + option(d, e.Option) + "): " + e.Rationale
	}
	return t
}

func (e *DecisionOverdue) Tell(*Decision) Told {
	return Told{Refs: []string{e.ID}, Text: "decision " + e.ID + " became overdue, and its default option was not applied: " + e.Why}
}

func (e *Dissented) Tell(d *Decision) Told {
	text := "disagreed with decision " + e.ID
	if e.Prefer != 0 {
		text += " (preferring " + option(d, e.Prefer) + ")"
	}
	return Told{Refs: []string{e.ID}, Text: text + ": " + e.Text}
}

func (e *CriterionTicked) Tell(d *Decision) Told {
	what := "met"
	if e.Unmet {
		what = "no longer met"
	}
	text := fmt.Sprint(e.Criterion)
	if d != nil && e.Criterion <= len(d.Criteria) {
		text = words.QuoteInput(d.Criteria[e.Criterion-1].Text)
	}
	return Told{Refs: []string{e.ID}, Text: "criterion " + text + " of decision " + e.ID + " was marked as " + what + ": " + e.Evidence}
}
