package state

import (
	"maps"
	"time"

	"andon/api"
	"andon/internal/control/entry"
	"andon/internal/control/state/mention"
	"andon/internal/domain/monitoring/alertevent"
	"andon/internal/lib/paged"
	"andon/internal/lib/words"
	"andon/ledger"
	"andon/order"
)

// holdAlertPause is the shortest time between two alerts for one caller and correction.
const holdAlertPause = 10 * time.Minute

// HoldRecord is what the ledger says about one held request.
type HoldRecord struct {
	ID, Gateway, RequestID, Correction string
	entry.HoldPeriod

	Decision      string // order.HoldAllowed or order.HoldRejected; "" if no operator has decided
	DecidedBy     string // the actor of the decision's entry
	DecidedAt     time.Time
	DecisionEntry uint64
	Outcome       string // "" until the end of the hold is recorded

	IsPause  bool   // the hold is that of a paused session
	SawMatch bool   // as in entry.HoldBody
	Stop     string // likewise
}

// holdState has the holds that caused an alert or got a decision.
type holdState struct {
	byID      paged.Map[string, HoldRecord]
	byRequest paged.Map[string, []string]
	Unended   map[string]bool        // the IDs of those whose end still has to be recorded
	paused    map[string]order.Pause // see FindPause
	resumed   []order.Pause          // those that have left paused, because their filter has ended lately
}

// Get returns the record of a hold, or nil. The caller must not change it.
func (h *holdState) Get(id string) *HoldRecord { return paged.Get(&h.byID, id) }

// OfRequest returns the IDs of a request's recorded holds. The caller must not change them.
func (h *holdState) OfRequest(requestID string) []string { return paged.Value(&h.byRequest, requestID) }

// update changes the record of a hold. If there is none, it starts from initial.
func (h *holdState) update(initial HoldRecord, change func(*HoldRecord)) {
	r := initial
	if known := h.Get(initial.ID); known != nil {
		r = *known
	} else {
		paged.AppendTo(&h.byRequest, r.RequestID, r.ID)
	}
	change(&r)
	paged.Set(&h.byID, r.ID, &r)
	if r.Outcome != "" {
		delete(h.Unended, r.ID)
		return
	}
	if h.Unended == nil {
		h.Unended = map[string]bool{}
	}
	h.Unended[r.ID] = true
}

func foldHoldDecision(s *State, e ledger.Entry, b entry.HoldBody, _ *order.Order) (func(), error) {
	initial := HoldRecord{ID: b.ID, Gateway: b.Gateway, RequestID: b.RequestID, Correction: b.Correction, HoldPeriod: b.HoldPeriod}
	return func() {
		s.Holds.update(initial, func(r *HoldRecord) {
			r.Decision = order.HoldRejected
			if b.Let {
				r.Decision = order.HoldAllowed
			}
			r.SawMatch = b.SawMatch
			r.Stop = b.Stop
			r.DecidedBy = e.Actor
			r.DecidedAt = e.At.UTC()
			r.DecisionEntry = e.Seq
			r.Outcome = "" // A hold that was given up as unknown has come back.
			if b.Until.IsZero() {
				r.Outcome = order.HoldUnknown // Earlier releases did not ask gateways to confirm.
			}
		})
		if b.Let || b.Stop != "" {
			delete(s.Holds.paused, b.ID)
		}
	}, nil
}

var holdEnded = &Event[entry.HoldEndedBody]{Type: entry.TypeHoldEnded, Fold: foldHoldEnded, Text: describeHoldEnd, Alert: makeHoldEndAlerts,
	Mentions: func(b entry.HoldEndedBody) mention.Refs { return mentionCorrections(b.Correction) }}

func foldHoldEnded(s *State, _ ledger.Entry, b entry.HoldEndedBody, _ *order.Order) (func(), error) {
	initial := HoldRecord{ID: b.ID, Gateway: b.Gateway, RequestID: b.RequestID, Correction: b.Correction}
	return func() {
		s.Holds.update(initial, func(r *HoldRecord) { r.Outcome = b.Outcome })
	}, nil
}

func describeHoldEnd(b entry.HoldEndedBody) string {
	if b.Resumes {
		return describeResumption(b)
	}
	held := "request " + b.RequestID + ", which correction " + b.Correction + " held on gateway " + b.Gateway + ", "
	if b.Outcome == order.HoldAllowed || b.Outcome == order.HoldRejected {
		return "the gateway confirmed that " + held + api.DescribeHoldOutcome(b.Outcome)
	}
	return held + api.DescribeHoldOutcome(b.Outcome)
}

func makeHoldEndAlerts(_ *State, _ ledger.Entry, b entry.HoldEndedBody) (alerts []Alert) {
	text := "A request that filter " + b.Correction + " held " + api.DescribeHoldOutcome(b.Outcome) + "."
	if b.Resumes {
		text = makeSentence(describeResumption(b))
	}
	if b.ClosesAlert {
		alerts = append(alerts, Alert{Event: alertevent.Hold, Over: true, Text: text, Correction: b.Correction, Key: b.ID})
	}
	if b.Outcome == order.HoldEscaped {
		alerts = append(alerts, Alert{Event: alertevent.Alarm, Text: text + " Upgrade gateway " + b.Gateway + ".", Correction: b.Correction, Alarm: true})
	}
	return alerts
}

var holdAlerted = &Event[entry.HoldAlertBody]{Type: entry.TypeHoldAlert, Fold: foldHoldAlert, Text: describeHoldAlert,
	Mentions: func(b entry.HoldAlertBody) mention.Refs { return mentionCorrections(b.Correction) },
	Alert: func(_ *State, _ ledger.Entry, b entry.HoldAlertBody) []Alert {
		return []Alert{{Event: alertevent.Hold, Text: makeSentence(describeHoldAlert(b)), Correction: b.Correction, Key: b.ID, Count: b.Count, Hold: &b}}
	}}

// endHoldAlert lets a pager close the alert about a request once an operator has decided on it.
func endHoldAlert(_ *State, _ ledger.Entry, b entry.HoldBody) []Alert {
	return []Alert{{Event: alertevent.Hold, Over: true, Text: "An operator has decided on a request that filter " + b.Correction + " held.", Correction: b.Correction, Key: b.ID}}
}

func describeHoldAlert(b entry.HoldAlertBody) string {
	return "filter " + b.Correction + " is holding " + words.Plural(int64(b.Count), "request") + " for an operator to allow or reject"
}

func foldHoldAlert(s *State, e ledger.Entry, b entry.HoldAlertBody, _ *order.Order) (func(), error) {
	return func() {
		if s.Alert.Held == nil {
			s.Alert.Held = map[string]time.Time{}
		}
		maps.DeleteFunc(s.Alert.Held, func(group string, _ time.Time) bool { return s.IsHoldAlertDue(group, e.At) })
		s.Alert.Held[b.Group] = e.At.UTC()
		if !b.Until.IsZero() {
			initial := HoldRecord{ID: b.ID, Gateway: b.Gateway, RequestID: b.RequestID, Correction: b.Correction, HoldPeriod: b.HoldPeriod}
			s.Holds.update(initial, func(*HoldRecord) {})
		}
	}, nil
}

// IsHoldAlertDue reports whether a new hold in this group causes an alert.
func (s *State) IsHoldAlertDue(group string, now time.Time) bool {
	return now.Sub(s.Alert.Held[group]) >= holdAlertPause
}
