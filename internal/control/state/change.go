package state

import (
	"slices"
	"time"

	"andon/internal/domain/monitoring/alertevent"
	"andon/internal/domain/monitoring/change"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
	"andon/ledger"
	"andon/order"
)

var changeEvents = []declared{
	&Event[change.Record]{Type: change.TypeRecorded, Fold: foldChangeRecord,
		Text: func(r change.Record) string { return "a change was recorded: " + r.Says }, Alert: alertOfChangedReviewer},
}

// alertOfChangedReviewer reports a change of a session filter's detector, which can weaken the filter without a lift.
func alertOfChangedReviewer(_ *State, _ ledger.Entry, r change.Record) []Alert {
	if !r.AffectsReviews {
		return nil
	}
	text := "The detector of a session filter was changed, which can weaken the filter. Check that this is intended: andon changes"
	return []Alert{{Event: alertevent.Gateway, Text: text}}
}

// VersionDrift says that a model has another version than when a freeze (a stop at L0) began.
type VersionDrift struct {
	Model   string
	Frozen  string
	Current string
}

// foldChangeRecord also notes a new version in each freeze of its model, because the book of changes soon forgets it.
func foldChangeRecord(s *State, e ledger.Entry, b change.Record, _ *order.Order) (func(), error) {
	apply, err := s.Changes.Fold(e, b)
	if err != nil || b.Version.To == "" {
		return apply, err
	}
	return func() {
		apply()
		for _, r := range s.Unended {
			if !r.FindFreezeStart(b.Model, b.At).IsZero() {
				s.Correction(r.ID).noteVersion(b.Model, b.Version)
			}
		}
	}, nil
}

// FindFreezeStart returns when a correction began to freeze a model, or the zero time if it had not done so by a time.
func (r *Record) FindFreezeStart(model string, by time.Time) time.Time {
	coversModel := len(r.Scope.Models) == 0 || slices.Contains(r.Scope.Models, model)
	began := timex.Later(r.Created(), r.StartsAt)
	if r.Params.Level != "L0" || !coversModel || by.Before(began) {
		return time.Time{}
	}
	return began
}

// noteVersion updates the drift of a model. A return to the frozen version ends it.
func (r *Record) noteVersion(model string, changed change.VersionChange) {
	drift := VersionDrift{Model: model, Frozen: changed.From, Current: changed.To}
	var drifts []VersionDrift
	for _, earlier := range r.Drifts {
		if earlier.Model == model {
			drift.Frozen = earlier.Frozen
		} else {
			drifts = append(drifts, earlier)
		}
	}
	if drift.Current != drift.Frozen {
		drifts = append(drifts, drift)
	}
	r.Drifts = drifts
}

// noteFrozenModels gives each new freeze of all models the list of the gateways' models. Folds call it before they
// change a gateway. If no gateway has a model yet, a later call sets the list.
func (s *State) noteFrozenModels(at time.Time) {
	for _, r := range s.Unended {
		if len(r.Scope.Models)+len(r.FrozenModels) > 0 || r.FindFreezeStart("", at).IsZero() || !r.CoversWholeModels() {
			continue
		}
		var models []string
		for _, gateway := range s.Points {
			models = append(models, gateway.Models...)
		}
		s.Correction(r.ID).FrozenModels = slicesx.SortUnique(models)
	}
}
