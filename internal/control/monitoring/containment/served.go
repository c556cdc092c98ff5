package containment

import (
	"context"
	"slices"
	"time"

	"andon/internal/control/monitoring/subjects"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/advice"
	"andon/order"
)

// campaignWindow is how long before its signal the requests of a campaign can have begun.
const campaignWindow = time.Hour

// Served counts the matching requests that gateways served without a restriction.
type Served struct {
	ByOrg   map[string]int64
	First   time.Time // when the first of them began
	HasGaps bool
}

// CountServed counts the requests of an incident's prompts, agents and callers in a period, and those of the callers
// whom its corrections name. With looksBack, it also counts the requests that led to a campaign's signal. It returns
// nil if the incident has no such subject. The caller holds no lock.
func (c *Service) CountServed(ctx context.Context, id string, from, until time.Time, looksBack bool) (*Served, error) {
	job, err := c.prepareCount(ctx, id)
	if err != nil {
		return nil, err
	}
	job.parts = slices.DeleteFunc(job.parts, func(p *part) bool { return p.Model != "" || p.Change != "" })
	hasPrompt := slices.ContainsFunc(job.parts, func(p *part) bool { return p.IsPrompt() })
	if !hasPrompt { // Otherwise the other requests of blocked senders would count as harm.
		c.View(job.addRestrictedCallers)
	}
	if len(job.parts) == 0 {
		return nil, nil
	}
	c.mu.Lock()
	if t := c.targets[id]; t != nil {
		job.knownPrompts = t.prompts
	}
	c.mu.Unlock()
	unusable, err := job.findPrompts(ctx)
	if err != nil || len(job.parts) == 0 {
		return &Served{HasGaps: true}, err
	}
	q := job.newQuestion()
	q.Recent = from
	q.Until = until
	q.CountsHarm = true
	if hasPrompt && looksBack {
		q.Recent = from.Add(-campaignWindow)
	}
	sum, err := job.askGateways(ctx, q, nil)
	if err != nil || sum.answered == 0 {
		return &Served{HasGaps: true}, err
	}
	all := order.SubjectCounts{ServedByOrg: map[string]int64{}}
	for i := range sum.Subjects {
		addSubjectCounts(&all, &sum.Subjects[i])
	}
	return &Served{ByOrg: all.ServedByOrg, First: all.FirstServed, HasGaps: job.gap != "" || unusable != ""}, nil
}

// addRestrictedCallers adds a part for each correction of the incident that blocks, stops or limits certain callers.
func (job *countJob) addRestrictedCallers(s *state.State) {
	for _, r := range subjects.ListCorrections(s, s.Book().Incident(job.id)) {
		if advice.RestrictsOnlySuspects(&r.Correction, false) && len(job.parts) < order.MaxMatchingSubjects {
			job.parts = append(job.parts, &part{asked: order.RequestSubject{Callers: new(s.AppliedTo(r))}})
		}
	}
}
