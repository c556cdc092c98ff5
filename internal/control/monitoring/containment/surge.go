package containment

import (
	"cmp"
	"context"
	"slices"

	"andon/correction"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/platform/registry"
	"andon/internal/domain/monitoring/advice"
	"andon/order"
)

// This file contains the surge of an API key's usage, which may be that of a thief.

// describeSurge adds to a report whether one of the subjects is the surge of an API key that can be rotated.
func (job *countJob) describeSurge(report *casework.Containment) {
	for _, p := range job.parts {
		report.IsAboutSurge = report.IsAboutSurge || p.canRotate
		report.OldSecretOf = cmp.Or(report.OldSecretOf, p.oldSecretOf)
	}
}

// findNovelties narrows the subject of each surge to the requests that are new, if a scope can tell them apart.
func (job *countJob) findNovelties(ctx context.Context) error {
	for _, p := range job.parts {
		if p.Surge == nil || len(p.Callers.Keys) == 0 {
			continue
		}
		key := p.Callers.Keys[0]
		question := registry.Question{
			Subject: order.SubjectRequests,
			Body:    &order.RequestsAsk{Who: key, Until: p.Surge.Until, Origins: &order.OriginsAsk{Since: p.Surge.Since}},
			Within:  answerTime,
		}
		answers, err := registry.Ask[order.Requests](ctx, job.registry, question, nil)
		if err != nil {
			return err
		}
		var origins []order.Origin
		isTruncated := false
		for _, a := range answers.All {
			if a.Origins != nil {
				origins = append(origins, a.Origins.All...)
				isTruncated = isTruncated || a.Origins.Truncated
			}
		}
		if !isTruncated { // Otherwise an earlier request may have had what looks new.
			p.novelty = advice.FindNovelty(key, origins, p.Surge.CountsRequests)
		}
		p.asked.Callers = cmp.Or(p.novelty.Scope, p.asked.Callers)
	}
	return nil
}

// listSurgeCandidate returns the block of a key's new requests, and after that or instead of it the key's rotation.
func (job *countJob) listSurgeCandidate(p *part, others int64) []candidate {
	if p.isUndone {
		return nil
	}
	key := p.Callers.Keys[0]
	isBlocked := slices.ContainsFunc(job.restrictions, func(r restriction) bool {
		return r.isActive() && r.correction.Kind == correction.Access && slices.Contains(r.correction.Scope.Keys, key)
	})
	switch {
	case p.novelty.Scope != nil && p.counts.Remaining > 0:
		return job.countOwnCandidate(p, p.novelty.SuggestBlock(), others)
	case p.canRotate:
		return []candidate{p.novelty.SuggestRotation(key, isBlocked)}
	}
	return job.listOwnCandidate(p, others)
}
