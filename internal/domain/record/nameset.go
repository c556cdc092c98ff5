package record

import (
	"maps"
	"sync/atomic"

	"andon/order"
)

// otherNames replaces the names that do not fit into a NameSet.
const otherNames = "(other)"

// NameSet bounds the names that callers can bring into records and metrics. The zero value is empty. It is safe for
// concurrent use, and takes no lock.
type NameSet struct {
	names atomic.Pointer[map[string]bool] // A stored map is never changed.
}

// Admit returns the name if it is in the set or could be added. Otherwise it returns a name for all the others.
func (s *NameSet) Admit(name string) string {
	for {
		old := s.names.Load()
		var known map[string]bool
		if old != nil {
			known = *old
		}
		if known[name] {
			return name
		}
		if len(known) >= order.MaxUnknownNames-1 {
			return otherNames
		}
		next := map[string]bool{name: true}
		maps.Copy(next, known)
		if s.names.CompareAndSwap(old, &next) {
			return name
		}
	}
}
