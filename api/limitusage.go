package api

import (
	"strconv"
	"time"

	"andon/correction"
	"andon/internal/lib/words"
)

// LimitUsage says how much of a limit is used. Amounts are in the limit's metric, and spend is in US dollars.
type LimitUsage struct {
	Used     float64   `json:"used"` // by the fullest caller, if the limit counts each separately
	Limit    float64   `json:"limit"`
	ResetsAt time.Time `json:"resets_at,omitzero"` // when a budget starts again, or when all that is used has left a sliding window

	Callers   int           `json:"callers,omitzero"`   // how many have a count of their own
	Exhausted int           `json:"exhausted,omitzero"` // how many counts have reached the limit, or refuse requests
	Fullest   []CallerUsage `json:"fullest,omitempty"`  // up to five organizations, API keys or models; end users are only counted

	Incomplete string `json:"incomplete,omitempty"` // why the callers may have used more, as a clause
}

// CallerUsage is one caller's use of a limit.
type CallerUsage struct {
	Name        string  `json:"name"`
	Used        float64 `json:"used"`
	IsExhausted bool    `json:"exhausted,omitzero"`
}

// FormatLimitUse returns a text such as "$410 of $500" or "8 of 10 requests".
func FormatLimitUse(p *correction.Params, used float64) string {
	if p.Metric != correction.MetricSpend {
		return words.Number(int64(used)) + " of " + words.Number(p.Maximum()) + " " + words.Metric(p.Maximum(), p.Metric)
	}
	return words.Cost(used) + " of " + words.Dollars(p.Amount)
}

// Describe returns a text such as "$410 of $500 used (82%), by acme".
func (u *LimitUsage) Describe(p correction.Params) string {
	text := FormatLimitUse(&p, u.Used) + " used (" + strconv.Itoa(int(100*u.Used/u.Limit)) + "%)"
	switch {
	case len(u.Fullest) > 0 && u.Callers == 1:
		text += " by " + u.Fullest[0].Name
	case u.Callers > 1:
		text += " by the fullest of " + words.Number(int64(u.Callers)) + " callers"
	}
	return text
}

// LimitList has the active limits whose window is at least an hour.
type LimitList struct {
	Limits []ActiveLimit `json:"limits"`
}

// ActiveLimit is an active limit with its use.
type ActiveLimit struct {
	ID          string            `json:"id"`
	Title       string            `json:"title"`
	Params      correction.Params `json:"params"`
	IsShadow    bool              `json:"shadow,omitzero"`     // it refuses nothing
	IsPerCaller bool              `json:"per_caller,omitzero"` // it can count many callers separately
	Usage       LimitUsage        `json:"usage"`
	Raise       *Action           `json:"raise"` // the command that doubles it
}

// BudgetSummary sums up the active budgets.
type BudgetSummary struct {
	Count   int          `json:"count"`
	Near    int          `json:"near"` // how many are at 80% or more
	Fullest *ActiveLimit `json:"fullest"`
}

// Describe returns one sentence about the budgets.
func (b *BudgetSummary) Describe() string {
	use := b.Fullest.Usage.Describe(b.Fullest.Params)
	if b.Count == 1 {
		return "Budget " + b.Fullest.ID + " (" + b.Fullest.Title + "): " + use + "."
	}
	near := "none is"
	if b.Near == 1 {
		near = "1 is"
	} else if b.Near > 1 {
		near = words.Number(int64(b.Near)) + " are"
	}
	return "Of " + words.Plural(int64(b.Count), "budget") + ", " + near + " at 80% or more. The fullest is " + b.Fullest.ID + ", with " + use + "."
}
