package state

import (
	"time"

	"andon/api"
	"andon/authority"
	"andon/correction"
	"andon/internal/control/state/open"
	"andon/internal/domain/execution/custody"
	"andon/internal/domain/monitoring/incident"
	"andon/playbook"
)

// OpenItems lists what is open now, by kind: what operators still have to do, and corrections
// that will expire. The clocks look for due items four times a second, and a stop may have
// to wait for them, so they must not search everything that was ever created.
type OpenItems [openKinds]open.List

// Kinds of open items.
const (
	OpenEnd          = iota // corrections in force that expire
	OpenRatification        // corrections in force that need ratification
	OpenApproval            // requests for approval
	OpenReview              // reviews without a finding
	OpenDecision            // decisions that were not made yet
	OpenRun                 // playbook runs, including paused ones
	OpenCase                // custody cases that are open or sealed
	OpenLook                // corrections in force that have to be reviewed
	OpenCriteria            // active corrections that have or need criteria, and an expiry that these can postpone
	openKinds
)

// unless returns a due time, or zero if the ledger already has that it has passed.
func unless(overdue bool, due time.Time) time.Time {
	if overdue {
		return time.Time{}
	}
	return due
}

// Each fold that changes one of these items calls its method here.

func (s *State) index(r *Record) {
	s.keepListSize(r)
	s.summarize(r)
	s.Unended = open.Keep(s.Unended, r, !r.EndRecorded(), func(a, b *Record) int { return a.place - b.place })
	o := &s.Open
	o[OpenEnd].Set(r.ID, !r.EndRecorded() && !r.ExpiresAt.IsZero(), r.ExpiresAt)
	o[OpenLook].Set(r.ID, !r.EndRecorded() && !r.ReviewBy.IsZero() && r.Mode != correction.Shadow, r.ReviewBy)
	s.indexCriteria(r)
	var due time.Time
	pending := !r.EndRecorded() && r.Ratification.Pending()
	if pending {
		due = unless(r.Ratification.Overdue, r.Ratification.Until)
	}
	o[OpenRatification].Set(r.ID, pending, due)
}

func (o *OpenItems) act(p *PendingAct) {
	o[OpenApproval].Set(p.ID, p.State == ActOpen, unless(p.Overdue, p.Until))
}

func (o *OpenItems) review(v *api.Review) {
	o[OpenReview].Set(v.ID, v.Finding == "", unless(v.Overdue, v.Due))
}

func (o *OpenItems) decision(d *incident.Decision) {
	o[OpenDecision].Set(d.ID, d.State == incident.DecisionOpen, unless(d.Overdue != "", d.Deadline))
}

func (o *OpenItems) run(r *playbook.Run) {
	o[OpenRun].Set(r.ID, r.Live(), time.Time{}) // its steps have their own times
}

func (o *OpenItems) custody(k *custody.Case) {
	var due time.Time
	if m := k.Motion; m != nil && m.Then == authority.Stay {
		due = m.Until
	}
	o[OpenCase].Set(k.ID, k.Live(), due)
}
