package probes

import (
	"context"
	"slices"

	"andon/api"
	"andon/correction"
	"andon/internal/control/execution/preview"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
)

// suspectValues is what recorded requests have shown about the values in one correction's scope that seem mistyped. Each
// value is identified by the text of its doubt.
type suspectValues struct {
	unseen []string
	seen   []string // A finding outlasts its records.
}

// nameAllValues returns the item of Service.seen that says that no value in a correction's scope seems mistyped.
func nameAllValues(id string) string { return id + "/values" }

// checkSuspects looks for requests with the values that seem mistyped, until all have been seen. The caller holds no lock.
func (c *Service) checkSuspects(ctx context.Context, cor *correction.Correction) {
	if !preview.NamesSeveralValues(cor) {
		return
	}
	seen, isDone := c.listSeenValues(cor.ID)
	if isDone {
		return
	}
	c.Priority.Yield(ctx)
	ctx, cancel := context.WithTimeout(ctx, answerWithin)
	defer cancel()
	found := suspectValues{seen: seen}
	suspects := c.preview.ListSuspects(cor)
	for _, suspect := range suspects {
		if slices.Contains(seen, suspect.Text) {
			continue
		}
		hasRequests, isFinal := c.preview.HasRequests(ctx, suspect.Scope)
		switch {
		case !isFinal:
			return // The next round asks again.
		case hasRequests:
			found.seen = append(found.seen, suspect.Text)
		default:
			found.unseen = append(found.unseen, suspect.Text)
		}
	}
	c.View(func(s *state.State) {
		r := s.Correction(cor.ID)
		if r.EndRecorded() || len(c.registry.Live()) == 0 { // Without a gateway, no model is a suspect.
			return
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		c.standingOf(r).suspects = found
		if len(found.unseen) == 0 {
			c.markSeen(nameAllValues(r.ID))
		}
	})
}

// listSeenValues returns the suspects of a correction that requests have cleared, and whether no other is left.
func (c *Service) listSeenValues(id string) (seen []string, isDone bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	k := c.known[id]
	if k != nil {
		seen = slices.Clone(k.suspects.seen)
	}
	return seen, c.seen[nameAllValues(id)]
}

// addSuspectDoubts adds a doubt for each value in a scope that seems mistyped. The caller holds both locks.
func (c *Service) addSuspectDoubts(found *fleet.Findings, r *state.Record) {
	k := c.known[r.ID]
	if k == nil || c.seen[nameAllValues(r.ID)] || found.Has(api.DoubtNeverMatched) {
		return
	}
	for _, text := range k.suspects.unseen {
		found.Add(api.DoubtNeverMatched, text, nil)
	}
}
