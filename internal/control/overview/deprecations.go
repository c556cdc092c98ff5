package overview

import (
	"time"

	"andon/api"
	"andon/internal/domain/monitoring/problem"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// When a model's deprecation date is shown.
const (
	deprecationNotice = 30 * 24 * time.Hour // before the date, as a chore
	deprecationUrgent = 7 * 24 * time.Hour  // before and after it; a model that works for longer has a wrong date
)

// recentUse is how long a model counts as in use after its last request. It spans a weekend.
const recentUse = 3 * 24 * time.Hour

// listDeprecations returns an item for each model in use whose deprecation date is near.
func (m *maker) listDeprecations(models []api.Model) (items []api.WaitingItem) {
	for _, model := range models {
		date, err := time.Parse(time.DateOnly, model.DeprecationDate)
		left := date.Sub(m.now)
		isInUse := len(model.Routes) > 0 && m.now.Sub(model.Routes[0].UsedAt) < recentUse
		if err != nil || !isInUse || left > deprecationNotice || left < -deprecationUrgent {
			continue
		}
		summary := "Model " + model.Name + " is in use, and its provider may withdraw it on " + model.DeprecationDate
		if left < 0 {
			summary = "Model " + model.Name + " is in use, and its provider was due to withdraw it on " + model.DeprecationDate
		}
		item := api.WaitingItem{
			Kind:   problem.Deprecation.Name,
			ID:     model.Name,
			Chore:  left > deprecationUrgent,
			Yours:  m.acts(),
			Says:   summary,
			Action: words.ListModels.With(),
			Route:  ops.ListModels.Spec.RequestLine(),
		}
		setEffect(&item, summary, ". ", "The date is from the price table. Check it with the provider, and move the callers to another model")
		items = append(items, item)
	}
	return items
}
