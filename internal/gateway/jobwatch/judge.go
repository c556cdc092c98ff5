package jobwatch

import (
	"slices"
	"strings"

	"andon/correction"
	"andon/internal/gateway/job"
	"andon/internal/gateway/ruleset"
	"andon/internal/lib/slicesx"
	"andon/order"
)

// decideJobs applies a policy to the jobs that this gateway keeps. Emergency orders also apply to its copies, because
// no control plane may be there to replace a dead keeper.
func (w *Watcher) decideJobs(active *ruleset.Ruleset, now correction.Span) {
	hasEmergency := false
	active.Policy.Each(func(r *correction.Rule) bool {
		hasEmergency = isEmergency(r.Correction.ID)
		return !hasEmergency
	})
	k := w.Gateway.Catalog()
	endpoints, origins := k.Endpoints, k.Evaluated.Origins()
	w.Jobs.Decide(active.Revision, func(j *job.Job) (job.Ruling, bool) {
		isBehind := j.Gateway != w.Name && active.Revision < j.Revision // It may not have heard of a lift.
		if !j.IsCopy() && !isBehind {
			return judge(active, origins, j, now), true
		}
		if !hasEmergency || endpoints[j.Upstream] == nil || !j.Own || j.Cancel == "" {
			return job.Ruling{}, false
		}
		ruling := judge(active, origins, j, now)
		return ruling, ruling.Obstacle == "" && slices.ContainsFunc(ruling.Forbidding, isEmergency)
	})
}

// CountForbidden returns how many of a gateway's running jobs a previewed ruleset would cancel, and how many more it
// may refuse without canceling them. It leaves out copies, so that each job is counted once.
func CountForbidden(jobs *job.Store, previewed *ruleset.Ruleset, origins correction.Origins, now correction.Span) (canceled, uncanceled int64) {
	for stop, count := range jobs.CountStops(func(j *job.Job) job.Ruling { return judge(previewed, origins, j, now) }) {
		switch stop {
		case "":
		case order.StopPending:
			canceled += count
		default:
			uncanceled += count
		}
	}
	return canceled, uncanceled
}

// judge decides a job's requests like running ones. A cancellation cannot be undone, so it needs certainty.
func judge(active *ruleset.Ruleset, origins correction.Origins, j *job.Job, now correction.Span) job.Ruling {
	forbidding, refusesAll := listForbidding(active, origins, j, now)
	ruling := job.Ruling{Forbidding: forbidding, Exempting: j.Exempting}
	nameless, hadNames := j.WithoutNames()
	isCertain := func(id string) bool { return !slices.Contains(ruling.Exempting, id) }
	if hadNames {
		byPseudonym, _ := listForbidding(active, origins, nameless, now)
		ruling.Exempting = slices.DeleteFunc(byPseudonym, func(id string) bool { return slices.Contains(forbidding, id) })
	}
	switch {
	case len(forbidding) == 0:
	case j.AnyModel && !refusesAll:
		ruling.Obstacle = order.StopUnknownModel
	case !slices.ContainsFunc(forbidding, isCertain):
		ruling.Obstacle = order.StopLostDetails
	}
	return ruling
}

// listForbidding returns the corrections that refuse some of a job's requests, and whether all of those are refused.
func listForbidding(active *ruleset.Ruleset, origins correction.Origins, j *job.Job, now correction.Span) (ids []string, refusesAll bool) {
	var request correction.Request
	var verdict correction.Verdict
	refusesAll = true
	for i := range j.Facts {
		fact := &j.Facts[i]
		policy := active.Policy
		if hasNames := j.Request(&request, fact); !hasNames {
			policy = active.MaskedPolicy()
		}
		if fact.Unknown {
			request.Features = 0 // A running job is not canceled for features that it only may use.
		}
		request.Live = true
		request.Origins = origins
		policy.Decide(&request, now, &verdict)
		isRefused := false
		for _, rule := range verdict.Refused {
			if !active.IsPrecaution(rule.Correction, now) {
				isRefused = true
				ids = slicesx.AppendUnique(ids, rule.Correction.ID)
			}
		}
		refusesAll = refusesAll && isRefused
	}
	return ids, refusesAll
}

// isEmergency reports whether a correction's ID is that of an emergency order.
func isEmergency(id string) bool { return strings.HasPrefix(id, "e-") }
