package state

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/authority"
	"andon/correction"
	"andon/internal/control/entry"
	"andon/internal/domain/monitoring/alertevent"
	"andon/ledger"
	"andon/order"
)

type reminderState struct {
	Sent  map[string]Reminded // of which items operators were reminded lately: see entry.RemindedBody
	Ended []string            // timed corrections that have ended, and that operators were not told about yet
}

// Reminded is when operators were last reminded of an item, and how often.
type Reminded struct {
	At    time.Time
	Times int
}

const (
	remindedKept = 3 * 24 * time.Hour // what is still overdue is reminded of more often
	endedKept    = time.Hour          // ledgers of earlier releases have many ends that no operator was told about
)

var reminderEvents = []declared{
	&Event[entry.RemindedBody]{Type: entry.TypeReminded, Fold: foldReminded, Text: entry.RemindedBody.Text, Alert: alertReminded,
		About: func(b entry.RemindedBody) Subject { return Subject{Inside: b.Incidents()} }},
}

func foldReminded(s *State, e ledger.Entry, b entry.RemindedBody, _ *order.Order) (func(), error) {
	for _, item := range slices.Concat(b.Overdue, b.Still) {
		if len(strings.Fields(item)) < 2 {
			return nil, fmt.Errorf("a reminder refers to the invalid item %q: %w", item, api.ErrInconsistent)
		}
	}
	return func() {
		for _, x := range b.Ending {
			if r := s.Correction(x.ID); r != nil {
				r.EndTold = x.At
			}
		}
		s.Reminder.Ended = slices.DeleteFunc(s.Reminder.Ended, func(id string) bool { return slices.Contains(b.Ended, id) })
		for _, id := range b.Ratify {
			if r := s.Correction(id); r != nil && r.Ratification != nil {
				r.Ratification.Told = true
			}
		}
		if s.Reminder.Sent == nil {
			s.Reminder.Sent = map[string]Reminded{}
		}
		maps.DeleteFunc(s.Reminder.Sent, func(_ string, x Reminded) bool { return x.At.Before(e.At.Add(-remindedKept)) })
		for _, item := range slices.Concat(b.Overdue, b.Still) {
			s.Reminder.Sent[item] = Reminded{e.At.UTC(), s.Reminder.Sent[item].Times + 1}
			s.AfterActions.Reminded(item)
		}
	}, nil
}

// ended remembers that a timed correction has ended.
func (s *State) ended(r *Record) {
	if r.ExpiryRecorded() && r.Mode != correction.Shadow && r.With == "" {
		ended := s.Reminder.Ended
		for len(ended) > 0 && r.Changed.Sub(s.Correction(ended[0]).Changed) > endedKept {
			ended = ended[1:]
		}
		s.Reminder.Ended = append(ended, r.ID)
	}
}

// alertReminded alerts about each item by itself, so that each can be closed. Of many that end
// together, and of those that are still overdue, there is one alert.
func alertReminded(s *State, e ledger.Entry, b entry.RemindedBody) (out []Alert) {
	add := func(event, text, id, key string) {
		out = append(out, Alert{Event: event, Text: text, Correction: id, Key: key, Alarm: event == alertevent.Overdue})
	}
	words := func(id string) string {
		if r := s.Correction(id); r != nil {
			return " (" + CorrectionWords(&r.Correction) + ")"
		}
		return ""
	}
	const apart = 3
	if len(b.Ending)+len(b.Ended) > apart {
		add(alertevent.Ending, makeSentence(entry.RemindedBody{Ending: b.Ending, Ended: b.Ended}.Text()), "", "")
	} else {
		for _, x := range b.Ending {
			add(alertevent.Ending, "Correction "+x.ID+words(x.ID)+" expires at "+x.At.UTC().Format("15:04 UTC")+". Extend it if it is still needed.", x.ID, "")
		}
		for _, id := range b.Ended {
			add(alertevent.Ending, "Correction "+id+words(id)+" has ended.", id, id+" ended")
		}
	}
	for _, id := range b.Ratify {
		if r := s.Correction(id); r != nil && r.Ratification != nil {
			add(alertevent.Approval, "Correction "+id+words(id)+" "+r.Ratification.describeNeed(), id, "")
		}
	}
	for _, item := range b.Overdue {
		if id, ok := strings.CutPrefix(item, "correction "); ok {
			add(alertevent.Overdue, "Correction "+id+" is past its reminder date"+b.Whom(s.NameOf, item)+". Extend it if it is still needed, or lift it.", id, "")
		} else {
			add(alertevent.Overdue, makeSentence(entry.ItemWords(item)+" is overdue"+b.Whom(s.NameOf, item)), "", item)
		}
	}
	if len(b.Still) > 0 {
		add(alertevent.Overdue, "These items are "+entry.RemindedBody{Still: b.Still}.Text()+b.Whom(s.NameOf, b.Still...)+".", "", fmt.Sprintf("entry %d", e.Seq))
	}
	return out
}

// DescribeConfirmation says who has yet to confirm a correction, and by when. It returns "" if nobody has to.
func (r *Record) DescribeConfirmation() string {
	if r.EndRecorded() || !r.Ratification.Pending() {
		return ""
	}
	return "Correction " + r.ID + " " + r.Ratification.describeNeed()
}

// describeNeed returns the end of a sentence whose subject is the correction.
func (r *Ratified) describeNeed() string {
	text := "needs confirmation from " + entry.OthersOf(r.Approvals, r.Approvers) + formatDeadline(r.Until) + "."
	if r.Then == authority.Lapse {
		text += " Otherwise it lapses, and its callers get access again."
	}
	return text
}

// settled ends the alerts that a reminder about a correction caused, once an operator has looked
// at it or it has ended. ratified says that it was ratified.
func (s *State) settled(r *Record, how string, ratified bool) (out []Alert) {
	over := func(event string) {
		out = append(out, Alert{Event: event, Text: "Correction " + r.ID + " " + how + ".", Correction: r.ID, Over: true})
	}
	if !r.EndTold.IsZero() && (r.EndRecorded() || !r.EndTold.Equal(r.ExpiresAt)) {
		over(alertevent.Ending)
	}
	if u := r.Ratification; u != nil && (ratified && !u.Pending() || r.EndRecorded() && u.Pending()) { // else it was settled before, or is not yet
		if u.Told {
			over(alertevent.Approval)
		}
		if u.Overdue {
			over(alertevent.Overdue)
			return out
		}
	}
	if s.Reminder.Sent["correction "+r.ID].Times > 0 {
		over(alertevent.Overdue)
	}
	return out
}
