package change

import (
	"slices"
	"time"

	"andon/order"
)

const (
	maxSightings = 4096

	// mixedWithin is how soon a name has to return to be part of a mix, such as that of a router or a gradual rollout.
	mixedWithin = time.Hour
)

// Sighting says that a provider's responses gave a name when a gateway asked for one version of a model.
type Sighting struct {
	Model     string `json:"model"`
	Version   string `json:"version,omitempty"` // as configured; empty if the model has none
	Upstream  string `json:"upstream"`
	Requested string `json:"requested"` // the name that the gateway sent
	Name      string `json:"name"`

	At       time.Time `json:"at"`                 // when it was last reported
	MovedAt  time.Time `json:"moved_at,omitzero"`  // when it replaced another name, other than in a mix
	StagedAt time.Time `json:"staged_at,omitzero"` // when it was last reported for a stage of a restoration
}

// Sightings remembers what providers have responded with. The latest sighting is last.
type Sightings []Sighting

// FindLatest returns a copy of the latest sighting for a configured version, or nil.
func (s Sightings) FindLatest(model, version string) *Sighting {
	for i := range slices.Backward(s) {
		if s[i].Model == model && s[i].Version == version {
			return new(s[i])
		}
	}
	return nil
}

// Add notes a report, and returns whether the latest name of its version has changed.
func (s *Sightings) Add(report order.ServedVersion, now time.Time) bool {
	seen := Sighting{
		Model:     cleanName(report.Model),
		Version:   cleanName(report.Configured),
		Upstream:  cleanName(report.Upstream),
		Requested: cleanName(report.Requested),
		Name:      cleanName(report.Version),
		At:        now,
	}
	if report.Stage != "" {
		seen.StagedAt = now
	}
	return seen.Name != "" && s.Put(seen)
}

// Put makes a sighting the latest of its version, and returns whether that version had another name or none before.
func (s *Sightings) Put(seen Sighting) bool {
	latest := s.FindLatest(seen.Model, seen.Version)
	isMixed := false
	i := slices.IndexFunc(*s, func(o Sighting) bool {
		return o.Name == seen.Name && o.Model == seen.Model && o.Version == seen.Version
	})
	if i >= 0 {
		before := (*s)[i]
		isMixed = !before.MovedAt.IsZero() && seen.At.Sub(before.At) < mixedWithin
		seen.MovedAt = before.MovedAt
		if seen.StagedAt.IsZero() {
			seen.StagedAt = before.StagedAt
		}
		*s = slices.Delete(*s, i, i+1)
	} else if len(*s) >= maxSightings {
		*s = slices.Delete(*s, 0, 1)
	}
	hasMoved := latest != nil && latest.Name != seen.Name
	if hasMoved && !isMixed {
		seen.MovedAt = seen.At
	}
	*s = append(*s, seen)
	return hasMoved || latest == nil
}

// SelectFresh returns the reports of a heartbeat that do not just repeat the previous heartbeat. A gateway keeps its
// reports in order, and moves one to the end when it sees that name again.
func SelectFresh(previous, current []order.ServedVersion) []order.ServedVersion {
	for i, report := range current {
		at := slices.Index(previous, report)
		if at < 0 {
			return current[i:]
		}
		previous = previous[at+1:]
	}
	return nil
}
