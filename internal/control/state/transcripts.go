package state

import (
	"cmp"
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/entry"
	"andon/internal/control/state/disclosure"
	"andon/ledger"
	"andon/order"
)

// RecordingHistory says when a gateway has recorded transcripts. Times of things that never happened are zero.
type RecordingHistory struct {
	Store    string    // ID of its transcripts; empty in entries of early releases
	First    time.Time // when it first recorded
	Stopped  time.Time // when it last stopped recording
	Resumed  time.Time // when it last began again
	Replaced time.Time // when it last lost its transcripts while recording was on
}

// noteChange returns the history after a change at a time.
func (h RecordingHistory) noteChange(b entry.RecordingBody, at time.Time) RecordingHistory {
	h.Store = cmp.Or(b.Store, h.Store)
	switch {
	case !b.Transcripts:
		h.Stopped = at
	case h.First.IsZero():
		h.First = at
	case !b.Continues:
		h.Resumed = at
	case b.Lost:
		h.Replaced = at
	}
	return h
}

func foldRecordingChanged(s *State, e ledger.Entry, b entry.RecordingBody, _ *order.Order) (func(), error) {
	return func() {
		if s.RecordingHistories == nil {
			s.RecordingHistories = map[string]RecordingHistory{}
		}
		s.RecordingHistories[b.Name] = s.RecordingHistories[b.Name].noteChange(b, e.At)
		if !b.Transcripts {
			delete(s.Recording, b.Name)
			return
		}
		if s.Recording == nil {
			s.Recording = map[string]bool{}
		}
		s.Recording[b.Name] = true
	}, nil
}

// foldUserErased also erases the user's transcripts in evidence snapshots.
func foldUserErased(s *State, e ledger.Entry, b disclosure.Erased, _ *order.Order) (func(), error) {
	erase, err := s.Disclosures.Erase(e, b)
	if err != nil {
		return nil, err
	}
	return func() {
		erase()
		for x := range s.Evidence.WithTranscripts() {
			s.eraseTranscripts(x, b.Org, b.User)
		}
	}, nil
}

// eraseTranscripts marks the transcripts of a snapshot as erased: those of an end user or, if user is empty, all of
// them under a retention rule. Package retention then deletes the files.
func (s *State) eraseTranscripts(x *Evidence, org, user string) {
	files := slices.Clone(x.Transcripts) // Views share the list.
	for i := range files {
		file := &files[i]
		switch {
		case file.Erased != "":
			continue
		case user == "":
			file.Erased = api.ErasedByRetention
		case file.IsOf(org, user):
			file.Erased = api.ErasedWithUser
		default:
			continue
		}
		s.Retention.GoneTranscripts = append(s.Retention.GoneTranscripts, file.SHA256)
	}
	x.Transcripts = files
}

// findLegalHoldOnTranscripts returns an active legal hold on a snapshot that has a transcript of an end user, or nil.
func (s *State) findLegalHoldOnTranscripts(org, user string) *api.RecordHold {
	holds := s.ActiveLegalHolds()
	isOfUser := func(file api.EvidenceTranscript) bool {
		return file.Erased == "" && file.IsOf(org, user)
	}
	for x := range s.Evidence.WithTranscripts() {
		if !slices.ContainsFunc(x.Transcripts, isOfUser) {
			continue
		}
		if h := holds.Find(Deletable{Class: "prompts", ID: x.ID, Incident: s.IncidentOfEvidence(x)}); h != nil {
			return h
		}
	}
	return nil
}
