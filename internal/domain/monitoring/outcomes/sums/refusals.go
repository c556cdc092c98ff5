package sums

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"andon/internal/domain/explain"
	"andon/internal/domain/monitoring/outcomes"
	"andon/internal/domain/monitoring/refusing"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
)

// This file counts the requests that Andon has refused without intent, beside the other requests of their models.

const (
	// A name that is not configured counts as Andon's fault for this long after it was last served.
	servedWithin = 24 * time.Hour

	// RefusalsIdleAfter is how long the time of a problem's last refusal is kept.
	RefusalsIdleAfter = time.Hour

	// classifierCalmTime is how long a classifier counts as failing after its last refusal.
	classifierCalmTime = 45 * time.Second
)

// refusals has the recent requests by the model that callers have asked for. The zero value is empty.
type refusals struct {
	all     refusing.Window
	byEntry map[string]*refusing.Window
	lastAt  map[refusing.Problem]time.Time

	entryOfName        map[string]string // for aliases and versions, including those that are no longer configured
	failingClassifiers map[string]bool   // by the ID of their filter
}

// isRefusedWithoutIntent reports whether Andon has refused the requests because it could not do its job.
func (r *Row) isRefusedWithoutIntent() bool {
	isShutdown := r.Error.Code == explain.CodeShuttingDown // The stored signals of release 0.6 have no intent.
	return r.Result == outcomes.Refused && (r.Refusal.Intent == outcomes.Unintended || isShutdown)
}

// addRefusalLocked must see every row. It may complete the row's Refusal, so it comes before any call of HasFailed.
func (s *Sums) addRefusalLocked(r *Row) {
	entry := r.FindAskedEntry()
	requests := refusing.Requests{First: r.At, Last: r.At.Add(r.Span), Count: r.Count, Caller: r.Caller.String(), IsServed: r.Result == outcomes.Served}
	if r.Result == outcomes.Refused && r.Error.Code == outcomes.CodeUnlisted {
		entry = cmp.Or(s.refusals.entryOfName[entry], entry)
		if s.wasServedLocked(entry, r.At) {
			r.Refusal = outcomes.Refusal{Intent: outcomes.Unintended, Cause: outcomes.CodeUnlisted}
			requests.Problem.Model = r.Entry
		}
	}
	switch {
	case r.Error.Code == explain.CodeShuttingDown: // It is over as soon as it happens, so there is nothing to page for.
		return
	case r.isRefusedWithoutIntent():
		requests.Problem.Cause = cmp.Or(r.Refusal.Cause, "unknown")
		requests.Problem.Correction = r.Refusal.Correction
	case r.Result == outcomes.Refused, r.Result == outcomes.Abandoned:
		return
	}
	if s.deployments[entry] == nil { // Callers can invent any number of other names.
		entry = ""
	}
	s.refusals.add(entry, requests)
}

// wasServedLocked reports whether an entry was served in the day before a time. A gateway cannot know that, because it
// may have started with the faulty configuration.
func (s *Sums) wasServedLocked(entry string, at time.Time) bool {
	return slices.ContainsFunc(s.findLocked(entry).profile.Routes, func(u RouteUse) bool { return at.Sub(u.ServedAt) < servedWithin })
}

// add counts requests. entry is "" if they count only for the installation.
func (r *refusals) add(entry string, requests refusing.Requests) {
	if r.byEntry == nil {
		r.byEntry = map[string]*refusing.Window{}
		r.lastAt = map[refusing.Problem]time.Time{}
	}
	r.all.Add(requests)
	if problem := requests.Problem; problem.Cause != "" {
		r.lastAt[problem] = timex.Later(r.lastAt[problem], requests.Last)
	}
	if entry == "" {
		return
	}
	if r.byEntry[entry] == nil {
		r.byEntry[entry] = new(refusing.Window)
	}
	r.byEntry[entry].Add(requests)
}

func (r *refusals) advance(now time.Time) {
	r.all.Forget(now)
	maps.DeleteFunc(r.byEntry, func(_ string, w *refusing.Window) bool {
		w.Forget(now)
		return w.IsEmpty()
	})
	maps.DeleteFunc(r.lastAt, func(_ refusing.Problem, at time.Time) bool { return now.Sub(at).Abs() > RefusalsIdleAfter })
	r.failingClassifiers = map[string]bool{}
	for problem, count := range r.all.CountRefused(time.Time{}) {
		if problem.Cause == outcomes.CauseClassifierFailed && count >= refusing.MinRequests && now.Sub(r.lastAt[problem]) < classifierCalmTime {
			r.failingClassifiers[problem.Correction] = true
		}
	}
}

// NoteNames remembers which entries some other names mean, so that requests for them still count for those entries
// after a change of the configuration has lost the names.
func (s *Sums) NoteNames(entryOfName map[string]string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	known := map[string]string{}
	maps.Copy(known, s.refusals.entryOfName)
	maps.Copy(known, entryOfName)
	maps.DeleteFunc(known, func(_, entry string) bool { return s.deployments[entry] == nil })
	s.refusals.entryOfName = known
}

// FindRefusals returns the problems for which Andon refuses most requests of a model or of the installation. known has
// the latest period of each problem.
func (s *Sums) FindRefusals(known map[string]refusing.Record) (findings []refusing.Finding) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.refusals.lastAt) == 0 {
		return nil
	}
	query := refusing.Query{Complete: s.complete, Known: known}
	if found, isFound := s.refusals.all.Find(query); isFound {
		found.IsWidespread = true
		findings = append(findings, found)
	}
	entries := slices.Sorted(maps.Keys(s.refusals.byEntry))
	for _, entry := range entries {
		found, isFound := s.refusals.byEntry[entry].Find(query)
		if !isFound {
			continue
		}
		same := slicesx.FindPointer(findings, func(f *refusing.Finding) bool { return f.Problem == found.Problem })
		switch {
		case same == nil:
			findings = append(findings, found)
		case !same.IsWidespread:
			same.From = timex.Earlier(same.From, found.From)
			same.Refused += found.Refused
			same.Requests += found.Requests
		}
	}
	for i := range findings {
		f := &findings[i]
		f.Models = slicesx.Filter(entries, func(entry string) bool { return s.refusals.byEntry[entry].CountRefused(f.From)[f.Problem] > 0 })
	}
	return findings
}

// JudgeRefusals reports whether the latest requests show that a problem is over, and whether it has refused any within
// RefusalsIdleAfter. meetsEveryRequest says that the problem would refuse the requests of any other model too.
func (s *Sums) JudgeRefusals(f refusing.Finding, meetsEveryRequest bool) (isOver, isRecent bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, isRecent = s.refusals.lastAt[f.Problem]
	if meetsEveryRequest {
		return refusing.IsOver(f.Problem, s.complete, &s.refusals.all), isRecent
	}
	var windows []*refusing.Window
	for _, entry := range f.Models {
		if w := s.refusals.byEntry[entry]; w != nil {
			windows = append(windows, w)
		}
	}
	isOver = len(f.Models) == 0 || refusing.IsOver(f.Problem, s.complete, windows...)
	if f.IsWidespread { // Its requests may have been refused before their model was known.
		isOver = isOver && refusing.IsOver(f.Problem, s.complete, &s.refusals.all)
	}
	return isOver, isRecent
}

// IsClassifierFailing reports whether a filter keeps refusing requests because its classifier fails, even if they are
// a small part of any model's requests.
func (s *Sums) IsClassifierFailing(filterID string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.refusals.failingClassifiers[filterID]
}
