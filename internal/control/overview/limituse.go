package overview

import (
	"andon/api"
	"andon/correction"
	"andon/internal/domain/monitoring/limitalert"
	"andon/internal/domain/monitoring/problem"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// limits returns an item for each limit that refuses its one caller, and a chore for each one that refuses some of many,
// because a free tier is always exhausted for somebody. It also sums up the budgets.
func (m *maker) limits() (out []api.WaitingItem, err error) {
	got, err := read(m, ops.Call(ops.ListLimits))
	for i := range got.Limits {
		limit := &got.Limits[i]
		if limit.Params.Window == correction.Month {
			m.countBudget(limit)
		}
		if limit.Usage.Exhausted == 0 {
			continue
		}
		item := api.WaitingItem{Kind: problem.Limit.Name, ID: limit.ID, Action: limit.Raise, Route: ops.CreateCorrection.Spec.RequestLine()}
		item.Says = "Limit " + limit.ID + " is used up: " + limit.Title
		item.Details = limit.Usage.Describe(limit.Params) + ", so it refuses requests"
		item.Late = !limit.IsShadow
		if limit.IsShadow {
			item.Details = limit.Usage.Describe(limit.Params) + ", but it is in shadow mode and refuses nothing"
		}
		if limit.IsPerCaller {
			item = api.WaitingItem{Kind: problem.SharedLimit.Name, ID: limit.ID, Route: ops.GetCorrection.Spec.RequestLine(limit.ID)}
			item.Says = "Limit " + limit.ID + " is used up for " + words.Number(int64(limit.Usage.Exhausted)) + " of " + words.Plural(int64(limit.Usage.Callers), "caller")
			item.Details = limit.Title
			item.Action = words.ShowCorrection.On(limit.ID)
		}
		out = append(out, item)
	}
	return out, err
}

// countBudget adds a budget to the overview's summary.
func (m *maker) countBudget(limit *api.ActiveLimit) {
	if m.out.Budgets == nil {
		m.out.Budgets = new(api.BudgetSummary)
	}
	budgets := m.out.Budgets
	budgets.Count++
	share := limit.Usage.Used / limit.Usage.Limit
	if share >= limitalert.WarningShare {
		budgets.Near++
	}
	if budgets.Fullest == nil || share > budgets.Fullest.Usage.Used/budgets.Fullest.Usage.Limit {
		budgets.Fullest = limit
	}
}
