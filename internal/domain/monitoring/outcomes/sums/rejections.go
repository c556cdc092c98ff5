package sums

import (
	"maps"
	"slices"
	"strconv"
	"time"

	"andon/internal/domain/monitoring/outage"
	"andon/internal/domain/monitoring/outcomes"
	"andon/internal/lib/timex"
)

// This file finds the outages that a provider reports as the callers' mistake: nearly all requests on a route get the
// same error, although they come from several organizations that the route has served before.

const (
	maxResponses = 2000 // rows for each route

	// reportSkew is how far the times that two gateways give to one moment can differ.
	reportSkew = 250 * time.Millisecond
)

// response is a number of requests on one route that the provider has served or rejected.
type response struct {
	at     time.Time // of the first rejection or the last success, so that a period never overstates the rejections
	first  time.Time
	last   time.Time
	count  int64
	caller Caller

	isServed  bool
	err       outcomes.Error
	isRegular bool // The route has served the caller's organization before.
	isCounted bool // It is in the deployment's history as a failure.
}

// commonError is an error that nearly all requests on a route have got since some time.
type commonError struct {
	err   outcomes.Error
	since time.Time
}

// addResponseLocked keeps a row if it can show or disprove a common error.
func (s *Sums) addResponseLocked(d *deployment, r *Row) {
	next := response{at: r.At, first: r.At, last: r.At.Add(r.Span), count: r.Count, caller: r.Caller, err: r.Error}
	switch {
	case r.Result == outcomes.Served:
		next.isServed = true
		next.at = next.last.Add(-reportSkew)
	case r.Result != outcomes.Rejected || r.Error.Digest == "":
		return
	case r.Move.By == "":
		next.isRegular = d.profile.hasServed(r)
	case r.Move.By == outcomes.ByCorrection:
		next.isRegular = d.profile.hasServed(r) || s.findLocked(r.Move.From).profile.hasServed(r)
	default:
		return // These count against their failover. The fallback may well serve its own callers.
	}
	known, isKnown := d.responses[r.Route.API]
	if isKnown || len(d.responses) < maxRoutes {
		d.responses[r.Route.API] = insertByTime(known, next, maxResponses, func(r *response) time.Time { return r.at })
	}
}

// countCommonErrors looks for a common error on each route, and counts its requests as failures.
func (d *deployment) countCommonErrors(complete time.Time) {
	d.rejection = nil
	for _, api := range slices.Sorted(maps.Keys(d.responses)) {
		responses := d.responses[api]
		found := findCommonError(responses, complete)
		if found == nil {
			continue
		}
		d.rejection = found
		for i := range responses {
			r := &responses[i]
			if r.isCounted || r.err != found.err || r.at.Before(found.since) {
				continue
			}
			r.isCounted = true
			d.history.AddFailure(outage.Failure{At: r.at, Count: r.count, Caller: r.caller.String(), Error: strconv.Itoa(r.err.Status), IsSilent: true})
			if use := d.profile.findRoute(api); use != nil {
				use.FailedAt = timex.Later(use.FailedAt, r.last)
			}
		}
	}
}

// errorTally counts the requests that got one error.
type errorTally struct {
	outcomes.RejectionCount
	byOrg map[string]int64
	last  time.Time
}

func (t *errorTally) add(r *response) {
	t.Rejected += r.count
	t.last = timex.Later(t.last, r.last)
	if !r.isRegular {
		return
	}
	org := r.caller.findOrg()
	t.byOrg[org] += r.count
	t.OfRegulars += r.count
	t.OfLargest = max(t.OfLargest, t.byOrg[org])
}

// findCommonError returns the common error of a route's latest responses, or nil.
func findCommonError(responses []response, complete time.Time) (found *commonError) {
	tallies := map[outcomes.Error]*errorTally{}
	var total int64
	for _, r := range slices.Backward(responses) {
		if r.isServed {
			total += r.count
			continue
		}
		if r.at.After(complete) { // Another gateway may have served requests that it has not reported yet.
			continue
		}
		total += r.count
		if tallies[r.err] == nil {
			tallies[r.err] = &errorTally{byOrg: map[string]int64{}}
		}
		tallies[r.err].add(&r)
		if tallies[r.err].IsOutage(total) {
			found = &commonError{err: r.err, since: r.at}
		}
	}
	if found == nil || hasServedSince(responses, tallies[found.err].last) {
		return nil
	}
	return found
}

// hasServedSince reports whether a route has served enough requests after a time to have recovered.
func hasServedSince(responses []response, since time.Time) bool {
	var served int64
	for _, r := range responses {
		if r.isServed && r.first.After(since) {
			served += r.count
		}
	}
	return served >= outage.MinSuccesses
}
