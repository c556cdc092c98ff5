package incident

import "time"

// Relapse records that an incident's requests were served although it was marked as contained.
type Relapse struct {
	MarkedAt time.Time // when its status had been set
	ServedAt time.Time
	Entry    uint64
}

// ContainedSince returns when the incident was last marked as contained, or moved past that status. It returns zero if
// the incident is not contained.
func (in *Incident) ContainedSince() time.Time {
	if !in.Status.Contained() {
		return time.Time{}
	}
	return in.markedAt
}

// WatchedSince returns when the status of a contained incident was last set. It returns zero if the incident is not
// contained or is closed, or if it has relapsed since.
func (in *Incident) WatchedSince() time.Time {
	if !in.Status.Contained() || in.Status == StatusClosed || in.FindRelapse() != nil {
		return time.Time{}
	}
	return in.movedAt
}

// FindRelapse returns the incident's relapse since its status was last set, or nil.
func (in *Incident) FindRelapse() *Relapse {
	if len(in.Relapses) == 0 || !in.MovedBefore(in.Relapses[len(in.Relapses)-1].Entry) {
		return nil
	}
	return &in.Relapses[len(in.Relapses)-1]
}

// RecordRelapse notes on a case's incident, if it has one, that its requests were served. The entry joins its timeline.
func (b *Book) RecordRelapse(caseID string, servedAt time.Time, m Meta) {
	if in := b.Root(b.Case(caseID).Incident); in != nil {
		in.Relapses = append(in.Relapses, Relapse{MarkedAt: in.markedAt, ServedAt: servedAt, Entry: m.Seq})
		in.entry(m)
	}
}
