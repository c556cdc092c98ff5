package state

import (
	"cmp"
	"maps"
	"time"

	"andon/internal/control/entry"
	"andon/internal/lib/paged"
	"andon/order"
)

// ServedRecently is how long a model counts as recently served after a gateway has stopped listing it.
const ServedRecently = 7 * 24 * time.Hour

// Departure is the time during which a gateway was listed that no longer is. Its request records left with it.
type Departure struct {
	Gateway      string
	Joined, Left time.Time
	RecordStore  string // ID of those records, by which they are recognized if it returns; empty in entries of early releases
}

// LostDisk is the period whose request records a gateway lacks, because it was started with another disk at its end.
type LostDisk struct{ Since, Until time.Time }

// fleetHistory is what the ledger says about gateways and models that are gone.
type fleetHistory struct {
	SealsIDs bool // all gateways have once been able to open sealed IDs

	Departures  paged.List[Departure] // oldest first
	LastToLeave Departure             // the latest departure; zero if an operator has deleted that gateway
	LostDisks   map[string]LostDisk   // by gateway
	joined      map[string]time.Time  // by listed gateway
	firstJoined time.Time             // when the installation got its first gateway
	lastServed  map[string]time.Time  // by model: when a gateway last stopped listing it
}

// WasServed reports whether a gateway has stopped listing a model within ServedRecently.
func (h *fleetHistory) WasServed(model string, now time.Time) bool {
	at, ok := h.lastServed[model]
	return ok && now.Sub(at) < ServedRecently
}

// FindJoining returns when a gateway joined, and whether it is listed and came after the installation's first one.
func (h *fleetHistory) FindJoining(gateway string) (at time.Time, isLater bool) {
	at = h.joined[gateway]
	return at, at.After(h.firstJoined)
}

// FindFirstJoining returns when the installation got its first gateway.
func (h *fleetHistory) FindFirstJoining() time.Time { return h.firstJoined }

// describeGateway lists a gateway, or replaces its description.
func (s *State) describeGateway(b *entry.PointBody, at time.Time) {
	h := &s.Fleet
	if before := s.Points[b.Name]; before != nil {
		h.noteServed(before.Models, at)
		if before.RecordStore != "" && before.RecordStore != b.RecordStore {
			h.noteLostDisk(b.Name, at)
		}
	} else {
		if h.joined == nil {
			h.joined = map[string]time.Time{}
		}
		h.joined[b.Name] = at
		h.firstJoined = cmp.Or(h.firstJoined, at)
	}
	s.noteFrozenModels(at)
	s.Points[b.Name] = b
	s.noteAbilities(b.Name, b.Abilities, at)
	s.noteSealing()
}

// noteSealing sets SealsIDs once all gateways can open sealed IDs. An older gateway that joins later does not undo that.
func (s *State) noteSealing() {
	if s.Fleet.SealsIDs {
		return
	}
	for _, gateway := range s.Points {
		if gateway.Protocol < order.SealedIDsProtocol {
			return
		}
	}
	s.Fleet.SealsIDs = len(s.Points) > 0
}

// removeGateway takes a gateway off the list, if it is on it.
func (s *State) removeGateway(name string, at time.Time) {
	before := s.Points[name]
	if before == nil {
		return
	}
	h := &s.Fleet
	h.noteServed(before.Models, at)
	h.LastToLeave = Departure{Gateway: name, Joined: h.joined[name], Left: at, RecordStore: before.RecordStore}
	paged.Append(&h.Departures, h.LastToLeave)
	delete(h.joined, name)
	s.noteFrozenModels(at)
	delete(s.Points, name)
	s.noteAbilities(name, entry.Abilities{}, at)
	s.noteSealing()
}

func (h *fleetHistory) noteLostDisk(gateway string, at time.Time) {
	if h.LostDisks == nil {
		h.LostDisks = map[string]LostDisk{}
	}
	h.LostDisks[gateway] = LostDisk{Since: h.joined[gateway], Until: at}
}

func (h *fleetHistory) noteServed(models []string, at time.Time) {
	maps.DeleteFunc(h.lastServed, func(model string, _ time.Time) bool { return !h.WasServed(model, at) })
	for _, model := range models {
		if h.lastServed == nil {
			h.lastServed = map[string]time.Time{}
		}
		h.lastServed[model] = at
	}
}
