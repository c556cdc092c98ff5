package filing

import (
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/domain/effect"
	"andon/internal/domain/execution/actuator"
	"andon/internal/domain/execution/assessment"
	"andon/internal/domain/execution/notice"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery"
	"andon/internal/domain/recovery/account"
	"andon/internal/domain/recovery/afteraction"
	"andon/internal/domain/recovery/afteraction/document"
	"andon/internal/domain/recovery/afteraction/draft"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/signaltype"
	"andon/trigger"
)

// step is one line of the chain of events.
type step struct {
	at   time.Time
	when string // at, as precisely as it is known
	text string

	outcome string // what the list of measures adds to the text
}

func newStep(at time.Time, text string) step { return step{at: at, when: FormatTime(at), text: text} }

// milestones has a sentence for each of the incident's times.
var milestones = map[string]string{
	"started_at":               "The incident began.",
	"first_signal_at":          "The first sign of the incident was observed.",
	"detected_at":              "We detected the incident.",
	"discovered_at":            "We discovered the incident.",
	"aware_at":                 "We became aware of the incident.",
	"involvement_suspected_at": "We began to suspect that the model was involved.",
	"causal_link_likely_at":    "We found it likely that the model had caused the harm.",
	"reasonable_belief_at":     "We had reason to believe that a reportable incident had occurred.",
	"determined_at":            "We determined that a reportable incident had occurred.",
	"imminent_risk_found_at":   "We found an imminent risk of death or serious injury.",
	"classified_major_at":      "We classified the incident as major.",
	"contained_at":             "We declared the incident contained.",
	"ended_at":                 "The incident ended.",
	"resolved_at":              "We resolved the incident.",
}

// writeEvents fills the chain of events, and the measures that were taken or are planned.
func (w writer) writeEvents() {
	measures := slices.Concat(w.listCorrections(), w.listRevocations(), w.listTests(), w.listFollowUps(), w.listNotices())
	w.writeSteps("timeline", slices.Concat(w.listMilestones(), measures))
	for i := range measures {
		measures[i].text = words.Join(" ", measures[i].text, measures[i].outcome)
	}
	w.writeSteps("response", measures)
	if present := w.account.DescribePresent(); present != "" && !w.hasField("summary") {
		w.fills.addLine("response", present)
	}
	for _, action := range w.Facts.Review.Actions {
		switch {
		case afteraction.IsIdea(&action) || action.Status == afteraction.ActionDropped:
		case action.Status == afteraction.ActionDone:
			w.quote("response", "Completed: ", action.Text)
		default:
			w.quote("response", "Planned by "+action.Due.UTC().Format(time.DateOnly)+": ", action.Text)
		}
	}
	w.fills.addNote("timeline", "Andon leaves out the notes on the incident's timeline. Add what led to the incident, and what your investigation has found.")
	if len(w.Facts.Corrections) > 0 {
		w.fills.addNote("response", "Andon does not list a correction's exceptions or fallback. Add them if they matter to the recipient.")
	}
	if w.Facts.Truncated {
		for _, name := range []string{"timeline", "response"} {
			w.fills.addNote(name, "The incident has more entries than Andon reads, so later actuator checks and restorations may be missing.")
		}
	}
}

func (w writer) writeSteps(name string, steps []step) {
	slices.SortStableFunc(steps, func(a, b step) int { return a.at.Truncate(time.Second).Compare(b.at.Truncate(time.Second)) })
	lines := make([]string, len(steps))
	for i, s := range steps {
		lines[i] = s.when + ": " + document.Plain(s.text)
	}
	fill := w.fills[name]
	fill.Text = strings.Join(lines, "\n")
	w.fills[name] = fill
}

func (w writer) listMilestones() (steps []step) {
	for _, name := range slices.Concat([]string{"started_at"}, incident.TimeNames) {
		t, isSet := w.times[name]
		if !isSet || slices.ContainsFunc(steps, func(s step) bool { return s.text == milestones[name] }) {
			continue
		}
		if name == "contained_at" {
			t = w.findContainment()
		}
		s := step{at: t.Value, when: draft.FormatTimeSet(t), text: milestones[name]}
		if t.Precision == "second" {
			s.when = FormatTime(t.Value)
		}
		if t.Status == estimated {
			s.when += " (estimated)"
		}
		first := slicesx.Find(w.Facts.Signals, func(x draft.Signal) bool { return x.Type != trigger.SignalFired })
		if name == "first_signal_at" && first.At.Sub(t.Value).Abs() < time.Second {
			s.text = "The first sign of the incident was " + signaltype.One(first.Type) + "."
		}
		if name == "contained_at" || name == "ended_at" || name == "resolved_at" { // They follow the measures of the same moment.
			s.at = findEnd(t)
		}
		steps = append(steps, s)
	}
	for _, relapse := range w.account.Relapses {
		steps = append(steps, step{at: relapse.ServedAt, when: FormatTime(relapse.ServedAt), text: relapse.Describe()})
	}
	return steps
}

func (w writer) listCorrections() (steps []step) {
	for _, c := range w.account.Measures {
		times := c.Times
		if !times.HasBeenActive(w.account.Now) {
			continue
		}
		s := newStep(c.BeganAt(), c.Describe()+describeLevelChanges(c.Levels))
		switch {
		case !times.Until.IsZero():
			s.text += " This measure ended at " + FormatTime(times.Until) + "."
		case c.IsBeingLifted:
			s.outcome = "We are lifting this measure in stages, and have begun to restore access."
		default:
			s.outcome = describeStanding(c.Assessed)
		}
		steps = append(steps, s)
	}
	return steps
}

// listTests says how each fix did in its test.
func (w writer) listTests() []step {
	return slicesx.Map(w.account.Tests, func(t account.Test) step {
		return newStep(t.At, words.Join(" ", words.Capital(t.DescribeResult()), t.DescribeReproduction()))
	})
}

// describeLevelChanges says how a stop became stricter or less strict, in sentences that begin with a space.
func describeLevelChanges(levels []effect.LevelSince) (text string) {
	for i := 1; i < len(levels); i++ {
		was, is := levels[i-1].Level, levels[i].Level
		at := " At " + FormatTime(levels[i].Since) + ", we "
		if was == "L2" {
			text += at + "also ended any requests that were still running."
		}
		switch {
		case is == "L4":
			text += at + "ruled out any exception to this measure."
		case was == "L4" && is < was:
			text += at + "made exceptions to this measure possible, for example for our own tests, without restoring access."
		}
	}
	return text
}

// listRevocations counts the API keys that were revoked, with one step for each minute.
func (w writer) listRevocations() (steps []step) {
	var count int64
	for _, e := range w.Facts.Timeline {
		if !e.RevokesKey {
			continue
		}
		if len(steps) == 0 || steps[len(steps)-1].when != FormatTime(e.At) {
			steps = append(steps, newStep(e.At, ""))
			count = 0
		}
		count++
		steps[len(steps)-1].text = "We revoked " + words.Plural(count, "API key") + "."
	}
	return steps
}

// describeCommand says only what was ordered, because a command does not prove that the system has obeyed.
func describeCommand(e *draft.Entry) string {
	direction := "on again"
	if e.Desired == api.ActuatorDisabled {
		direction = "off"
	}
	return "We ordered the actuator " + e.Actuator + " to switch its system " + direction + "."
}

// listFollowUps says how access was restored, what actuators were ordered to do, and what their checks found.
func (w writer) listFollowUps() (steps []step) {
	begun := map[string]bool{}
	for _, e := range w.Facts.Timeline {
		switch e.Type {
		case actuator.TypeCommanded:
			if text := describeCommand(&e); e.Actuator != "" && w.mayQuote("response", text) {
				steps = append(steps, newStep(e.At, text))
			}
		case actuator.TypeConfirmed, actuator.TypeDrifted, actuator.TypeOverdue:
			if w.mayQuote("response", e.Text) {
				steps = append(steps, newStep(e.At, words.EndSentence(words.Capital(e.Text))))
			}
		case recovery.TypeOpened:
			if !begun[e.Restoration] {
				steps = append(steps, newStep(e.At, "We began to restore access in monitored stages."))
			}
			begun[e.Restoration] = true
		case recovery.TypeBreached:
			steps = append(steps, newStep(e.At, "Our monitoring found a problem while access was being restored."))
		case recovery.TypeAborted:
			steps = append(steps, newStep(e.At, "We abandoned the restoration of access."))
		case recovery.TypeDone:
			steps = append(steps, newStep(e.At, "We completed the restoration of access."))
		}
	}
	return steps
}

// noticeRecipients names each audience whose notices are measures.
var noticeRecipients = map[string]string{
	notice.Customers:  "customers",
	notice.Dependants: "those whose systems depend on the model",
	notice.Partners:   "our partners",
}

// listNotices says what customers, dependent systems, partners and the public were told, and when they first were.
func (w writer) listNotices() (steps []step) {
	for i := range w.Facts.Notices {
		n := &w.Facts.Notices[i]
		if !n.Released() || n.Kind == notice.Test || !n.Public && noticeRecipients[n.Audience] == "" {
			continue
		}
		text := w.describeNotice(n)
		if !slices.ContainsFunc(steps, func(s step) bool { return s.text == text }) {
			steps = append(steps, newStep(n.ReleasedAt, text))
		}
	}
	return steps
}

// describeNotice says what a notice was about, so that news of a restriction does not pass for news of the harm.
func (w writer) describeNotice(n *notice.Notice) string {
	text := "We " + describeSending(n.Totals) + " a notice to " + noticeRecipients[n.Audience]
	if n.Public {
		text = "We published a notice on our status page"
	}
	switch {
	case n.Commitment != "" || len(n.Corrections) == 0:
		w.fills.addNote("response", "Andon does not quote notice "+n.ID+". Add what it told its recipients.")
		return text + ". Its text is not included in this report."
	case n.Kind == notice.Last:
		return text + ", which said that restrictions had ended."
	}
	text += ", which concerned the restrictions on access."
	w.fills.addNote("response", "A notice about restrictions does not tell its recipients of the harm. If you must inform them of it, say whether you have.")
	if n.Shown != nil && w.mayQuote("response", n.Shown.Reason) {
		text += words.EndSentence(" The reason that it gave was “" + n.Shown.Reason + "”")
	}
	return text
}

// describeSending returns the verb for an approved notice. It says "sent" only if the notice has reached someone.
func describeSending(totals *notice.Totals) string {
	switch {
	case totals == nil:
		return "began to send"
	case totals.Sent+totals.Answered == 0:
		return "tried to send"
	}
	return "sent"
}

// describeStanding says that a measure has not ended. Only a verified one is said to be in place.
func describeStanding(h assessment.History) string {
	if h.IsVerified() {
		return "This measure is still in place."
	}
	return "We have not withdrawn this measure."
}
