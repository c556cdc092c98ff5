package sums

import (
	"maps"
	"slices"
	"time"

	"andon/internal/domain/monitoring/outcomes"
)

// Recent is the period that Counts cover.
const Recent = 5 * time.Minute

// Counts has the results of some requests. Early cancellations are in none of them.
type Counts struct {
	Served  int64
	Failed  int64 // The provider failed or rejected them, or their callers gave up after a long wait.
	Refused int64
	Spend   float64 // in US dollars

	Declined int64 // They are also in one of the counts above.
}

// Total returns the number of requests.
func (c Counts) Total() int64 { return c.Served + c.Failed + c.Refused }

func isFailure(result outcomes.Result) bool {
	return result == outcomes.Failed || result == outcomes.Rejected || result == outcomes.Waiting
}

func (c *Counts) add(result outcomes.Result, count int64) {
	switch {
	case result == outcomes.Served:
		c.Served += count
	case isFailure(result):
		c.Failed += count
	case result == outcomes.Refused:
		c.Refused += count
	}
}

// recentCounts has the counts of the last Recent. The zero value is empty.
type recentCounts struct {
	bySecond map[int64]Counts
}

func (r *recentCounts) add(row *Row) {
	if r.bySecond == nil {
		r.bySecond = map[int64]Counts{}
	}
	counts := r.bySecond[row.At.Unix()]
	counts.add(row.Result, row.Count)
	counts.Spend += row.Spend
	counts.Declined += row.Declined
	r.bySecond[row.At.Unix()] = counts
}

// forget drops what is too old, and what lies in the future because the clock was set back.
func (r *recentCounts) forget(now time.Time) {
	maps.DeleteFunc(r.bySecond, func(second int64, _ Counts) bool {
		return second < now.Add(-Recent).Unix() || second > now.Unix()
	})
}

func (r *recentCounts) sum() Counts { return r.sumSince(time.Time{}) }

func (r *recentCounts) sumSince(from time.Time) (total Counts) {
	for second, counts := range r.bySecond {
		if second < from.Unix() {
			continue
		}
		total.Served += counts.Served
		total.Failed += counts.Failed
		total.Refused += counts.Refused
		total.Spend += counts.Spend
		total.Declined += counts.Declined
	}
	return total
}

// insertByTime adds an item to a list that has the oldest first, and drops the oldest if there are more than limit.
func insertByTime[T any](list []T, item T, limit int, findTime func(*T) time.Time) []T {
	at := len(list)
	for at > 0 && findTime(&list[at-1]).After(findTime(&item)) {
		at--
	}
	list = slices.Insert(list, at, item)
	return list[max(0, len(list)-limit):]
}
