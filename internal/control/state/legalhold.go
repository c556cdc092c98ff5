package state

import (
	"slices"
	"time"

	"andon/api"
	"andon/internal/domain/monitoring/incident"
)

// HoldOfEverything is the subject of a legal hold that covers every record.
const HoldOfEverything = "everything"

// Deletable describes a record to the legal holds that may protect it.
type Deletable struct {
	Class    string // one of plan.RetentionClasses
	ID       string // of an evidence snapshot or a concern
	Incident string // that it belongs to; "": none
}

// LegalHolds decides which records must not be deleted. Every kind of deletion asks it: retention
// rules, the signal log, and the commands that delete an attachment or personal data.
// It is valid until the next entry is folded.
type LegalHolds struct {
	state *State
	of    map[string]*api.RecordHold // by class or ID; an incident is named by the one that it was merged into
}

// LegalHoldsAt returns the holds that keep Andon from deleting records automatically. These include
// holds that were released less than HoldGrace ago.
func (s *State) LegalHoldsAt(at time.Time) LegalHolds {
	return s.collectLegalHolds(func(h *api.RecordHold) bool { return h.Applies(at) })
}

// ActiveLegalHolds returns the holds that keep operators from deleting records.
func (s *State) ActiveLegalHolds() LegalHolds {
	return s.collectLegalHolds(func(h *api.RecordHold) bool { return h.ReleasedAt.IsZero() })
}

func (s *State) collectLegalHolds(applies func(*api.RecordHold) bool) LegalHolds {
	holds := LegalHolds{state: s, of: map[string]*api.RecordHold{}}
	for _, h := range s.Retention.Holds {
		if !applies(h) {
			continue
		}
		subject := h.Of
		if root := s.Book().Root(subject); root != nil {
			subject = root.ID
		}
		if earlier := holds.of[subject]; earlier == nil || !earlier.ReleasedAt.IsZero() {
			holds.of[subject] = h
		}
	}
	return holds
}

// Find returns a legal hold that protects a record, or nil.
func (holds LegalHolds) Find(x Deletable) *api.RecordHold {
	if len(holds.of) == 0 {
		return nil
	}
	s := holds.state
	subjects := []string{HoldOfEverything, x.Class, x.ID}
	hasPrompts := x.Class == "evidence" && s.Retention.Redacted[x.ID] == nil && !s.Retention.Bare[x.ID]
	if hasPrompts || x.Class == "prompts" { // Prompts are a part of evidence.
		subjects = append(subjects, "evidence", "prompts")
	}
	for _, in := range s.ListSharingRecords(x.Incident) {
		subjects = append(subjects, in.ID)
	}
	for _, subject := range subjects {
		if h := holds.of[subject]; h != nil {
			return h
		}
	}
	return nil
}

// FindLegalHoldOnUser returns an active legal hold that protects what is known about an end user, or nil.
// Without that data, nobody could tell whom the pseudonym in a held incident or snapshot stands for. isUser
// recognizes the user in scopes, and org is empty for the users of every organization.
func (s *State) FindLegalHoldOnUser(org, pseudonym string, isUser func(name string) bool) *api.RecordHold {
	mayBeOfOrg := func(orgs []string) bool { return org == "" || len(orgs) == 0 || slices.Contains(orgs, org) }
	for _, h := range s.Retention.Holds {
		if !h.ReleasedAt.IsZero() {
			continue
		}
		if h.Of == HoldOfEverything || h.Of == "incidents" || h.Of == "evidence" || h.Of == "requests" { // Any user may appear in these.
			return h
		}
		var users, corrections []string
		if e := s.Evidence.Find(h.Of); e != nil {
			corrections = slices.Clone(e.Corrections)
		}
		if root := s.Book().Root(h.Incident); root != nil {
			for _, in := range s.Book().Family(root.ID) {
				if mayBeOfOrg(in.Subject.Orgs) {
					users = append(users, in.Subject.Users...)
				}
				for _, link := range in.Corrections {
					corrections = append(corrections, link.ID)
				}
			}
		}
		for _, id := range corrections {
			if r := s.Correction(id); r != nil && mayBeOfOrg(r.Scope.Orgs) {
				users = append(users, r.Scope.Users...)
			}
		}
		if slices.ContainsFunc(users, isUser) {
			return h
		}
	}
	return s.findLegalHoldOnTranscripts(org, pseudonym)
}

// ListSharingRecords returns the incidents whose timelines show the records of an incident: itself,
// those that were split off it, and those that any of these was merged into.
func (s *State) ListSharingRecords(id string) (all []*incident.Incident) {
	for queue := []string{id}; len(queue) > 0; queue = queue[1:] {
		if part := s.Book().Incident(queue[0]); part != nil {
			all = append(all, part, s.Book().Root(part.ID))
			queue = append(queue, part.Splits...) // These are always newer, so there is no cycle.
		}
	}
	return all
}

// RefuseUnderHold returns the error for an operator who wants to delete what a legal hold protects,
// or nil if h is nil. It does not name the subject of the hold, which the operator may not be allowed to see.
func RefuseUnderHold(h *api.RecordHold, what string) error {
	if h == nil {
		return nil
	}
	p := api.NewProblem("legal_hold", "Legal hold "+h.ID+" protects "+what+", so nothing was deleted.")
	p.Hint = "When the legal matter is over, release the hold first: andon ledger retention release " + h.ID
	return p
}
