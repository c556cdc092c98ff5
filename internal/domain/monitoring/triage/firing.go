package triage

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"andon/internal/lib/words"
	"andon/plan"
	"andon/signaltype"
	"andon/trigger"
)

// DescribeFiring says what made a trigger fire: "chat-large is failing for 23% of requests". subject names the caller
// or the model at the start of a sentence. last is the signal that reached the threshold. p and last may be nil.
func DescribeFiring(p *plan.Plan, t *plan.Trigger, fired *trigger.Fired, subject string, last *trigger.Signal) string {
	if t.Per == "" {
		subject = ""
	}
	text, notes := describeEvent(p, t, fired, subject)
	if text == "" {
		text = describeCount(t, fired, subject)
	}
	if failure := describeFailedEval(t, fired, last); failure != "" {
		text, notes = failure, ""
	} else if len(t.Where) > 0 || t.When != "" { // Only the trigger tells which of these signals were counted.
		notes = words.Join(", ", notes, "trigger "+t.Name)
	}
	if fired.Late {
		notes = words.Join(", ", notes, "reported late")
	}
	if notes == "" {
		return text
	}
	return text + " (" + notes + ")"
}

// countsPlainly reports whether a trigger fires for a number of signals of one type.
func countsPlainly(t *plan.Trigger) bool {
	return !t.Absent && t.Of == "" && t.Distinct == "" && t.Sum == "" && len(t.Then) == 0
}

// describeFailedEval names the model and the eval of a firing for one failed eval; "" for any other firing.
func describeFailedEval(t *plan.Trigger, fired *trigger.Fired, last *trigger.Signal) string {
	isOneFailure := t.Signal == signaltype.EvaluationFailed && countsPlainly(t) && fired.Count == 1 && !fired.Group
	if !isOneFailure || last == nil || last.Data["evaluation"] == "" {
		return ""
	}
	model := "A model"
	if len(last.Models) == 1 {
		model = last.Models[0]
	}
	return model + " failed the eval " + strings.Join(strings.Fields(last.Data["evaluation"]), " ")
}

// describeEvent says what has happened in the words of the plan or of a built-in type, if these say more than a count
// does. notes then has the subject and the count. It never quotes a signal's own title, which strangers may have written.
func describeEvent(p *plan.Plan, t *plan.Trigger, fired *trigger.Fired, subject string) (text, notes string) {
	if !countsPlainly(t) {
		return "", ""
	}
	kind, isBuiltIn := signaltype.Find(t.Signal)
	if isBuiltIn {
		if kind.From != signaltype.Outside || fired.Count != 1 || subject != "" {
			return "", ""
		}
		return words.Capital(kind.Says), ""
	}
	kind, _ = p.SignalType(t.Signal)
	text = strings.Join(strings.Fields(cmp.Or(kind.Says, findIndicatorName(p, t))), " ")
	if text == "" {
		return "", ""
	}
	text = words.Capital(strings.TrimSuffix(text, "."))
	if subject != "" {
		text = subject + ": " + text
	}
	if fired.Count > 1 {
		notes = words.Plural(fired.Count, "signal") + " in " + t.Window.String()
	}
	return text, notes
}

// findIndicatorName returns how the trigger's threat describes the signals that the trigger counts, or "".
func findIndicatorName(p *plan.Plan, t *plan.Trigger) string {
	if p == nil {
		return ""
	}
	for i := range p.Threats {
		if !slices.Contains(p.Threats[i].Triggers, t.Name) {
			continue
		}
		for _, in := range p.Threats[i].Indicators {
			if in.Signal == t.Signal {
				return in.Name
			}
		}
	}
	return ""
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
	var text strings.Builder
	text.WriteString(had + signaltype.Count(t.Signal, fired.Count))
	for _, next := range t.Then {
		text.WriteString(", then " + signaltype.One(next.Signal))
	}
	if fired.Count == 1 && len(t.Then) == 0 {
		return text.String()
	}
	return text.String() + within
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
