package signallog

import (
	"sync"

	"andon/internal/domain/monitoring/incident"
)

const maxCachedSubjects = 8192

// subjectCache keeps the subjects that cases ask for with every overview, because Get reads a whole file.
type subjectCache struct {
	sync.Mutex // held while a subject is read, so that an erasure cannot miss it
	byNumber   map[uint64]incident.Subject
}

// FindSubject returns whom the record with this ID is about. The result is empty if the log no longer has the record,
// and must not be changed.
func (s *Store) FindSubject(id string) (incident.Subject, error) {
	n, ok := ParseID(id)
	if !ok || n < s.First() {
		return incident.Subject{}, nil
	}
	cache := &s.subjects
	cache.Lock()
	defer cache.Unlock()
	if subject, isCached := cache.byNumber[n]; isCached {
		return subject, nil
	}
	record, err := s.Get(id)
	if record == nil {
		return incident.Subject{}, err
	}
	if cache.byNumber == nil || len(cache.byNumber) >= maxCachedSubjects {
		cache.byNumber = map[uint64]incident.Subject{}
	}
	cache.byNumber[n] = record.Subject
	return record.Subject, nil
}

func (c *subjectCache) forget() {
	c.Lock()
	defer c.Unlock()
	c.byNumber = nil
}
