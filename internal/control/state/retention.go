package state

import (
	"encoding/json/v2"
	"fmt"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/entry"
	"andon/internal/domain/execution/filing"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/words"
	"andon/ledger"
	"andon/order"
	"andon/plan"
)

const (
	MaxClockGap     = 24 * time.Hour // between two entries; a longer gap may be a clock that jumped
	MaxErased       = 100            // items per pass
	MaxErasedValues = 1000           // values per item
	shownErasures   = 500            // that are remembered for display
)

type retentionState struct {
	Rules           map[string]*plan.Keeping // by class; missing: never erased
	Holds           []*api.RecordHold        // in the order of their ids
	Numbers         incident.Numbering       // of Holds
	Notes           map[string][]keptValue   // personal notes, by incident
	Offered         []keptValue              // addresses of contacts, in the order of arrival
	StoreKeep       time.Duration            // control.requests.keep; 0 without ClickHouse
	Doubt           clockDoubt
	Under           map[string]*api.RetentionErasure // erasure of a commitment
	Erased          map[string]*api.RetentionErasure // erasure of an evidence
	Redacted        map[string]*api.RetentionErasure // erasure of the prompts in an evidence
	Bare            map[string]bool                  // evidence that was checked and contains no prompts
	Gone            []string                         // digests of erased documents
	GoneTranscripts []string                         // digests of erased transcripts, oldest first
	Done            []*api.RetentionErasure          // newest last
}

// keptValue is a personal value that came with an entry.
type keptValue struct {
	Commitment string
	Seq        uint64
	At         time.Time
}

// clockDoubt is a jump of the ledger's time that no operator has confirmed.
type clockDoubt struct{ From, To time.Time }

var retentionEvents = []declared{
	storeRetentionSet,
	&Event[entry.ErasureBody]{Type: entry.TypeRetentionErased, Fold: foldErasure, About: func(b entry.ErasureBody) Subject { return Subject{Incidents: []string{b.Incident}} },
		Tell: func(_ *State, b entry.ErasureBody) incident.Told {
			t := incident.Told{Text: fmt.Sprintf("the retention rule for %s erased %s after %s (plan version %d): %s", b.Class, words.Plural(int64(len(b.Items)), "record"), b.Keep, b.Version, b.Basis)}
			for i := range b.Items {
				t.Refs = append(t.Refs, b.Items[i].Item)
			}
			return t
		}},
	&Event[entry.RedactedBody]{Type: entry.TypeEvidenceRedacted, Fold: foldRedacted, About: func(b entry.RedactedBody) Subject { return Subject{Incidents: []string{b.Incident}} },
		Text: func(b entry.RedactedBody) string { return "evidence " + b.ID + " was redacted" + because(b.Reason) }},
	&Event[entry.BareBody]{Type: entry.TypeRetentionBare, Fold: foldBare, Text: func(b entry.BareBody) string {
		return "there were no prompt texts to erase in evidence " + strings.Join(b.Evidence, ", ")
	}},
	&Event[Nothing]{Type: entry.TypeRetentionNoticed, Fold: foldNoticed, Text: func(Nothing) string {
		return "Andon announced that it now erases records when the plan's retention periods end"
	}},
	&Event[Nothing]{Type: entry.TypeRetentionSeen, Text: func(Nothing) string {
		return "the current time was recorded, so that a clock jump cannot erase records early"
	}},
	&Event[entry.ConfirmedBody]{Type: entry.TypeRetentionConfirmed, Fold: foldConfirmed, Text: func(b entry.ConfirmedBody) string {
		return "the control plane's clock was confirmed as correct for erasing expired records" + because(b.Reason)
	}},
	&Event[entry.HeldBody]{Type: entry.TypeRetentionHeld, Fold: foldHeld, About: func(b entry.HeldBody) Subject { return Subject{Hold: b.ID, Incidents: []string{b.Incident}} },
		Text: func(b entry.HeldBody) string {
			return "legal hold " + b.ID + " was placed on " + b.Of + ": " + b.Reason
		}},
	&Event[entry.ReleasedBody]{Type: entry.TypeRetentionReleased, Fold: foldReleased, About: func(b entry.ReleasedBody) Subject { return Subject{Hold: b.ID, Incidents: []string{b.Incident}} },
		Text: func(b entry.ReleasedBody) string { return "legal hold " + b.ID + " was released: " + b.Reason }},
}

// Nothing is the body of entries without data.
type Nothing struct{}

// see updates retention for an entry of any type: the time that has passed, the rules of a
// new plan, and new personal values. It runs after the entry is folded and before
// State.Last changes.
func (r *retentionState) see(s *State, e ledger.Entry, about Subject) {
	if r.WatchesClock() && !s.Last.IsZero() && e.At.Sub(s.Last) > MaxClockGap && e.Type != entry.TypeRetentionConfirmed {
		if r.Doubt.From.IsZero() {
			r.Doubt.From = s.Last.UTC()
		}
		r.Doubt.To = e.At.UTC()
	}
	switch e.Type {
	case entry.TypePlan:
		var b struct {
			Erases bool `json:"erases"`
		}
		err := json.Unmarshal(e.Body, &b)
		next := map[string]*plan.Keeping{}
		for _, class := range plan.RetentionClasses {
			if k := r.Rules[class].Follow(s.Plan.Current.RetentionOf(class), s.Plan.Version(), e.At.UTC(), err == nil && b.Erases); k != nil {
				next[class] = k
			}
		}
		r.Rules = next
	case entry.TypePlanAddresses:
		r.Offered = append(r.Offered, valuesOf(e)...)
	case "incident.note", filing.TypeWritten:
		if len(e.Personal) > 0 && len(about.Incidents) > 0 {
			if r.Notes == nil {
				r.Notes = map[string][]keptValue{}
			}
			r.Notes[about.Incidents[0]] = append(r.Notes[about.Incidents[0]], valuesOf(e)...)
		}
	}
}

// NoteOf returns the incident and the entry of the note whose text has this commitment; "" if it is
// no note.
func (r *retentionState) NoteOf(commitment string) (incident string, entry uint64) {
	for id, notes := range r.Notes {
		for i := range notes {
			if notes[i].Commitment == commitment {
				return id, notes[i].Seq
			}
		}
	}
	return "", 0
}

func valuesOf(e ledger.Entry) (out []keptValue) {
	for name := range e.Personal {
		out = append(out, keptValue{name, e.Seq, e.At.UTC()})
	}
	slices.SortFunc(out, func(a, b keptValue) int { return strings.Compare(a.Commitment, b.Commitment) })
	return out
}

// foldNoticed starts the notice period for a plan that was applied before retention was
// enforced.
func foldNoticed(s *State, e ledger.Entry, _ Nothing, _ *order.Order) (func(), error) {
	return func() {
		for _, k := range s.Retention.Rules {
			k.Notice(e.At.UTC())
		}
	}, nil
}

func foldErasure(s *State, e ledger.Entry, b entry.ErasureBody, _ *order.Order) (func(), error) {
	if !slices.Contains(plan.RetentionClasses, b.Class) || len(b.Items) == 0 || len(b.Items) > MaxErased {
		return nil, fmt.Errorf("an erasure has an invalid number of records (%d) or an unknown retention class (%q): %w", len(b.Items), api.Short(b.Class), api.ErrInconsistent)
	}
	x := &api.RetentionErasure{Class: b.Class, Keep: b.Keep, Basis: b.Basis, Version: b.Version, At: e.At.UTC(), Entry: e.Seq, Incident: b.Incident}
	said := map[string]bool{}
	for i := range b.Items {
		if it := &b.Items[i]; said[it.Item] || !s.Erasable(b.Class, it) {
			return nil, fmt.Errorf("the %s record %q does not exist or was already erased: %w", b.Class, api.Short(it.Item), api.ErrInconsistent)
		}
		said[b.Items[i].Item] = true
		x.Items = append(x.Items, b.Items[i].Item)
	}
	return func() {
		for i := range b.Items {
			s.Retention.erase(s, x, &b.Items[i], e)
		}
		s.Retention.keep(x)
	}, nil
}

// Erasable reports whether an item exists and was not erased.
func (s *State) Erasable(class string, it *entry.ErasedItem) bool {
	r := &s.Retention
	if len(it.Commitments) > MaxErasedValues || slices.ContainsFunc(it.Commitments, func(n string) bool { return r.Under[n] != nil }) {
		return false
	}
	if class == "evidence" {
		x := s.Evidence.Find(it.Item)
		return x != nil && x.State == EvidenceIsSealed && r.Erased[it.Item] == nil && x.SHA256 == it.SHA256
	}
	if id, file, ok := strings.Cut(it.Item, "/"); ok && it.SHA256 != "" {
		in := s.Book().Incident(id)
		if class != "incidents" || in == nil {
			return false
		}
		a := in.Attachment(file)
		return a != nil && a.RemovedAt.IsZero() && a.SHA256 == it.SHA256
	}
	return len(it.Commitments) > 0 && it.SHA256 == ""
}

func (r *retentionState) erase(s *State, x *api.RetentionErasure, it *entry.ErasedItem, e ledger.Entry) {
	if r.Under == nil {
		r.Under, r.Erased = map[string]*api.RetentionErasure{}, map[string]*api.RetentionErasure{}
	}
	for _, n := range it.Commitments {
		r.Under[n] = x
	}
	if x.Class == "evidence" {
		r.Erased[it.Item] = x
		r.Gone = append(r.Gone, it.SHA256)
		s.eraseTranscripts(s.Evidence.Find(it.Item), "", "")
	} else if id, file, ok := strings.Cut(it.Item, "/"); ok && it.SHA256 != "" {
		s.Book().Expired(id, file, x.Words(), metaOf(e))
	}
}

// keep remembers an erasure for display.
func (r *retentionState) keep(x *api.RetentionErasure) {
	if r.Done = append(r.Done, x); len(r.Done) > shownErasures {
		r.Done = slices.Clone(r.Done[len(r.Done)-shownErasures:])
	}
}

// CanRedact reports whether a snapshot still has the document with a digest, as it was sealed.
func (s *State) CanRedact(id, digest string) bool {
	x := s.Evidence.Find(id)
	return x != nil && x.State == EvidenceIsSealed && x.SHA256 == digest && s.Retention.Erased[id] == nil && s.Retention.Redacted[id] == nil
}

func foldRedacted(s *State, e ledger.Entry, b entry.RedactedBody, _ *order.Order) (func(), error) {
	x := s.Evidence.Find(b.ID)
	if !s.CanRedact(b.ID, b.Was) || len(b.SHA256) != 64 || strings.Trim(b.SHA256, "0123456789abcdef") != "" || b.Size < 1 {
		return nil, fmt.Errorf("evidence %q has no such document or no prompts: %w", api.Short(b.ID), api.ErrInconsistent)
	}
	return func() {
		r := &s.Retention
		if r.Redacted == nil {
			r.Redacted = map[string]*api.RetentionErasure{}
		}
		done := &api.RetentionErasure{Class: "prompts", Keep: b.Keep, Basis: b.Basis, Version: b.Version, At: e.At.UTC(), Entry: e.Seq, Incident: b.Incident, Items: []string{b.ID}}
		r.Redacted[b.ID] = done
		r.Gone = append(r.Gone, b.Was)
		s.eraseTranscripts(x, "", "")
		x.SHA256, x.Size, x.Entry = b.SHA256, b.Size, e.Seq
		s.Evidence.indexDocument(x, b.Was)
		r.keep(done)
	}, nil
}

// foldBare records which documents have no prompt texts, so that they are not checked
// again.
func foldBare(s *State, e ledger.Entry, b entry.BareBody, _ *order.Order) (func(), error) {
	if len(b.Evidence) == 0 || len(b.Evidence) > MaxErased || slices.ContainsFunc(b.Evidence, func(id string) bool { return s.Evidence.Find(id) == nil }) {
		return nil, fmt.Errorf("a list of %d evidence snapshots without prompts is not valid: %w", len(b.Evidence), api.ErrInconsistent)
	}
	return func() {
		if s.Retention.Bare == nil {
			s.Retention.Bare = map[string]bool{}
		}
		for _, id := range b.Evidence {
			s.Retention.Bare[id] = true
		}
	}, nil
}
