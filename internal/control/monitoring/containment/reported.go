package containment

import (
	"context"
	"slices"
	"sync"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/monitoring/subjects"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/advice"
	"andon/internal/lib/slicesx"
	"andon/order"
)

// This file looks for a change that the requests of victims share.

// ExplainFunc asks the gateways about a request.
type ExplainFunc func(ctx context.Context, id string) (api.Request, error)

// addSharedChange makes the change that the reported requests got a subject, if there is one.
func (job *countJob) addSharedChange(ctx context.Context) error {
	if len(job.reported) == 0 {
		return nil
	}
	requests := job.lookUpReported(ctx)
	return core.Read(job.Core, func(s *state.State) error {
		job.shared = advice.FindSharedChange(listChanges(s, requests), len(requests))
		isKnown := slices.ContainsFunc(job.parts, func(p *part) bool { return p.Change == job.shared.ID })
		if job.shared.ID == "" || isKnown {
			return nil
		}
		job.addPart(s, subjects.Subject{Change: job.shared.ID})
		slices.SortStableFunc(job.parts, func(a, b *part) int { return a.RankWidth() - b.RankWidth() })
		job.parts = job.parts[:min(len(job.parts), order.MaxMatchingSubjects)]
		return job.readRestrictions(s)
	})
}

// lookUpReported returns what the gateways know of the reported requests. Each is looked up only until it is found.
func (job *countJob) lookUpReported(ctx context.Context) []order.Decision {
	found := make([]order.Decision, len(job.reported))
	var lookups sync.WaitGroup
	for i, id := range job.reported {
		found[i] = slicesx.Find(job.requests, func(known order.Decision) bool { return known.RequestID == id })
		if found[i].RequestID != "" {
			continue
		}
		lookups.Go(func() {
			if request, err := job.explain(ctx, id); err == nil { // A report may have a mistyped or an old ID.
				found[i] = request.Decisions[0]
			}
		})
	}
	lookups.Wait()
	job.requests = slicesx.Filter(found, func(request order.Decision) bool { return request.RequestID != "" })
	return job.requests
}

// listChanges returns the changes that some of the requests got. One that undoes another is no cause.
func listChanges(s *state.State, requests []order.Decision) (changes []advice.Change) {
	for i := range s.Changes.Traces {
		t := &s.Changes.Traces[i]
		got := slicesx.Filter(requests, func(r order.Decision) bool { return t.WasGotBy(&r) })
		if t.Undoes == "" && len(got) > 0 {
			changes = append(changes, advice.Change{ID: t.ID, Ages: slicesx.Map(got, func(r order.Decision) time.Duration { return r.At.Sub(t.At) })})
		}
	}
	return changes
}
