package triage

import (
	"cmp"
	"fmt"
	"strconv"

	"andon/internal/lib/words"
	"andon/plan"
	"andon/signaltype"
	"andon/trigger"
)

// DescribeFiring says what made a trigger fire: "chat-large is failing for 23% of requests". subject names the caller
// or the model at the start of a sentence.
func DescribeFiring(t *plan.Trigger, fired *trigger.Fired, subject string) string {
	if t.Per == "" {
		subject = ""
	}
	text := describeCount(t, fired, subject)
	var notes string
	if len(t.Where) > 0 || t.When != "" { // Only the trigger tells which of these signals were counted.
		notes = "trigger " + t.Name
	}
	if fired.Late {
		notes = words.Join(", ", notes, "reported late")
	}
	if notes == "" {
		return text
	}
	return text + " (" + notes + ")"
}

// describeCount words what was counted for a subject, which is empty if the trigger counts all signals together.
func describeCount(t *plan.Trigger, fired *trigger.Fired, subject string) string {
	had := subject + " had "
	if subject == "" {
		had = "Andon saw "
	}
	within := " in " + t.Window.String()
	switch {
	case fired.Whole > 0:
		return describeShare(t, fired, subject, had)
	case t.Absent && t.Count == 1:
		return had + "no " + signaltype.Many(t.Signal) + within
	case t.Absent:
		return had + "fewer than " + signaltype.Count(t.Signal, t.Count) + within
	case t.Distinct != "":
		return had + signaltype.Many(t.Signal) + " from " + countDistinct(t.Distinct, fired.Count) + within
	case t.Sum != "":
		return cmp.Or(subject, "Callers") + " " + describeSum(t, fired.Count) + within
	}
	text := had + signaltype.Count(t.Signal, fired.Count)
	for _, next := range t.Then {
		text += ", then " + signaltype.One(next.Signal)
	}
	if fired.Count == 1 && len(t.Then) == 0 {
		return text
	}
	return text + within
}

func describeShare(t *plan.Trigger, fired *trigger.Fired, subject, had string) string {
	share := formatShare(float64(fired.Count) / float64(fired.Whole))
	isOutage := t.Signal == signaltype.UpstreamFailing && t.Of == signaltype.TrafficCalls
	switch {
	case isOutage && subject == "":
		return share + " of requests are failing"
	case isOutage && t.Per == "model" && !fired.Group && !fired.Shared:
		return subject + " is failing for " + share + " of requests"
	}
	return fmt.Sprintf("%s%s in %s (%s of %s)",
		had, signaltype.Count(t.Signal, fired.Count), t.Window, share, signaltype.Many(t.Of))
}

// formatShare rounds to whole percents, but keeps two digits of a small share.
func formatShare(share float64) string {
	if share < 0.1 {
		return strconv.FormatFloat(100*share, 'g', 2, 64) + "%"
	}
	return fmt.Sprintf("%d%%", int64(100*share+0.5))
}

func countDistinct(field string, count int64) string {
	nouns := map[string]string{"user": "user", "org": "organization", "key": "API key", "model": "model", "source": "source"}
	if nouns[field] == "" {
		return words.Plural(count, "value") + " of " + words.Spaced(field)
	}
	return words.Plural(count, nouns[field])
}

func describeSum(t *plan.Trigger, total int64) string {
	amount := words.Number(total)
	switch t.Sum {
	case signaltype.Spend:
		return "spent $" + amount
	case signaltype.Tokens:
		return "used " + amount + " " + words.Metric(total, t.Sum)
	case signaltype.Requests, signaltype.ToolCalls:
		return "made " + amount + " " + words.Metric(total, t.Sum)
	}
	return "reached " + amount + " " + words.Spaced(t.Sum) + " in " + signaltype.Many(t.Signal)
}
