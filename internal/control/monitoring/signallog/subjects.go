package signallog

import (
	"slices"
	"sync"

	"andon/internal/domain/monitoring/incident"
)

const maxCachedSubjects = 8192

// Summary is what a case needs to know of a record.
type Summary struct {
	incident.Subject
	Type string
	Data []byte
}

// subjectCache keeps the subjects that cases ask for with every overview, because Get reads a whole file.
type subjectCache struct {
	sync.Mutex // held while a subject is read, so that an erasure cannot miss it
	byNumber   map[uint64]Summary
}

// FindSubject returns whom the record with this ID is about, with its type and data. The result is empty if the log no
// longer has the record, and must not be changed.
func (s *Store) FindSubject(id string) (Summary, error) {
	n, ok := ParseID(id)
	if !ok || n < s.First() {
		return Summary{}, nil
	}
	cache := &s.subjects
	cache.Lock()
	defer cache.Unlock()
	if subject, isCached := cache.byNumber[n]; isCached {
		return subject, nil
	}
	record, err := s.Get(id)
	if record == nil {
		return Summary{}, err
	}
	if cache.byNumber == nil || len(cache.byNumber) >= maxCachedSubjects {
		cache.byNumber = map[uint64]Summary{}
	}
	summary := Summary{Subject: record.Subject, Type: record.Type, Data: slices.Clone(record.Data)}
	cache.byNumber[n] = summary
	return summary, nil
}

func (c *subjectCache) forget() {
	c.Lock()
	defer c.Unlock()
	c.byNumber = nil
}
