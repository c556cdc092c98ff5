package state

import (
	"cmp"
	"reflect"
	"slices"
	"time"

	"andon/correction"
	"andon/internal/control/entry"
	"andon/internal/lib/paged"
	"andon/ledger"
	"andon/order"
)

// The values of CorrectionChange.Change.
const (
	ChangeBegan   = "began"
	ChangeChanged = "changed"
	ChangeEnded   = "ended"
)

// CorrectionChange is what an entry has done to a correction that restricts real callers.
type CorrectionChange struct{ ID, Change string }

// correctionChanges is derived from orders, so that it misses no way of changing a correction.
type correctionChanges struct {
	ByEntry   paged.Map[uint64, []CorrectionChange]
	Scheduled map[string]time.Time // corrections whose beginning no entry has reported yet
}

var startedEvent = &Event[entry.ChangedBody]{Type: entry.TypeStarted, About: aboutChanged,
	Text: func(b entry.ChangedBody) string { return "the scheduled correction " + b.ID + " started" },
	Fold: func(s *State, e ledger.Entry, b entry.ChangedBody, _ *order.Order) (func(), error) {
		return func() {
			if s.CorrectionChanges.isScheduled(b.ID) { // An earlier entry of the same command may have lifted it.
				s.CorrectionChanges.add(e, b.ID, ChangeBegan)
			}
		}, nil
	}}

func (cc *correctionChanges) add(e ledger.Entry, id, change string) {
	delete(cc.Scheduled, id)
	paged.AppendTo(&cc.ByEntry, e.Seq, CorrectionChange{id, change})
}

func (cc *correctionChanges) isScheduled(id string) bool { return !cc.Scheduled[id].IsZero() }

func (s *State) restrictsRealCallers(c *correction.Correction) bool {
	return c != nil && c.Mode != correction.Shadow && !s.InExercise(c.Incident)
}

// noteCorrectionChange compares a correction before and after an entry. Either is nil if it was not in the policy.
func (s *State) noteCorrectionChange(e ledger.Entry, before, after *correction.Correction) {
	cc := &s.CorrectionChanges
	switch was, is := s.restrictsRealCallers(before), s.restrictsRealCallers(after); {
	case is && (!was || cc.isScheduled(after.ID)):
		if after.StartsAt.After(e.At) {
			cc.Scheduled = copyWith(cc.Scheduled, after.ID, after.StartsAt)
		} else {
			cc.add(e, after.ID, ChangeBegan)
		}
	case is:
		changesLevel := before.Level() != after.Level() && after.Level() <= 4 // Custody changes nothing for callers.
		if changesLevel || before.Share != after.Share || !before.ExpiresAt.Equal(after.ExpiresAt) ||
			!reflect.DeepEqual(before.Scope, after.Scope) || !reflect.DeepEqual(before.Except, after.Except) {
			cc.add(e, after.ID, ChangeChanged)
		}
	case was && cc.isScheduled(before.ID):
		delete(cc.Scheduled, before.ID)
	case was:
		cc.add(e, before.ID, ChangeEnded)
	}
}

// noteListChange counts a change of a list as a change of the scopes that name it.
func (s *State) noteListChange(e ledger.Entry, name string) {
	cc := &s.CorrectionChanges
	for _, r := range s.Unended {
		if r.Revision != s.Revision && slices.Contains(ListNames(&r.Correction), name) && s.restrictsRealCallers(&r.Correction) && !cc.isScheduled(r.ID) {
			cc.add(e, r.ID, ChangeChanged)
		}
	}
}

// ChangedCorrection is what other systems learn about a CorrectionChange.
type ChangedCorrection struct {
	CorrectionChange
	Title         string
	Kind          correction.Kind
	Scope, Except *correction.Scope
	ExpiresAt     time.Time
}

// ChangedBy returns the corrections that an entry has begun, changed or ended, as they were then.
func (s *State) ChangedBy(seq uint64) (out []ChangedCorrection) {
	for _, change := range paged.Value(&s.CorrectionChanges.ByEntry, seq) {
		c := s.ForAnyReader(cmp.Or(s.Past.CorrectionAt(change.ID, seq+1), s.Past.CorrectionAt(change.ID, seq)))
		out = append(out, ChangedCorrection{change, CorrectionWords(c), c.Kind, &c.Scope, c.Except, c.ExpiresAt})
	}
	return out
}
