package incident

import (
	"slices"
	"time"

	"andon/internal/lib/paged"
	"andon/internal/lib/slicesx"
)

// closingsKept is how far back OpenSince can look without reading all incidents.
const closingsKept = 30 * 24 * time.Hour

// current has the positions of the incidents and cases that background jobs need, so that no job reads all of them.
type current struct {
	unclosed  []*Incident // oldest first; these pointers keep them in memory
	withFiles []int       // ascending
	closings  []closing   // oldest first
	openCases []int       // ascending
}

type closing struct {
	position int
	at       time.Time
}

func addPosition(positions []int, position int) []int {
	if i, found := slices.BinarySearch(positions, position); !found {
		return slices.Insert(positions, i, position)
	}
	return positions
}

func (c *current) reopen(in *Incident) {
	if i, found := slices.BinarySearchFunc(c.unclosed, in, func(a, b *Incident) int { return a.position - b.position }); !found {
		c.unclosed = slices.Insert(c.unclosed, i, in)
	}
}

func (c *current) close(position int, at time.Time) {
	c.unclosed = slices.DeleteFunc(c.unclosed, func(in *Incident) bool { return in.position == position })
	for len(c.closings) > 0 && at.Sub(c.closings[0].at) > closingsKept {
		c.closings = c.closings[1:]
	}
	c.closings = append(c.closings, closing{position, at})
}

// Position returns how many incidents were opened before this one.
func (in *Incident) Position() int { return in.position }

// CountIncidents returns how many incidents were ever opened.
func (b *Book) CountIncidents() int { return paged.Len(&b.incidentList) }

// IncidentAt returns the incident at a position from 0 to CountIncidents()-1.
func (b *Book) IncidentAt(position int) *Incident {
	return b.Incident(paged.At(&b.incidentList, position))
}

// Unclosed returns the incidents that are not closed, oldest first.
func (b *Book) Unclosed() []*Incident { return slices.Clone(b.current.unclosed) }

// WithFiles returns the incidents that have or had an attachment, oldest first.
func (b *Book) WithFiles() []*Incident { return slicesx.Map(b.current.withFiles, b.IncidentAt) }

// OpenSince returns the incidents that were not closed before t, oldest first.
func (b *Book) OpenSince(t time.Time) []*Incident {
	if b.mayLackClosingsSince(t) {
		return slicesx.Filter(b.Incidents(), func(in *Incident) bool { return in.ClosedAt.IsZero() || !in.ClosedAt.Before(t) })
	}
	return slicesx.Map(b.PositionsOpenSince(t), b.IncidentAt)
}

func (b *Book) mayLackClosingsSince(t time.Time) bool {
	closings := b.current.closings
	return len(closings) > 0 && closings[len(closings)-1].at.Sub(t) > closingsKept
}

// PositionsOpenSince returns the positions of the incidents of [Book.OpenSince]. For a recent time, it loads none of them.
func (b *Book) PositionsOpenSince(t time.Time) []int {
	if b.mayLackClosingsSince(t) {
		return slicesx.Map(b.OpenSince(t), (*Incident).Position)
	}
	positions := slicesx.Map(b.current.unclosed, (*Incident).Position)
	for _, c := range slices.Backward(b.current.closings) {
		if c.at.Before(t) {
			break
		}
		positions = append(positions, c.position)
	}
	slices.Sort(positions)
	return slices.Compact(positions)
}

// ListFamilyIDs returns the IDs of the incidents that Family returns.
func (b *Book) ListFamilyIDs(id string) []string {
	return slicesx.Map(b.Family(id), func(in *Incident) string { return in.ID })
}

func (c *current) trackCase(k *Case) {
	if k.IsOpen() {
		c.openCases = addPosition(c.openCases, k.position)
	} else {
		c.openCases = slices.DeleteFunc(c.openCases, func(position int) bool { return position == k.position })
	}
}

// OpenCasePositions returns the positions of the cases that are new or assessed, oldest first.
func (b *Book) OpenCasePositions() []int { return slices.Clone(b.current.openCases) }

// CountCases returns how many cases were ever opened.
func (b *Book) CountCases() int { return paged.Len(&b.caseList) }

// CaseAt returns the case at a position from 0 to CountCases()-1.
func (b *Book) CaseAt(position int) *Case { return b.Case(paged.At(&b.caseList, position)) }
