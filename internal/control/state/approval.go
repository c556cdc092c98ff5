package state

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/entry"
	"andon/internal/domain/monitoring/alertevent"
	"andon/internal/lib/slicesx"
	"andon/ledger"
	"andon/order"
)

// States of a request for approval.
const (
	ActOpen      = "open"
	ActDeclined  = "declined"
	ActWithdrawn = "withdrawn"
)

// PendingAct is a request for approval with its answers and outcome.
type PendingAct struct {
	entry.AskedBody
	By      string
	At      time.Time
	Entry   uint64 // number of the entry that asked for it
	State   string
	Ended   time.Time
	Why     string // why it failed or was declined
	Overdue bool
	Answers []api.Answer

	Revision    uint64 // revision that the command made; 0: none
	Corrections []string
}

// Concerns reports whether a request is about something with this id.
func (p *PendingAct) Concerns(id string) bool {
	return id != "" && (p.Subject == id || slices.Contains(p.Subjects, id))
}

func foldAsked(s *State, e ledger.Entry, b entry.AskedBody, _ *order.Order) (func(), error) {
	if b.ID == "" || s.Authority.Acts[b.ID] != nil {
		return nil, fmt.Errorf("approval request %q already exists: %w", b.ID, api.ErrInconsistent)
	}
	return func() {
		if s.Authority.Acts == nil {
			s.Authority.Acts = map[string]*PendingAct{}
		}
		p := &PendingAct{AskedBody: b, By: e.Actor, At: e.At.UTC(), Entry: e.Seq, State: ActOpen}
		s.Authority.Acts[b.ID], s.Authority.ActList = p, append(s.Authority.ActList, b.ID)
		s.Open.act(p)
	}, nil
}

func foldAnswered(s *State, e ledger.Entry, b entry.AnsweredBody, _ *order.Order) (func(), error) {
	p := s.Authority.Acts[b.ID]
	if p == nil || p.State != ActOpen {
		return nil, fmt.Errorf("approval request %q is not open: %w", b.ID, api.ErrInconsistent)
	}
	return func() {
		defer s.Open.act(p)
		switch e.Type {
		case entry.TypeRetracted:
			p.State, p.Ended, p.Why = ActWithdrawn, e.At.UTC(), b.Reason
			return
		case entry.TypeDeclined:
			p.State, p.Ended, p.Why = ActDeclined, e.At.UTC(), b.Reason
		}
		p.Answers = append(p.Answers, api.Answer{By: e.Actor, At: e.At.UTC(), Yes: e.Type == entry.TypeGiven, Reason: b.Reason})
	}, nil
}

func foldEnded(s *State, e ledger.Entry, b entry.EndedBody, _ *order.Order) (func(), error) {
	p := s.Authority.Acts[b.ID]
	if p == nil || p.State != ActOpen {
		return nil, fmt.Errorf("approval request %q is not open: %w", b.ID, api.ErrInconsistent)
	}
	return func() {
		defer s.Open.act(p)
		if b.Overdue {
			p.Overdue = true
			return
		}
		_, p.State, _ = strings.Cut(e.Type, ".")
		p.Ended, p.Why = e.At.UTC(), b.Why
		if e.Type == entry.TypeCarried {
			s.Authority.executing = executing{p, e.Seq, e.Seq + uint64(max(0, b.Then))}
			s.Authority.carried = append(s.Authority.carried, s.Authority.executing)
		}
	}, nil
}

// RelationshipsInAct returns the notes of RelationshipsWith for everyone who answered, by operator.
func (s *State) RelationshipsInAct(p *PendingAct) map[string]string {
	out := map[string]string{}
	all := slicesx.Map(p.Answers, func(a api.Answer) string { return a.By })
	for _, a := range p.Answers {
		out[a.By] = s.RelationshipsWith(s.Operators[a.By], p.By, a.At, slices.Clone(all)...)
	}
	return out
}

// agreedByRelated alerts if an operator who approved had created the account of another
// approver or of the requester, or the other way round.
func agreedByRelated(s *State, _ ledger.Entry, b entry.EndedBody) []Alert {
	p := s.Authority.Acts[b.ID]
	if p == nil {
		return nil
	}
	notes := s.RelationshipsInAct(p)
	var who []string
	for _, a := range p.Answers {
		if n := notes[a.By]; n != "" {
			who = append(who, s.NameOf(a.By)+" ("+api.NoteInWords(n)+")")
		}
	}
	if len(who) == 0 {
		return nil
	}
	return []Alert{{Event: alertevent.Alarm, Text: "Approval request " + p.ID + " by " + s.NameOf(p.By) + " was approved by " + strings.Join(who, ", ") + ". Check that these accounts belong to different people."}}
}

// tally says which of the approvals of a request an entry is: " (1 of 2)".
func tally(s *State, id string, e ledger.Entry) string {
	p, n := s.Authority.Acts[id], 1
	if p == nil {
		return ""
	}
	for _, a := range p.Answers {
		if a.By == e.Actor {
			break
		}
		if op := s.Operators[a.By]; op != nil && (op.Active() || op.Removed.After(e.At)) {
			n++
		}
	}
	return fmt.Sprintf(" (%d of %d)", n, max(n, p.Takes.Approvals))
}
