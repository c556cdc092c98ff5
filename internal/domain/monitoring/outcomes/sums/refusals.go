package sums

import (
	"slices"
	"time"

	"andon/internal/domain/explain"
	"andon/internal/domain/monitoring/outage"
	"andon/internal/domain/monitoring/outcomes"
)

// This file counts the requests that Andon itself has refused.

const (
	// A name that is not configured counts as Andon's fault for this long after it was last served.
	servedWithin = 24 * time.Hour

	maxRefusedRows = 10_000
)

// refusals has the recent requests that Andon has refused without intent. The zero value is empty.
type refusals struct {
	rows []Row // the oldest first
}

// isRefusedWithoutIntent reports whether Andon has refused the requests because it could not do its job.
func (r *Row) isRefusedWithoutIntent() bool {
	isShutdown := r.Error.Code == explain.CodeShuttingDown // Gateways of release 0.6 report no intent.
	return r.Result == outcomes.Refused && (r.Refusal.Intent == outcomes.Unintended || isShutdown)
}

// addRefusalLocked must see every row. It may complete the row's Refusal, so it comes before any call of HasFailed.
func (s *Sums) addRefusalLocked(r *Row) {
	if r.Result == outcomes.Refused && r.Error.Code == outcomes.CodeUnlisted && s.wasServedLocked(r.Entry, r.At) {
		r.Refusal = outcomes.Refusal{Intent: outcomes.Unintended, Cause: outcomes.CodeUnlisted}
	}
	if r.isRefusedWithoutIntent() {
		s.refusals.rows = insertByTime(s.refusals.rows, *r, maxRefusedRows, func(r *Row) time.Time { return r.At })
	}
}

// wasServedLocked reports whether an entry was served in the day before a time. A gateway cannot know that, because it
// may have started with the faulty configuration.
func (s *Sums) wasServedLocked(entry string, at time.Time) bool {
	return slices.ContainsFunc(s.findLocked(entry).profile.Routes, func(u RouteUse) bool { return at.Sub(u.ServedAt) < servedWithin })
}

func (r *refusals) advance(now time.Time) {
	r.rows = slices.DeleteFunc(r.rows, func(row Row) bool { return now.Sub(row.At) > outage.Window || row.At.After(now) })
}
