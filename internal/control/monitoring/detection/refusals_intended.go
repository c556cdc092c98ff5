package detection

import (
	"bytes"
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/execution/limits"
	"andon/internal/control/monitoring/signallog"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/outcomes"
	"andon/internal/domain/monitoring/outcomes/sums"
	"andon/internal/domain/monitoring/refusing"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
	"andon/signaltype"
)

// This file finds the two kinds of intended refusals that an operator should hear of: a filter that matches most
// requests, and a long limit that is used up. It reads the signals itself, because the sums know no end users.

// minMatchedCallers is how many callers a filter must refuse before it looks too broad.
const minMatchedCallers = 5

// reportPeriod is the longest time that the requests of one signal span.
const reportPeriod = 10 * time.Second

// intendedRefusals has the recent requests in the scope of each filter on text.
type intendedRefusals struct {
	hasStarted bool
	position   uint64
	filters    map[string]*watchedFilter // by ID
}

type watchedFilter struct {
	since              time.Time
	models, orgs, keys []string // Each is empty if the scope allows any.
	requests           refusing.Window
	lastMatch          time.Time // zero if that was long ago
}

// covers reports whether a signal's requests may be in the filter's scope. Signals cannot show its other conditions.
func (f *watchedFilter) covers(r *signallog.Record) bool {
	allows := func(allowed, values []string) bool { return len(allowed) == 0 || slicesx.Overlap(allowed, values) }
	return !r.ObservedAt.Before(f.since) && allows(f.models, r.Subject.Models) && allows(f.orgs, r.Subject.Orgs) && allows(f.keys, r.Subject.Keys)
}

// isUnpredictedFilter reports whether a correction is a filter on text whose matches its preview could not
// count. The preview of a filter for similar prompts does count them.
func isUnpredictedFilter(c *correction.Correction) bool {
	f := c.Params.Filter
	return f != nil && !f.ReviewsSessions() && !f.ChecksOnlyToolCalls() && !f.UsesFingerprint()
}

// watchFilters brings the watched filters into line with the corrections.
func (j *refusalJob) watchFilters(now time.Time) {
	configured := j.registry.Models()
	watched := map[string]*watchedFilter{}
	j.View(func(s *state.State) {
		for _, r := range j.Unended(s) {
			if !isUnpredictedFilter(&r.Correction) || !r.Status(j.EarliestNow()).Enforced() {
				continue
			}
			f := j.intended.filters[r.ID]
			if f == nil {
				f = &watchedFilter{since: r.Created().Add(-reportPeriod)}
			}
			f.models = addBaseModels(r.Scope.Models, configured)
			f.orgs = r.Scope.Orgs
			f.keys = r.Scope.Keys
			f.requests.Forget(now)
			if now.Sub(f.lastMatch) > sums.RefusalsIdleAfter {
				f.lastMatch = time.Time{}
			}
			watched[r.ID] = f
		}
	})
	j.intended.filters = watched
}

// addBaseModels adds the names under which signals count the requests for some models.
func addBaseModels(names []string, configured map[string]api.Model) []string {
	all := slices.Clone(names)
	for _, name := range names {
		all = append(all, configured[name].Base, configured[name].SameAs)
	}
	return all
}

// countIntended reads the new signals, and announces the limits that they show to be used up.
func (j *refusalJob) countIntended(ctx context.Context, now time.Time) error {
	if !j.intended.hasStarted {
		old, err := j.signals.List(ctx, signallog.Filter{Until: now.Add(-refusing.Memory)}, 1)
		if err != nil {
			return err
		}
		if len(old) > 0 {
			j.intended.position = old[0].N
		}
		j.intended.hasStarted = true
	}
	j.watchFilters(now)
	return j.readSignals(ctx, &j.intended.position, func(records []signallog.Record) error {
		records = slicesx.Filter(records, func(r signallog.Record) bool { return r.Type == signaltype.TrafficCalls && r.Gateway() != "" })
		j.noteLimitRefusals(records)
		for i := range records {
			j.intended.count(&records[i])
		}
		return nil
	})
}

// hasCause reports whether a signal may have a cause of a refusal. It spares most signals from being parsed.
func hasCause(r *signallog.Record, cause string) bool { return bytes.Contains(r.Data, []byte(cause)) }

// count adds a signal's requests to each filter in whose scope they are.
func (in *intendedRefusals) count(r *signallog.Record) {
	if len(in.filters) == 0 {
		return
	}
	var row sums.Row
	if hasCause(r, outcomes.CauseFilterMatch) {
		row, _ = r.ReadRow()
	}
	caller := strings.Join(slices.Concat([]string{"caller"}, r.Subject.Orgs, r.Subject.Keys, r.Subject.Users), " ")
	for id, f := range in.filters {
		if !f.covers(r) {
			continue
		}
		requests := refusing.Requests{First: r.ObservedAt, Last: r.ObservedAt.Add(reportPeriod), Count: r.Count, Caller: caller, IsServed: true}
		if row.Refusal.Cause == outcomes.CauseFilterMatch && row.Refusal.Correction == id {
			requests.Last = row.At.Add(row.Span)
			requests.IsServed = false
			requests.Problem = refusing.Problem{Cause: outcomes.CauseFilterMatch, Correction: id}
			f.lastMatch = timex.Later(f.lastMatch, requests.Last)
		}
		f.requests.Add(requests)
	}
}

// findBroadFilters returns the filters that match most of the latest requests in their scope.
func (in *intendedRefusals) findBroadFilters(known map[string]refusing.Record, complete time.Time) (findings []refusing.Finding) {
	for _, id := range slices.Sorted(maps.Keys(in.filters)) {
		found, isFound := in.filters[id].requests.Find(refusing.Query{Complete: complete, Known: known, MinCallers: minMatchedCallers})
		if isFound {
			findings = append(findings, found)
		}
	}
	return findings
}

// judgeFilter is sums.Sums.JudgeRefusals for a filter that has matched most requests.
func (in *intendedRefusals) judgeFilter(problem refusing.Problem, complete time.Time) (isOver, isRecent bool) {
	f := in.filters[problem.Correction]
	if f == nil { // It refuses nothing any more, for example because it is in shadow mode now.
		return true, false
	}
	return refusing.IsOver(problem, complete, &f.requests), !f.lastMatch.IsZero()
}

// noteLimitRefusals passes on who has been refused by a limit that it has used up.
func (j *refusalJob) noteLimitRefusals(records []signallog.Record) {
	for i := range records {
		r := &records[i]
		if !hasCause(r, outcomes.CauseLimitUsed) {
			continue
		}
		if row, _ := r.ReadRow(); row.Refusal.Cause == outcomes.CauseLimitUsed {
			caller := limits.Refused{Org: cmp.Or(r.Subject.Orgs...), Key: cmp.Or(r.Subject.Keys...), Model: cmp.Or(r.Subject.Models...)}
			j.Limits.NoteRefusal(row.Refusal.Correction, caller, row.At)
		}
	}
}
