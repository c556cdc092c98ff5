package casework

import (
	"slices"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/execution/correct"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/paged"
	"andon/ledger"
)

func seenCase(s *state.State, op *state.Operator, id string) (*incident.Case, error) {
	k := s.Book().Case(id)
	if !s.Book().SeesCase(s.ReaderOf(op), k) {
		return nil, api.NewProblem("not_found", incident.DescribeMissing("case", id))
	}
	return k, nil
}

func seenSignal(s *state.State, op *state.Operator, id string) (*incident.Signal, error) {
	x := s.Book().Signal(id)
	if !s.Book().SeesSignal(s.ReaderOf(op), x) {
		return nil, api.NewProblem("not_found", incident.DescribeMissing("signal", id))
	}
	return x, nil
}

// VisibleTo reports whether an operator may see an entry, and its body. Entries about
// incidents that the operator may not see are hidden completely. An entry that only
// mentions such an incident or one of its records, such as the lift of a correction, is shown without its body.
func VisibleTo(s *state.State, op *state.Operator, e ledger.Entry) (entry, body bool) {
	about, err := state.About(e)
	if err != nil { // Nobody can tell which incidents the entry is about.
		seesAll := s.ReaderOf(op).All() || !s.Incident.Used
		return seesAll, seesAll
	}
	return VisibleAbout(s, op, e, about)
}

// VisibleAbout is VisibleTo for a caller that already knows what the entry is about.
func VisibleAbout(s *state.State, op *state.Operator, e ledger.Entry, about state.Subject) (entry, body bool) {
	if h := s.Retention.Hold(about.Hold); h != nil && !SeesHold(s, op, h) {
		return false, false
	}
	b, r := s.Book(), s.ReaderOf(op)
	if r.All() || !s.Incident.Used {
		return true, true
	}
	hidden := func(id string) bool {
		in := b.Incident(id)
		return in != nil && !(b.Sees(r, in) && in.Reads(r, e.Seq))
	}
	run := paged.Get(&s.Playbook.Runs, about.Run)
	switch {
	case slices.ContainsFunc(about.Incidents, hidden),
		about.Signal != "" && !b.SeesSignal(r, b.Signal(about.Signal)),
		about.Case != "" && !b.SeesCase(r, b.Case(about.Case)),
		about.Decision != "" && !correct.SeesDecision(s, op, s.Decision.All.Get(about.Decision)),
		about.Approval != "" && !SeesAct(s, op, s.Approval(about.Approval)),
		run != nil && !Sees(s, op, run):
		return false, false
	}
	records := slices.Concat(about.Corrections, about.Creates, s.Mentions.Of(e.Seq))
	if about.RevokedKey != "" {
		records = append(records, s.FindIncidentsOfRevocation(about.RevokedKey)...)
	}
	return true, !slices.ContainsFunc(about.Inside, hidden) && !s.HiddenFrom(op, records...)
}

// Tells prepares a message for an operator, and reports whether the operator may see it.
func (c *Service) Tells(op *state.Operator, m *core.Message) bool {
	if !m.Entry {
		return true
	}
	v, ok := m.Data.(api.LedgerEvent)
	if !ok {
		return false
	}
	var entry bool
	var body bool
	c.View(func(s *state.State) {
		entry, body = VisibleTo(s, op, ledger.Entry{Seq: v.Seq, Type: v.Type, Actor: v.Actor, Body: m.Body})
	})
	if entry && !body {
		v.Body, v.Text, v.Large = nil, "", true
		m.Data = v
		return m.Encode() == nil
	}
	return entry
}
