package playbook

import (
	"slices"
	"strconv"
	"time"

	"andon/correction"
	"andon/internal/lib/words"
)

// The choices about a temporary containment.
const (
	Extend  = "extend"  // it is prolonged, and has to be decided on again later
	Replace = "replace" // the steps of the playbook begin; the containment is extended once more, see Gap.EndIfKept
	LetGo   = "lapse"   // it ends at its deadline
)

// GapChoices lists all choices.
var GapChoices = []string{Extend, Replace, LetGo}

// Grace is how long the corrections of a temporary containment stay in force after the deadline
// for its decision, unless it is set to lapse. Their end is set when they are applied, so that
// gateways end them even without a control plane. While the control plane is running and there
// is no decision, it moves the end. So the containment always ends at some time, but neither a
// late decision nor a day without a control plane loosens it.
const Grace = 24 * time.Hour

// LastCall is the time before its end at which a temporary containment raises another alarm.
const LastCall = 15 * time.Minute

// The alarms of a temporary containment.
const (
	AlarmHalf    = "half"     // half of its time is over
	AlarmLast    = "last"     // 15 minutes are left
	AlarmOverdue = "overdue"  // there was no decision in time; it stays in force
	AlarmMoved   = "extended" // there was no decision; the end of its corrections was moved
)

// Gap is a temporary containment that was applied.
type Gap struct {
	Corrections []string            `json:"corrections"`
	For         correction.Duration `json:"for"`
	Then        string              `json:"then"`
	Since       time.Time           `json:"since"`      // start of the time for the deadline
	DecideBy    time.Time           `json:"decide_by"`  // deadline of the decision
	ExpiresAt   time.Time           `json:"expires_at"` // when the corrections end by themselves
	Alarms      []string            `json:"alarms,omitempty"`
	Choice      string              `json:"choice,omitempty"` // replace or lapse, after the decision
	Extended    int                 `json:"extended,omitempty"`
	Next        string              `json:"next,omitempty"` // id of the run that replaces it

	LeftOut []string `json:"left_out,omitempty"` // sentences about each correction that was not applied, because nobody accepted its substitute
}

// Times returns the deadline of the decision and the end of the corrections, for a containment
// that is applied, or prolonged by d, at the time now. If it is set to lapse, the deadline is a
// little before the end.
func (g *StopGap) Times(now time.Time, d correction.Duration) (decideBy, expires time.Time) {
	end := now.Add(time.Duration(d))
	if g.Then == Lapse {
		return end.Add(-min(LastCall, time.Duration(d)/4)), end
	}
	return end, end.Add(Grace)
}

// EndIfKept returns when the corrections end if they are kept for d at the time now, by Extend or
// Replace. Unless the containment is set to lapse, that includes Grace. The end never becomes earlier.
func (g *Gap) EndIfKept(now time.Time, d correction.Duration) time.Time {
	if _, end := (&StopGap{Then: g.Then}).Times(now, d); end.After(g.ExpiresAt) {
		return end
	}
	return g.ExpiresAt
}

// EndIfLetGo returns when the corrections end if the choice at the time now is LetGo: at the deadline, or
// now if that has passed. If it is set to lapse, its end stays.
func (g *Gap) EndIfLetGo(now time.Time) time.Time {
	switch {
	case g.Then == Lapse:
		return g.ExpiresAt
	case g.DecideBy.After(now):
		return g.DecideBy
	}
	return now
}

// Overdue reports whether the deadline has passed without a decision.
func (g *Gap) Overdue() bool { return slices.Contains(g.Alarms, AlarmOverdue) }

// DueAlarm returns the alarm that is due at the time early, or "".
func (g *Gap) DueAlarm(early time.Time) string {
	if g.Choice != "" {
		return ""
	}
	end := g.DecideBy
	if g.Then == Lapse {
		end = g.ExpiresAt
	}
	for _, a := range []struct {
		name string
		at   time.Time
	}{{AlarmHalf, g.Since.Add(end.Sub(g.Since) / 2)}, {AlarmLast, end.Add(-LastCall)}, {AlarmOverdue, g.DecideBy}} {
		if !early.Before(a.at) && !slices.Contains(g.Alarms, a.name) {
			return a.name
		}
	}
	return ""
}

// Moves reports whether the end of the corrections has to be moved now, because there is no
// decision.
func (g *Gap) Moves(early time.Time) bool {
	return g.Choice == "" && g.Then != Lapse && g.Overdue() && early.After(g.ExpiresAt.Add(-Grace/2))
}

func (r *Run) takeGap(kind string, e Event, at time.Time, by string) error {
	g := r.Gap
	if g.Choice != "" {
		return disorder("an operator has already decided what happens to this temporary containment (%s)", g.Choice)
	}
	if kind == Alarmed {
		switch e.Choice {
		case AlarmHalf, AlarmLast, AlarmOverdue:
			if slices.Contains(g.Alarms, e.Choice) {
				return disorder("the %s alert for this temporary containment was already sent", e.Choice)
			}
			g.Alarms = append(g.Alarms, e.Choice)
		case AlarmMoved:
			if !e.Expires.After(g.ExpiresAt) {
				return disorder("the temporary containment's new end must be later than its current end")
			}
			g.ExpiresAt = e.Expires
		default:
			return disorder("%s is not a known alert for a temporary containment", strconv.Quote(words.Clip(e.Choice, shownBytes)))
		}
		return nil
	}
	if e.Expires.Before(g.ExpiresAt) && e.Choice != LetGo {
		return disorder("the temporary containment's new end cannot be earlier than its current end")
	}
	switch e.Choice {
	case Extend:
		g.Since, g.DecideBy, g.ExpiresAt, g.Alarms = at, e.Until, e.Expires, nil
		g.Extended++
		return nil
	case Replace:
		g.ExpiresAt, g.Next = e.Expires, e.Next
	case LetGo:
		if !e.Expires.IsZero() {
			g.ExpiresAt = e.Expires
		}
	default:
		return disorder("%s is not a valid choice for a temporary containment; use extend, replace or lapse", strconv.Quote(words.Clip(e.Choice, shownBytes)))
	}
	g.Choice = e.Choice
	r.close(Over, e, at, by)
	return nil
}

// Told says what an event of this kind means, for a timeline.
func (e *Event) Told(kind string) string {
	if kind == GapDecided && e.Choice == Extend {
		return "extended the temporary containment; the next decision is due by " + e.Until.UTC().Format("2006-01-02 15:04 UTC")
	}
	if kind != Alarmed {
		return e.Words(kind)
	}
	return "the temporary containment " + map[string]string{AlarmHalf: "is halfway to its deadline and still needs a decision", AlarmLast: "has at most 15 minutes left and still needs a decision",
		AlarmOverdue: "passed its deadline without a decision", AlarmMoved: "stays active, because nobody has decided whether to end it"}[e.Choice]
}
