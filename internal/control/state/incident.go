package state

import (
	"slices"

	"andon/correction"
	"andon/internal/domain/monitoring/advisory"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/monitoring/triage"
	"andon/internal/lib/paged"
	"andon/ledger"
	"andon/order"
)

// Package incident defines signals, triage cases and incidents. An incident's timeline is a
// list of ledger entries; About in each entry's declaration decides on which timelines it
// is.

type incidentState struct {
	book   incident.Book
	Used   bool // an entry has changed the book
	triage triage.State
	told   int // how many corrections the book has been told about

	reasonsSeen int // how many reasons for postmortems reopenPostmortems has looked at
}

// Book returns the incidents, for reading.
func (s *State) Book() *incident.Book { return &s.Incident.book }

// incidentEvents are about signals, triage cases and incidents.
var incidentEvents = func() (out []declared) {
	for _, t := range incident.Types() {
		out = append(out, &Event[incident.Event]{Type: t, Read: incident.Read, Fold: foldIncident,
			About: func(b incident.Event) Subject {
				n := b.Names()
				return Subject{Incidents: n.Incidents, Case: n.Case, Signal: n.Signal}
			},
			Tell: func(_ *State, b incident.Event) incident.Told { return b.Tell() }, StateAlert: alertIncident})
	}
	return out
}()

func foldIncident(s *State, e ledger.Entry, b incident.Event, _ *order.Order) (func(), error) {
	apply, err := s.Book().Fold(metaOf(e), b)
	if err != nil {
		return nil, err
	}
	return func() {
		s.countLateChange(b.Names())
		apply()
		s.Incident.Used = true
		s.Triage().Saw(s.Book(), metaOf(e), b)
		names := b.Names()
		s.followFilings(names.Incidents...)
		for _, id := range names.Corrections { // what happened to them before belongs to the incident, too
			if r := s.Correction(id); r != nil && s.Book().IncidentOf(id) == names.Incidents[0] {
				s.Book().Happened(names.Incidents[0], append(r.entries(), s.Mentions.Entries(id)...))
				s.summarize(r)
			}
		}
	}, nil
}

func metaOf(e ledger.Entry) incident.Meta {
	return incident.Meta{Seq: e.Seq, At: e.At.UTC(), Actor: e.Actor}
}

// follow adds an entry to the timelines of the incidents that it is about.
func (s *State) follow(e ledger.Entry, about Subject) {
	s.Retention.see(s, e, about)
	s.AfterActions.See(e, about.Corrections)
	if !s.Incident.Used {
		s.Incident.told = s.CountCorrections()
		return // there is no incident
	}
	if e.Type == incident.TypeFinding {
		return // Loading a page can save a finding, so it does not count as acting in the incident.
	}
	timelines := s.Timelines(about)
	for ; s.Incident.told < s.CountCorrections(); s.Incident.told++ {
		if r := s.CorrectionAt(s.Incident.told); r.Incident != "" {
			s.Book().Corrected(r.Incident, r.ID, metaOf(e))
			s.summarize(r)
			timelines = append(timelines, s.Book().IncidentOf(r.ID)) // to restrict is to act in the incident
		}
	}
	for _, id := range timelines {
		s.Book().Concern(id, metaOf(e)) // no effect if it is there already or the incident does not exist
		s.Triage().Concerned(s.Book(), metaOf(e), id)
	}
	s.reopenPostmortems(timelines)
}

// mentioned adds an entry to the timeline of an incident that it mentions, or of the incident of a correction or
// decision that it mentions.
func (s *State) mentioned(id string, seq uint64) {
	s.Book().Happened(id, []uint64{seq}) // This ignores the IDs of other records.
	for _, in := range s.TimelinesOf(id) {
		s.Book().Happened(in, []uint64{seq})
	}
}

// TimelinesOf returns the incidents of corrections and decisions; "" for other ids.
func (s *State) TimelinesOf(ids ...string) (incidents []string) {
	for _, id := range ids {
		incidents = append(incidents, s.Timelines(Subject{Corrections: []string{id}, Decision: id})...)
	}
	return incidents
}

// Timelines returns the incidents on whose timelines an entry belongs.
func (s *State) Timelines(about Subject) []string {
	ids := slices.Clip(about.Incidents)
	for _, id := range about.Corrections {
		ids = append(ids, s.Book().IncidentOf(id))
	}
	if r := paged.Get(&s.Playbook.Runs, about.Run); r != nil {
		ids = append(ids, r.Incident)
	}
	decision := about.Decision
	if a := s.Approval(about.Approval); a != nil { // for a lift or a decision
		ids, decision = append(ids, s.Book().IncidentOf(a.Subject)), a.Subject
		if id := s.IncidentOfFilingAct(&a.AskedBody); id != "" {
			ids = append(ids, id)
		}
		for _, id := range a.Subjects {
			ids = append(ids, s.Book().IncidentOf(id))
		}
		if a.Do == advisory.Act {
			ids = append(ids, a.Subject)
		}
	}
	if d := s.Decision.All.Get(decision); d != nil {
		if in := s.Book().Root(d.Incident); in != nil {
			ids = append(ids, in.ID)
		}
	}
	return ids
}

// InExercise reports whether an incident is an exercise.
func (s *State) InExercise(incidentID string) bool {
	in := s.Book().Root(incidentID)
	return in != nil && in.Kind == incident.Exercise
}

// IncidentsWith returns the incidents that corrections belong to.
func (s *State) IncidentsWith(corrections ...string) (out []string) {
	for _, id := range corrections {
		if in := s.Book().Root(s.Book().IncidentOf(id)); in != nil && !slices.Contains(out, in.ID) {
			out = append(out, in.ID)
		}
	}
	return out
}

// entries returns the ledger entries that created and changed a correction.
func (r *Record) entries() (out []uint64) {
	for _, h := range r.History {
		out = append(out, h.Entry)
	}
	return out
}

// incidentsOf returns the incidents that corrections name.
func incidentsOf(cs ...correction.Correction) (out []string) {
	for i := range cs {
		if cs[i].Incident != "" {
			out = append(out, cs[i].Incident)
		}
	}
	return out
}
