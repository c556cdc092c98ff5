package correction

import (
	"cmp"
	"strings"
	"time"
)

// MaxOpeningCallers limits the entries of an [Opening], which every gateway gets with the policy.
const MaxOpeningCallers = 10_000

// Opening is what the callers of a budget had already used in the month in which it was created.
type Opening struct {
	Month string `json:"month"` // such as 2027-01

	// Used has the amounts in the unit of the limit's metric, by organization, API key or model. A budget that counts
	// all callers together has one entry without a name.
	Used map[string]int64 `json:"used,omitempty"`

	Incomplete string `json:"incomplete,omitempty"` // why the callers may have used more; missing: the amounts are complete
}

// Find returns what a caller had used in a month. o may be nil.
func (o *Opening) Find(month, caller string) int64 {
	if o == nil || o.Month != month {
		return 0
	}
	return o.Used[caller]
}

// IsBudget reports whether the correction is a limit for each calendar month.
func (c *Correction) IsBudget() bool { return c.Params.Window == Month }

// IsStanding reports whether the correction is meant to stay, so that Andon never asks whether it is still needed.
func (c *Correction) IsStanding() bool { return c.ReviewBy.IsZero() && (c.NoReminder || c.IsBudget()) }

// FindPromisedReview returns the time of the review that an operator has set, or zero. Only this may be told to callers.
func (c *Correction) FindPromisedReview() time.Time {
	if c.HasDefaultReview {
		return time.Time{}
	}
	return c.ReviewBy
}

// NameCounter returns the name under which a limit counts at a time. A budget has a new one each month.
func (c *Correction) NameCounter(at time.Time) string {
	name := cmp.Or(c.Counter, c.ID)
	if c.IsBudget() {
		return name + "@" + NameMonth(at)
	}
	return name
}

// TrimMonth returns the name of a counter without the month that NameCounter may have added.
func TrimMonth(counter string) string {
	name, _, _ := strings.Cut(counter, "@")
	return name
}
