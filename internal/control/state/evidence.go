package state

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"

	"andon/api"
	"andon/internal/control/entry"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/paged"
	"andon/internal/lib/words"
	"andon/ledger"
	"andon/order"
	"andon/playbook"
)

// States of an Evidence.
const (
	EvidenceIsDue     = "due"
	EvidenceIsSealed  = "sealed"
	EvidenceIsSkipped = "skipped"
	EvidenceIsMissed  = "missed"
)

// evidenceState keeps only the snapshots that are due in memory.
type evidenceState struct {
	byID            paged.Map[string, Evidence]
	list            paged.List[ListedEvidence]  // in the order of their IDs
	byStep          paged.Map[string, string]   // by the run and step that take it, separated by a space
	beforeEnd       paged.Map[string, string]   // by correction: the latest that is due before it expires
	byDigest        paged.Map[string, []string] // the snapshots that have or had this document
	files           paged.List[fileChange]
	withTranscripts paged.List[string]
	Numbers         incident.Numbering
	Due             []*Evidence
}

// Evidence is an evidence, with what only the control plane needs.
type Evidence struct {
	api.Evidence
	Filing string // if the document is a filing, which has no prompts
	From   uint64 // first entry of the command that waits for it

	HasFailed       bool // the ledger has a failed attempt to take it
	PromptsErasable bool // erasing an end user erases their system prompts in it
}

var evidenceEvents = []declared{
	evidenceEvent(entry.TypeEvidenceDue, EvidenceIsDue, func(b entry.EvidenceBody) string {
		if b.Before == 0 {
			return "evidence snapshot " + b.ID + " was requested: " + b.Reason
		}
		return fmt.Sprintf("evidence snapshot %s was requested, to record the state before policy revision %d", b.ID, b.Before)
	}),
	evidenceEvent(entry.TypeEvidenceMissed, EvidenceIsMissed, func(b entry.EvidenceBody) string {
		return "evidence snapshot " + b.ID + " could NOT be collected: " + b.Reason
	}),
	evidenceEvent(entry.TypeEvidenceSkipped, EvidenceIsSkipped, func(b entry.EvidenceBody) string {
		text := "evidence snapshot " + b.ID + " was SKIPPED, and the change was made without it: " + b.Reason
		if b.Run != "" {
			text = "evidence snapshot " + b.ID + " was SKIPPED, and playbook run " + b.Run + " continues without it: " + b.Reason
		}
		if b.By != "" {
			text += " (chosen by " + b.By + ")"
		}
		return text
	}),
	&Event[entry.EvidenceBody]{Type: entry.TypeEvidenceFailed, Fold: foldEvidenceFailed, About: aboutEvidence, Tell: tellEvidenceFailed},
	&Event[entry.EvidenceSealedBody]{Type: entry.TypeEvidenceSealed, Fold: foldEvidenceSealed,
		About: func(b entry.EvidenceSealedBody) Subject { return aboutEvidence(b.EvidenceBody) },
		Tell: func(_ *State, b entry.EvidenceSealedBody) incident.Told {
			text := fmt.Sprintf("evidence snapshot %s was saved with data from %d of %d gateways", b.ID, b.Answered, b.Asked)
			if b.Filing != "" {
				text = "evidence " + b.ID + " was saved"
			}
			if n := len(b.Missing); n > 0 {
				text += ", and without " + words.Plural(int64(n), "item") + " that could not be collected"
			}
			return tellEvidence(b.EvidenceBody, text+": "+b.Reason)
		}},
}

func aboutEvidence(b entry.EvidenceBody) Subject { return Subject{Incidents: []string{b.Incident}} }

func tellEvidence(b entry.EvidenceBody, text string) incident.Told {
	return incident.Told{Text: text, Refs: append([]string{b.ID}, b.Corrections...)}
}

func evidenceEvent(kind, as string, text func(entry.EvidenceBody) string) declared {
	return &Event[entry.EvidenceBody]{Type: kind, Fold: foldEvidence(as), About: aboutEvidence,
		Tell: func(_ *State, b entry.EvidenceBody) incident.Told { return tellEvidence(b, text(b)) }}
}

// IncidentOfEvidence returns the incident that an evidence belongs to, or "". Evidence that was taken outside of
// an incident belongs to the one that its corrections were added to later.
func (s *State) IncidentOfEvidence(x *Evidence) string {
	id := x.Incident
	for _, correction := range x.Corrections {
		id = cmp.Or(id, s.Book().IncidentOf(correction))
	}
	return id
}

func (s *evidenceState) Next() string { return s.Nth(0) }

// Nth returns the id of the new evidence after n others.
func (s *evidenceState) Nth(n int) string {
	return "e-" + strconv.Itoa(s.Numbers.Number(s.Count()+n+1))
}

// Find returns an evidence by its id; nil if there is none.
func (s *evidenceState) Find(id string) *Evidence { return paged.Get(&s.byID, id) }

func newEvidence(b *entry.EvidenceBody, e ledger.Entry, state string) *Evidence {
	return &Evidence{From: b.From, Evidence: api.Evidence{ID: b.ID, State: state, Incident: b.Incident, Models: b.Models, Corrections: b.Corrections, Before: b.Before,
		Ends: b.Ends, Run: b.Run, Step: b.Step, Reason: b.Reason, By: cmp.Or(b.By, e.Actor), At: e.At.UTC(), First: e.Seq, Entry: e.Seq}}
}

// Body returns the common part of the next entry about it.
func (x *Evidence) Body() entry.EvidenceBody {
	return entry.EvidenceBody{ID: x.ID, Incident: x.Incident, Models: x.Models, Corrections: x.Corrections, Before: x.Before, From: x.From, Reason: x.Reason, Ends: x.Ends, Run: x.Run, Step: x.Step}
}

// add adds a new evidence.
func (s *evidenceState) add(x *Evidence) {
	paged.Set(&s.byID, x.ID, x)
	paged.Append(&s.list, ListedEvidence{x.ID, x.At})
	if x.State == EvidenceIsDue {
		s.Due = append(s.Due, x)
	}
	if x.Run != "" {
		paged.Set(&s.byStep, x.Run+" "+x.Step, new(x.ID))
	}
	if !x.Ends.IsZero() {
		for _, id := range x.Corrections {
			paged.Set(&s.beforeEnd, id, new(x.ID))
		}
	}
}

// foldEvidence adds a new evidence, or ends one that was due and is not taken.
func foldEvidence(as string) foldFunc[entry.EvidenceBody] {
	return func(s *State, e ledger.Entry, b entry.EvidenceBody, _ *order.Order) (func(), error) {
		x := s.Evidence.Find(b.ID)
		if x == nil && b.ID != s.Evidence.Next() || x != nil && (as == EvidenceIsDue || x.State != EvidenceIsDue) {
			return nil, fmt.Errorf("the evidence snapshot has the ID %q, but %s was expected: %w", b.ID, s.Evidence.Next(), api.ErrInconsistent)
		}
		return func() {
			if x == nil {
				s.Evidence.add(newEvidence(&b, e, as))
				return
			}
			x.State, x.Reason, x.By, x.Entry = as, b.Reason, cmp.Or(b.By, e.Actor), e.Seq
			s.Evidence.Due = slices.DeleteFunc(s.Evidence.Due, func(d *Evidence) bool { return d == x })
		}, nil
	}
}

// foldEvidenceFailed notes a failed attempt. A snapshot that is due stays due. One that an operator asked for has no
// ID, because it is not retried.
func foldEvidenceFailed(s *State, _ ledger.Entry, b entry.EvidenceBody, _ *order.Order) (func(), error) {
	if b.ID == "" {
		return func() {}, nil
	}
	x := s.Evidence.Find(b.ID)
	if x == nil || x.State != EvidenceIsDue {
		return nil, fmt.Errorf("evidence snapshot %q is not pending: %w", b.ID, api.ErrInconsistent)
	}
	return func() { x.HasFailed = true }, nil
}

func tellEvidenceFailed(_ *State, b entry.EvidenceBody) incident.Told {
	if b.ID == "" {
		return incident.Told{Text: "an evidence snapshot FAILED: " + b.Reason}
	}
	return tellEvidence(b, "evidence snapshot "+b.ID+" FAILED, and Andon keeps retrying it: "+b.Reason)
}

func foldEvidenceSealed(s *State, e ledger.Entry, b entry.EvidenceSealedBody, _ *order.Order) (func(), error) {
	if sum, err := hex.DecodeString(b.SHA256); err != nil || len(sum) != 32 || b.Size < 1 {
		return nil, fmt.Errorf("evidence %q has no valid digest or size: %w", b.ID, api.ErrInconsistent)
	}
	x := s.Evidence.Find(b.ID)
	if x == nil && b.ID != s.Evidence.Next() || x != nil && x.State != EvidenceIsDue {
		return nil, fmt.Errorf("evidence snapshot %q was not requested and does not have the next ID: %w", b.ID, api.ErrInconsistent)
	}
	return func() {
		if x == nil {
			x = newEvidence(&b.EvidenceBody, e, "")
			s.Evidence.add(x)
		}
		x.State, x.SHA256, x.Size, x.SealedAt, x.Entry = EvidenceIsSealed, b.SHA256, b.Size, e.At.UTC(), e.Seq
		x.Asked, x.Answered, x.Missing, x.Filing = b.Asked, b.Answered, b.Missing, b.Filing
		x.Transcripts = b.Transcripts
		x.PromptsErasable = b.PromptsErasable
		s.Evidence.indexSealed(x)
		s.Evidence.Due = slices.DeleteFunc(s.Evidence.Due, func(d *Evidence) bool { return d == x })
	}, nil
}

// Settles returns the event by which a sealed evidence completes its step of a run.
func (x *Evidence) Settles(asked, answered, missing int) playbook.Event {
	e := playbook.Event{Run: x.Run, Step: x.Step, Evidence: x.ID, Auto: true, Note: fmt.Sprintf("%d of %d gateways responded", answered, asked)}
	if missing > 0 {
		e.Note += fmt.Sprintf(", but the evidence is incomplete (%d missing): andon incidents evidence show %s", missing, x.ID)
	}
	return e
}
