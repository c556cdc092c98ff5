package overview

import (
	"slices"

	"andon/api"
	"andon/internal/domain/monitoring/outage"
	"andon/internal/ops"
)

// models returns an item for each model that is failing, and then one for each other failover.
func (m *maker) models() (out []api.WaitingItem, err error) {
	got, err := read(m, ops.Call(ops.ListModels))
	for _, state := range []string{api.OutageFailing, api.OutageFailedOver} { // Callers of the first kind get errors.
		for _, model := range got.Models {
			if model.Outage != nil && model.Outage.State == state {
				m.out.Outages = append(m.out.Outages, *model.Outage)
			}
		}
	}
	for _, o := range m.out.Outages {
		item := api.WaitingItem{
			Kind:    "outage",
			ID:      o.Model,
			Late:    true,
			Yours:   m.acts(),
			Says:    o.Says,
			Summary: "Model " + outage.Headline(o.Model, o.Cause),
			Step:    o.Step,
			Action:  o.Step.Action,
			Route:   ops.ListModels.Spec.RequestLine(),
		}
		if o.Case != "" {
			item.Says += " (case " + o.Case + ")"
		}
		out = append(out, item)
	}
	return append(out, m.failovers(got.Models)...), err
}

// isListedAsOutage reports whether an outage's item already stands for a case.
func (m *maker) isListedAsOutage(k *api.TriageCase) bool {
	return slices.ContainsFunc(m.out.Outages, func(o api.Outage) bool { return o.Case == k.ID })
}

// describeOutageCase makes the item of a case say what has become of its outage.
func describeOutageCase(item *api.WaitingItem, o *api.Outage) {
	if o == nil || o.Step == nil {
		return
	}
	item.Says = "Case " + item.ID + ": " + o.Says
	item.Summary = item.Says
	item.Title = o.Says
	item.Step = o.Step
	item.Action = o.Step.Action
}
