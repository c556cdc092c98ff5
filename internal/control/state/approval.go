package state

import (
	"fmt"
	"iter"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/entry"
	"andon/internal/domain/monitoring/alertevent"
	"andon/internal/lib/paged"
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

	position int // how many requests were made before it
}

// Concerns reports whether a request is about something with this id.
func (p *PendingAct) Concerns(id string) bool {
	return id != "" && (p.Subject == id || slices.Contains(p.Subjects, id))
}

// listedApproval names an approval request and the entry that asked for it.
type listedApproval struct {
	ID    string
	Entry uint64
}

// Approval returns an approval request by its ID, even one that has ended; nil if there is none.
func (s *State) Approval(id string) *PendingAct { return paged.Get(&s.Authority.acts, id) }

// CountApprovals returns how many approval requests were ever made.
func (s *State) CountApprovals() int { return paged.Len(&s.Authority.asked) }

// ApprovalAt returns the approval request at a position from 0 to CountApprovals()-1. Use OpenApproval to find the open ones.
func (s *State) ApprovalAt(position int) *PendingAct {
	return s.Approval(paged.At(&s.Authority.asked, position).ID)
}

// FindApprovalAskedIn returns the approval request that an entry has made, or nil.
func (s *State) FindApprovalAskedIn(seq uint64) *PendingAct {
	asked := &s.Authority.asked
	position := paged.Search(asked, func(a listedApproval) bool { return a.Entry >= seq })
	if position == paged.Len(asked) || paged.At(asked, position).Entry != seq {
		return nil
	}
	return s.ApprovalAt(position)
}

// ApprovalsBackward yields the approval requests in a state, or all of them if it is empty. The request that was
// made last comes first. Stop as early as you can.
func (s *State) ApprovalsBackward(state string) iter.Seq[*PendingAct] {
	return func(yield func(*PendingAct) bool) {
		switch state {
		case "":
			for i := s.CountApprovals() - 1; i >= 0 && yield(s.ApprovalAt(i)); i-- {
			}
		case ActOpen:
			ids := s.Open[OpenApproval].IDs()
			for i := len(ids) - 1; i >= 0 && yield(s.Approval(ids[i])); i-- {
			}
		default:
			s.yieldEndedApprovals(state, yield)
		}
	}
}

// approvalsPerGroup is how many consecutive requests share a key in the index of ended requests.
const approvalsPerGroup = 256

func makeEndedKey(state string, group int) string { return state + " " + strconv.Itoa(group) }

func (s *State) yieldEndedApprovals(state string, yield func(*PendingAct) bool) {
	for group := s.CountApprovals() / approvalsPerGroup; group >= 0; group-- {
		positions := paged.Value(&s.Authority.ended, makeEndedKey(state, group))
		for _, position := range slices.Backward(slices.Sorted(slices.Values(positions))) {
			if !yield(s.ApprovalAt(position)) {
				return
			}
		}
	}
}

func foldAsked(s *State, e ledger.Entry, b entry.AskedBody, _ *order.Order) (func(), error) {
	if b.ID == "" || s.Approval(b.ID) != nil {
		return nil, fmt.Errorf("approval request %q already exists: %w", b.ID, api.ErrInconsistent)
	}
	return func() {
		p := &PendingAct{AskedBody: b, By: e.Actor, At: e.At.UTC(), Entry: e.Seq, State: ActOpen, position: s.CountApprovals()}
		paged.Set(&s.Authority.acts, b.ID, p)
		paged.Append(&s.Authority.asked, listedApproval{b.ID, e.Seq})
		s.indexApproval(p)
	}, nil
}

// indexApproval runs after each change of an approval request. A request that has ended accepts no further entries.
func (s *State) indexApproval(p *PendingAct) {
	s.Open.act(p)
	if p.State != ActOpen {
		paged.AppendTo(&s.Authority.ended, makeEndedKey(p.State, p.position/approvalsPerGroup), p.position)
	}
}

func foldAnswered(s *State, e ledger.Entry, b entry.AnsweredBody, _ *order.Order) (func(), error) {
	p := s.Approval(b.ID)
	if p == nil || p.State != ActOpen {
		return nil, fmt.Errorf("approval request %q is not open: %w", b.ID, api.ErrInconsistent)
	}
	return func() {
		defer s.indexApproval(p)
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
	p := s.Approval(b.ID)
	if p == nil || p.State != ActOpen {
		return nil, fmt.Errorf("approval request %q is not open: %w", b.ID, api.ErrInconsistent)
	}
	return func() {
		defer s.indexApproval(p)
		if b.Overdue {
			p.Overdue = true
			return
		}
		_, p.State, _ = strings.Cut(e.Type, ".")
		p.Ended, p.Why = e.At.UTC(), b.Why
		if e.Type == entry.TypeCarried {
			s.Authority.executing = executing{p.ID, e.Seq, e.Seq + uint64(max(0, b.Then))}
			paged.Append(&s.Authority.carried, s.Authority.executing)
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
	p := s.Approval(b.ID)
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
	p, n := s.Approval(id), 1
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
