package state

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/entry"
	"andon/internal/domain/monitoring/alertevent"
	"andon/internal/domain/monitoring/limitalert"
	"andon/internal/domain/monitoring/refusing"
	"andon/internal/lib/words"
	"andon/ledger"
	"andon/order"
)

const (
	AlarmAgain = time.Hour // when the same alarm is sent again
)

func foldAlarmRaised(s *State, e ledger.Entry, b entry.RaisedBody, _ *order.Order) (func(), error) {
	if b.Text == "" {
		return nil, fmt.Errorf("an alert entry has no text: %w", api.ErrInconsistent)
	}
	return func() {
		if s.Alert.Raised == nil {
			s.Alert.Raised = map[string]time.Time{}
		}
		maps.DeleteFunc(s.Alert.Raised, func(_ string, at time.Time) bool { return !e.At.Before(at.Add(AlarmAgain)) })
		s.Alert.Raised[entry.RewordAlarm(b.Text)] = e.At.UTC()
	}, nil
}

// alertState is the state of alarms and alerts.
type alertState struct {
	Off      map[string]string                // disabled endpoints, with the digest of their address
	Troubles map[string]map[string]time.Time  // by gateway and kind of trouble: when it was reported
	gaps     map[string][]entry.RosterGapBody // reported, by duty
	Raised   map[string]time.Time             // alarms of the last hour, by text
	Held     map[string]time.Time             // recent alerts about held requests, by group
	Taken    []entry.ShiftTakenBody           // shifts that others have taken over, in the order of the ledger

	ReviewDoubts     map[ReviewDoubtKey]entry.ReviewDoubtBody // the doubts about session filters that are not settled
	FailingFallbacks map[string]bool                          // the failovers with an open alert about their fallback
	Leaks            map[entry.LeakKey]entry.LeakBody         // the leaks of stops that are not settled

	Refusals map[string]refusing.Record    // the latest period of each problem, by its key; the map is replaced, and never changed
	Limits   map[string]limitalert.History // what has been announced about each limit

	Added map[string]entry.AlertDestinationBody // the destinations that administrators have added, by name
}

var alertEvents = []declared{
	holdAlerted, holdEnded, sessionPaused, filterDoubted, filterSettled, fallbackFailing, fallbackSettled, stopLeaked, stopSettled,
	&Event[entry.GatewayBody]{Type: entry.TypeGatewayAlarmed, Fold: foldGatewayAlarmed, Text: entry.GatewayBody.Text,
		Alert: func(_ *State, _ ledger.Entry, b entry.GatewayBody) []Alert {
			return []Alert{{Event: alertevent.Gateway, Text: makeSentence(entry.GatewayBody{About: b.About, Gateways: b.Gateways}.Text()), Key: b.About}}
		}},
	&Event[entry.GatewayBody]{Type: entry.TypeGatewaySettled, Fold: foldGatewaySettled,
		Text: func(b entry.GatewayBody) string {
			if b.About == entry.TroubleNoneLeft {
				return b.Detail
			}
			return "a gateway problem (" + troubleWords[b.About] + ") was resolved on " + strings.Join(b.Gateways, ", ")
		},
		Alert: func(s *State, _ ledger.Entry, b entry.GatewayBody) []Alert {
			if b.About == entry.TroubleNoneLeft {
				return []Alert{{Event: alertevent.Gateway, Key: b.About, Over: true, Text: makeSentence(b.Detail)}}
			}
			if len(s.ListTroubled(b.About)) > 0 { // The trouble continues at other gateways.
				return nil
			}
			return []Alert{{Event: alertevent.Gateway, Key: b.About, Over: true,
				Text: "A gateway problem (" + troubleWords[b.About] + ") is now resolved everywhere, most recently on " + strings.Join(b.Gateways[:min(3, len(b.Gateways))], ", ") + "."}}
		}},
	&Event[entry.RaisedBody]{Type: entry.TypeAlarmRaised, Fold: foldAlarmRaised, Text: raisedText,
		Alert: func(_ *State, _ ledger.Entry, b entry.RaisedBody) []Alert {
			return []Alert{{Event: alertevent.Alarm, Text: words.Capital(b.Text)}} // no period, because it may end with a value or a command
		}},
	&Event[entry.RosterGapBody]{Type: entry.TypeRosterGap, Fold: foldRosterGap, Text: entry.RosterGapBody.Text,
		Alert: func(_ *State, _ ledger.Entry, b entry.RosterGapBody) []Alert {
			return []Alert{{Event: alertevent.RosterGap, Text: "The on-call schedule has a gap: " + b.Text() + ".", Alarm: true}}
		}},
	&Event[entry.ShiftTakenBody]{Type: entry.TypeShiftTaken, Fold: foldShiftTaken,
		Text: func(b entry.ShiftTakenBody) string {
			return b.By + " is on call for " + b.Roster + " instead of " + b.From + until(b.Until) + because(b.Reason)
		}},
	&Event[entry.AlertOffBody]{Type: entry.TypeAlertOff, Fold: foldAlertOff, Text: entry.AlertOffBody.Text,
		Alert: func(_ *State, _ ledger.Entry, b entry.AlertOffBody) []Alert {
			return []Alert{{Event: alertevent.Endpoint, Text: makeSentence(b.Text()), Alarm: true}}
		}},
	&Event[entry.AlertOnBody]{Type: entry.TypeAlertOn, Fold: foldAlertOn, Text: func(b entry.AlertOnBody) string { return "alert endpoint " + b.Name + " was enabled again" }},
	&Event[entry.AlertDestinationBody]{Type: entry.TypeAlertAdded, Fold: foldAlertAdded,
		Text: func(b entry.AlertDestinationBody) string { return b.Describe() + " was added" }},
	&Event[entry.AlertDestinationBody]{Type: entry.TypeAlertDeleted, Fold: foldAlertDeleted,
		Text: func(b entry.AlertDestinationBody) string { return b.Describe() + " was deleted" },
		Alert: func(s *State, e ledger.Entry, b entry.AlertDestinationBody) []Alert {
			return []Alert{{Event: alertevent.Endpoint, Text: makeSentence(b.Describe() + " was deleted by " + s.DoneBy(e))}}
		}},
}

// troubleWords describes the values of entry.GatewayBody.About.
var troubleWords = map[string]string{
	entry.TroubleRefused: "rejected policy update", entry.TroubleAhead: "newer policy than the control plane", entry.TroubleDuplicate: "duplicate gateway name",
	entry.TroubleSilent: "stopped reporting", entry.TroubleCrashing: "repeated crashes", entry.TroubleKeyFile: "unusable provider key",
	entry.TroubleTask: "repeated internal errors", entry.TroubleIssuer: "unreachable token issuer", entry.TroubleHold: "deleted records under a legal hold",
}

// HasTrouble reports whether a gateway has an open problem. about is a value of entry.GatewayBody.About.
func (s *State) HasTrouble(gateway, about string) bool {
	return !s.Alert.Troubles[gateway][about].IsZero()
}

// ListTroubled returns the sorted names of the gateways that have this open problem.
func (s *State) ListTroubled(about string) (gateways []string) {
	for name := range s.Alert.Troubles {
		if s.HasTrouble(name, about) {
			gateways = append(gateways, name)
		}
	}
	slices.Sort(gateways)
	return gateways
}

// makeSentence turns a line of the audit log into the text of an alert. The line must not start with a name or an ID.
func makeSentence(line string) string { return words.Capital(strings.TrimSuffix(line, ".")) + "." }

func raisedText(b entry.RaisedBody) string { return b.Text + because(b.Detail) }

func foldAlertOff(s *State, e ledger.Entry, b entry.AlertOffBody, _ *order.Order) (func(), error) {
	return func() {
		if s.Alert.Off == nil {
			s.Alert.Off = map[string]string{}
		}
		s.Alert.Off[b.Name] = b.Address
	}, nil
}

func foldAlertOn(s *State, e ledger.Entry, b entry.AlertOnBody, _ *order.Order) (func(), error) {
	return func() { delete(s.Alert.Off, b.Name) }, nil
}

func foldAlertAdded(s *State, _ ledger.Entry, b entry.AlertDestinationBody, _ *order.Order) (func(), error) {
	if b.Name == "" || b.ID == "" {
		return nil, fmt.Errorf("an alert destination has no name or no ID: %w", api.ErrInconsistent)
	}
	return func() {
		s.Alert.Added = copyWith(s.Alert.Added, b.Name, b)
		delete(s.Alert.Off, b.Name)
	}, nil
}

func foldAlertDeleted(s *State, _ ledger.Entry, b entry.AlertDestinationBody, _ *order.Order) (func(), error) {
	return func() { delete(s.Alert.Added, b.Name) }, nil
}

func foldGatewayAlarmed(s *State, e ledger.Entry, b entry.GatewayBody, _ *order.Order) (func(), error) {
	if b.About == "" || len(b.Gateways) == 0 {
		return nil, fmt.Errorf("a gateway alert names no problem or no gateway: %w", api.ErrInconsistent)
	}
	return func() {
		if s.Alert.Troubles == nil {
			s.Alert.Troubles = map[string]map[string]time.Time{}
		}
		for _, g := range b.Gateways {
			if s.Alert.Troubles[g] == nil {
				s.Alert.Troubles[g] = map[string]time.Time{}
			}
			s.Alert.Troubles[g][b.About] = e.At.UTC()
		}
	}, nil
}

func foldGatewaySettled(s *State, e ledger.Entry, b entry.GatewayBody, _ *order.Order) (func(), error) {
	return func() {
		for _, g := range b.Gateways {
			if delete(s.Alert.Troubles[g], b.About); len(s.Alert.Troubles[g]) == 0 {
				delete(s.Alert.Troubles, g)
			}
		}
	}, nil
}

// Checks of rosters.
const (
	GapHorizon = 7 * 24 * time.Hour // how far ahead gaps are looked for, and how far back for their beginning
)

func foldRosterGap(s *State, e ledger.Entry, b entry.RosterGapBody, _ *order.Order) (func(), error) {
	if b.Duty == "" || !b.From.Before(b.To) {
		return nil, fmt.Errorf("a gap in the on-call schedule has no duty or no duration: %w", api.ErrInconsistent)
	}
	return func() {
		if s.Alert.gaps == nil {
			s.Alert.gaps = map[string][]entry.RosterGapBody{}
		}
		s.Alert.gaps[b.Duty] = append(slices.DeleteFunc(s.Alert.gaps[b.Duty], func(o entry.RosterGapBody) bool {
			return o.Plan != b.Plan || o.To.Before(e.At.Add(-GapHorizon))
		}), b)
	}, nil
}

func foldShiftTaken(s *State, e ledger.Entry, b entry.ShiftTakenBody, _ *order.Order) (func(), error) {
	if b.Roster == "" || b.From == "" || b.By == "" || !b.Until.After(e.At) {
		return nil, fmt.Errorf("an on-call shift has no roster, operator or end time: %w", api.ErrInconsistent)
	}
	return func() {
		s.Alert.Taken = append(slices.DeleteFunc(s.Alert.Taken, func(o entry.ShiftTakenBody) bool { return !o.Until.After(e.At) }), b)
	}, nil
}

// SaidGap reports whether a gap is already in the ledger.
func (a *alertState) SaidGap(b *entry.RosterGapBody) bool {
	return slices.ContainsFunc(a.gaps[b.Duty], func(o entry.RosterGapBody) bool {
		return o.Plan == b.Plan && b.From.Before(o.To) && o.From.Before(b.To)
	})
}
