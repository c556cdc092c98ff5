package state

import (
	"slices"
	"sync"

	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/paged"
)

// memoLimit is how many results a Memo keeps. It prefers those of the newest records.
const memoLimit = 20_000

// Memo keeps a small result for each finished incident, case or correction, so that a report does not load the same
// history every time. A result is computed again as soon as an entry touches anything that is stored under the ID of
// its record or of a related one. The zero value is empty. Use a Memo with only one State and one kind of record.
//
// A result may depend on the plan, on what the reader may see, and on paged values under the IDs that the sources of
// its kind of record list. It must not depend on the time once these records have ended. Requests share the results,
// so nobody may change them.
type Memo[T any] struct {
	mu      sync.Mutex
	results map[int]*memoResult[T] // by position, modulo memoLimit
}

type memoResult[T any] struct {
	value    T
	position int
	validity
}

// validity says for how long and for whom a result is correct.
type validity struct {
	watch       paged.Watch
	planVersion int
	reader      *incident.Reader // nil: every reader sees the same
}

// RecallIncident returns the result for the incident at a position. The caller holds the state's lock.
func RecallIncident[T any](m *Memo[T], s *State, reader incident.Reader, position int, compute func(*incident.Incident) T) T {
	return recall(m, s, reader, position, func(from *sources) T {
		in := s.Book().IncidentAt(position)
		from.addIncident(s, in)
		return compute(in)
	})
}

// RecallCase is RecallIncident for a case.
func RecallCase[T any](m *Memo[T], s *State, reader incident.Reader, position int, compute func(*incident.Case) T) T {
	return recall(m, s, reader, position, func(from *sources) T {
		k := s.Book().CaseAt(position)
		from.addCase(k)
		from.addPathToRoot(s, k.Incident)
		return compute(k)
	})
}

// RecallCorrection is RecallIncident for a correction.
func RecallCorrection[T any](m *Memo[T], s *State, reader incident.Reader, position int, compute func(*Record) T) T {
	return recall(m, s, reader, position, func(from *sources) T {
		r := s.CorrectionAt(position)
		from.addCorrection(s, r)
		return compute(r)
	})
}

func recall[T any](m *Memo[T], s *State, reader incident.Reader, position int, compute func(*sources) T) T {
	slot := position % memoLimit
	m.mu.Lock()
	kept := m.results[slot]
	m.mu.Unlock()
	if kept != nil && kept.position == position && kept.holds(s, reader) {
		return kept.value
	}
	var from sources
	value := compute(&from)
	if kept != nil && kept.position > position {
		return value
	}
	valid, canKeep := from.watch(s, reader)
	m.mu.Lock()
	defer m.mu.Unlock()
	if !canKeep {
		delete(m.results, slot)
		return value
	}
	if m.results == nil {
		m.results = map[int]*memoResult[T]{}
	}
	m.results[slot] = &memoResult[T]{value, position, valid}
	return value
}

func (v *validity) holds(s *State, reader incident.Reader) bool {
	if v.reader != nil && !isSameReader(*v.reader, reader) {
		return false
	}
	return v.planVersion == s.Plan.Version() && v.watch.IsUnchanged()
}

func isSameReader(a, b incident.Reader) bool {
	return a.ID == b.ID && a.Roles == b.Roles && slices.Equal(a.Teams, b.Teams)
}

// sources are the records from which a result may be computed.
type sources struct {
	ids          []string
	isNeedToKnow bool
}

// watch reports false if one of the records is still in use, or if the state keeps all history in memory.
func (from *sources) watch(s *State, reader incident.Reader) (validity, bool) {
	if s.pager == nil {
		return validity{}, false
	}
	watch, ok := s.pager.Watch(s.Size, from.ids)
	valid := validity{watch: watch, planVersion: s.Plan.Version()}
	if from.isNeedToKnow {
		valid.reader = new(reader)
	}
	return valid, ok
}

// addIncident adds the incidents that were merged with an incident or that it was split from, with their cases,
// signals and corrections.
func (from *sources) addIncident(s *State, in *incident.Incident) {
	for _, member := range s.Book().RedactionSources(in.ID) {
		from.ids = append(from.ids, member.ID)
		from.isNeedToKnow = from.isNeedToKnow || member.NeedToKnow()
		for _, id := range member.Cases {
			from.addCase(s.Book().Case(id))
		}
		for _, link := range member.Corrections {
			from.ids = append(from.ids, link.ID)
		}
	}
}

// addCase adds a case with its signals.
func (from *sources) addCase(k *incident.Case) {
	from.ids = append(from.ids, k.ID)
	from.ids = append(from.ids, k.Signals...)
	from.isNeedToKnow = from.isNeedToKnow || !k.Marking.Allows(incident.Reader{})
}

// addCorrection adds a correction with the records that decide who may see it.
func (from *sources) addCorrection(s *State, r *Record) {
	from.ids = append(from.ids, r.ID)
	if r.With != "" {
		from.ids = append(from.ids, r.With)
	}
	for _, id := range s.incidentsOfRecord(r.ID) {
		from.addPathToRoot(s, id)
	}
}

// addPathToRoot adds an incident, which may not exist yet, and each one that it was merged into.
func (from *sources) addPathToRoot(s *State, id string) {
	for id != "" {
		from.ids = append(from.ids, id)
		in := s.Book().Incident(id)
		if in == nil {
			return
		}
		from.isNeedToKnow = from.isNeedToKnow || in.NeedToKnow()
		id = in.MergedInto
	}
}
