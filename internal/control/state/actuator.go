package state

import (
	"fmt"
	"strings"

	"andon/api"
	"andon/internal/control/state/mention"
	"andon/internal/domain/execution/actuator"
	"andon/internal/domain/monitoring/alertevent"
	"andon/ledger"
	"andon/order"
)

var actuatorEvents = []declared{
	&Event[actuator.Commanded]{Type: actuator.TypeCommanded, Fold: foldActuatorCommand,
		About: func(b actuator.Commanded) Subject { return Subject{Incidents: uniqueIDs([]string{b.Incident})} },
		Mentions: func(b actuator.Commanded) mention.Refs { // so that its review is hidden with the incident
			return mention.Refs{Subjects: []string{b.Incident}}
		},
		Text: func(b actuator.Commanded) string {
			var without strings.Builder
			for _, m := range b.Unstopped {
				without.WriteString(", without a stop of " + m.Model)
			}
			return fmt.Sprintf("actuator %s was ordered to be %s%s%s", b.Name, b.Desired, without.String(), because(b.Reason))
		}},
	&Event[actuator.Interruption]{Type: actuator.TypeInterrupted, Fold: foldActuatorInterruption, Text: actuator.Interruption.Explain,
		Alert: func(_ *State, _ ledger.Entry, b actuator.Interruption) []Alert {
			return []Alert{{Event: alertevent.Actuator, Key: b.Name, Alarm: true, Text: makeSentence(b.Explain()) + " " + b.Advise()}}
		}},
	&Event[actuator.Interruption]{Type: actuator.TypeResumed, Fold: foldActuatorInterruption,
		Text: func(b actuator.Interruption) string {
			return "actuator " + b.Name + " was found in the configuration again"
		}},
	declareActuatorProgress(actuator.TypeSaved, "the prior state of actuator %s (%s) was saved"),
	declareActuatorProgress(actuator.TypeConfirmed, "a check confirmed that actuator %s was %s"),
	declareActuatorProgress(actuator.TypeDrifted, "actuator %s was disabled, but its state changed to %s"),
	declareActuatorProgress(actuator.TypeOverdue, "actuator %s was not confirmed as %s within its timeout"),
}

func declareActuatorProgress(kind, format string) declared {
	return &Event[actuator.Progress]{Type: kind, Alert: alertOnActuator,
		Fold:  into(func(s *State) *actuator.Book { return &s.Actuators }, (*actuator.Book).FoldProgress),
		About: func(b actuator.Progress) Subject { return Subject{Incidents: uniqueIDs([]string{b.Incident})} },
		Text:  func(b actuator.Progress) string { return fmt.Sprintf(format, b.Name, b.State) }}
}

func foldActuatorInterruption(s *State, e ledger.Entry, b actuator.Interruption, _ *order.Order) (func(), error) {
	return s.Actuators.FoldInterruption(e, b)
}

func foldActuatorCommand(s *State, e ledger.Entry, b actuator.Commanded, _ *order.Order) (func(), error) {
	return func() {
		if was := s.Actuators.Records[b.Name]; b.Desired == api.ActuatorDisabled && (was.Desired != b.Desired || was.Suspended) {
			addReview(s, api.Review{Of: "pull", Subject: actuator.Subject(b.Name), Says: "Disable actuator " + b.Name, Reason: b.Reason,
				By: e.Actor, At: e.At.UTC(), Due: e.At.UTC().Add(stopReviewDue), Entry: e.Seq})
		}
		s.Actuators.ApplyCommand(e, b)
	}, nil
}

func alertOnActuator(_ *State, e ledger.Entry, b actuator.Progress) []Alert {
	a := Alert{Event: alertevent.Actuator, Key: b.Name, Over: b.Resolves, Alarm: !b.Resolves}
	switch {
	case b.Resolves:
		a.Text = fmt.Sprintf("Actuator %s is confirmed as %s.", b.Name, b.State)
	case e.Type == actuator.TypeOverdue:
		a.Text = fmt.Sprintf("Actuator %s was not confirmed as %s within its timeout. Andon keeps trying.", b.Name, b.State)
	case e.Type == actuator.TypeDrifted && b.State == api.ActuatorEnabled:
		a.Text = fmt.Sprintf("The target of actuator %s came back although it was disabled. Andon is disabling it again.", b.Name)
	default:
		return nil
	}
	return []Alert{a}
}
