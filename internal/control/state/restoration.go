package state

import (
	"reflect"

	"andon/internal/control/state/mention"
	"andon/internal/domain/monitoring/alertevent"
	"andon/internal/domain/recovery"
	"andon/internal/lib/words"
	"andon/ledger"
	"andon/order"
)

var restorationEvents = func() (out []declared) {
	for _, t := range recovery.Types {
		out = append(out, &Event[*recovery.Event]{Type: t, Read: recovery.Read, Fold: foldRestoration, Text: (*recovery.Event).Says,
			About:    func(b *recovery.Event) Subject { return Subject{Corrections: b.Corrections, Inside: b.Incidents()} },
			Mentions: func(b *recovery.Event) mention.Refs { return mentionCorrections(b.Corrections...) },
			Alert: func(_ *State, _ ledger.Entry, b *recovery.Event) []Alert {
				if !b.Alarms() && !b.Settles {
					return nil
				}
				return []Alert{makeRestorationAlert(b)}
			}})
	}
	return out
}()

// makeRestorationAlert leaves the reason and the callers out of the text, because not every recipient may read them.
func makeRestorationAlert(b *recovery.Event) Alert {
	bare := *b
	bare.Reason, bare.Whom = b.DescribePause(), "its callers"
	return Alert{Event: alertevent.Restoration, Text: words.Capital(bare.Says()), Detail: b.Reason, Key: b.ID, Over: b.Settles, Alarm: b.Alarms()}
}

// foldRestoration puts a restoration's clauses into its corrections. It gives none to one that another command has set back.
func foldRestoration(s *State, e ledger.Entry, b *recovery.Event, o *order.Order) (func(), error) {
	next, apply, err := s.Restorations.Fold(metaOf(e), b)
	was := s.Restorations.Get(b.ID)
	if err != nil || was == nil || next.State == recovery.Done {
		return apply, err
	}
	changes := []func(){apply}
	if b.Type == recovery.TypeOverridden {
		changes = append(changes, func() { s.noteOverriddenEvals(next, b.Unmet, e.Seq) })
	}
	for _, id := range next.Corrections {
		r := s.Correction(id)
		clauses := next.Clauses(id)
		if r == nil || r.EndRecorded() || reflect.DeepEqual(r.Returned, clauses) {
			continue
		}
		if clauses != nil && !was.Holds(&r.Correction) {
			continue
		}
		changed := r.Correction
		changed.Returned = clauses
		o.Put = append(o.Put, changed.Ordered())
		changes = append(changes, func() { s.replace(r, changed, e, "staged", b.Says()) })
	}
	return func() {
		for _, change := range changes {
			change()
		}
	}, nil
}
