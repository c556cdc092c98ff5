package state

import (
	"fmt"
	"slices"
	"time"

	"andon/api"
	"andon/authority"
	"andon/correction"
	"andon/internal/control/entry"
	"andon/internal/domain/monitoring/alertevent"
	"andon/internal/domain/recovery/evaluation"
	"andon/ledger"
	"andon/order"
)

var levelChangedEvent = &Event[entry.ChangedBody]{
	Type:  entry.TypeLevelChanged,
	Fold:  foldLevelChanged,
	About: aboutChanged,
	Text:  entry.ChangedBody.DescribeLevelChange,
	Alert: alertLevelChanged,
}

func foldLevelChanged(s *State, e ledger.Entry, b entry.ChangedBody, o *order.Order) (func(), error) {
	r := s.Correction(b.ID)
	if r == nil || r.EndRecorded() || r.Kind != correction.Stop || r.Params.Level != b.WasLevel {
		return nil, fmt.Errorf("correction %q is not an active stop at level %q: %w", b.ID, b.WasLevel, api.ErrInconsistent)
	}
	next := ApplyLevel(b, r.Correction)
	o.Put = []correction.Correction{next.Ordered()}
	return func() {
		if b.Ratification != nil {
			wasSettled := !r.Ratification.Pending() || r.Ratification.onlyForRaise || r.Ratification.Then != authority.Lapse || r.Ratification.Overdue
			r.Ratification = &Ratified{Ratification: *b.Ratification, asker: e.Actor, asked: e.At.UTC(), onlyForRaise: wasSettled}
			r.Ratification.keepRaisedStop()
		}
		s.replace(r, next, e, b.LevelAction(), b.WasLevel+" to "+b.Level+": "+b.Reason)
		s.index(r)
		if !b.Raises() {
			r.loweredFrom = max(r.loweredFrom, b.WasLevel)
			return
		}
		r.lastRaise = &api.Change{At: e.At.UTC(), By: e.Actor, Entry: e.Seq}
		if b.With == "" { // A command has one review.
			reviewed := next
			reviewed.Reason = b.Reason
			s.openStopReview(&reviewed, e)
		}
	}, nil
}

// keepRaisedStop makes sure that raising a stop cannot end it. A missing confirmation then only sends an alert.
func (r *Ratified) keepRaisedStop() {
	if r.onlyForRaise {
		r.Then = authority.Stay
	}
}

func alertLevelChanged(s *State, e ledger.Entry, b entry.ChangedBody) []Alert {
	r := s.Correction(b.ID)
	if r == nil || b.With != "" || r.Mode == correction.Shadow {
		return nil
	}
	text := "Stop " + b.ID + " was " + b.LevelAction() + " to level " + b.Level + " by " + s.DoneBy(e) + "."
	switch {
	case b.Raises():
		if u := b.Ratification; u != nil {
			text += " The stop needs confirmation from " + entry.OthersOf(u.Approvals, u.Approvers) + formatDeadline(u.Until) + "."
		}
		return []Alert{{Event: alertevent.Pull, Text: text, Correction: b.ID}}
	case b.Level == "L2": // Its lift will not end the alert about the hard stop.
		return []Alert{{Event: alertevent.Pull, Text: text + " It is no longer a hard stop, but it still refuses new requests.", Correction: b.ID, Over: true}}
	}
	return nil
}

// AtHighestLevel returns the correction at the highest level from which it was lowered. The rules for lifting follow
// that level, because those who approved a lower level did not agree that access may return more easily.
func (r *Record) AtHighestLevel() *correction.Correction {
	if r.loweredFrom <= r.Params.Level {
		return &r.Correction
	}
	highest := r.Correction
	highest.Params.Level = r.loweredFrom
	return &highest
}

// HasUnconfirmedRaise reports whether an operator raised the stop's level after a time, and no other operator has
// confirmed the stop since.
func (r *Record) HasUnconfirmedRaise(operator string, after time.Time) bool {
	raise := r.lastRaise
	if raise == nil || raise.By != operator || !raise.At.After(after) {
		return false
	}
	return !slices.ContainsFunc(r.History, func(h api.Change) bool {
		return h.Entry > raise.Entry && h.Action == "ratified" && h.By != operator
	})
}

// FindStopBlockingEval returns an active stop at L4 that keeps an eval from running, and that an
// operator can lower. It returns nil if there is none.
func (s *State) FindStopBlockingEval(eval *evaluation.Case) *Record {
	for _, r := range s.Unended {
		if r.Level() != 4 || r.With != "" || r.Mode == correction.Shadow || !r.Status(s.Last).Enforced() {
			continue
		}
		coversModel := len(r.Scope.Models) == 0 || slices.Contains(r.Scope.Models, eval.Model)
		coversVersion := len(r.Scope.Versions) == 0 || slices.Contains(r.Scope.Versions, eval.IncidentVersion)
		if coversModel && coversVersion && r.Scope.HasOnly(correction.DimModels|correction.DimVersions) && s.InCustody(r.ID, "changed") == nil {
			return r
		}
	}
	return nil
}

// ApplyLevel returns a stop as it is after an entry of entry.TypeLevelChanged.
func ApplyLevel(b entry.ChangedBody, stop correction.Correction) correction.Correction {
	stop.Params.Level = b.Level
	stop.Params.Drain = 0 // Only L2 has a drain period, and a stop that returns to L2 has no running requests.
	if b.DropsExcept {
		stop.Except = nil
	}
	if b.Except != nil {
		stop.Except = b.Except
	}
	return stop
}
