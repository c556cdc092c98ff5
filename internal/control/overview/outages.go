package overview

import (
	"slices"

	"andon/api"
	"andon/internal/domain/monitoring/outage"
	"andon/internal/domain/monitoring/problem"
	"andon/internal/ops"
)

// models returns an item for each failing or returned model whose case is not listed, and then one for each other failover
// and each unlisted model.
func (m *maker) models() (out []api.WaitingItem, err error) {
	got, err := read(m, ops.Call(ops.ListModels))
	m.out.Recent = got.Recent
	for _, state := range []string{api.OutageFailing, api.OutageFailedOver, api.OutageBack} { // Callers of the first kind get errors.
		for _, model := range got.Models {
			if model.Outage != nil && model.Outage.State == state {
				m.out.Outages = append(m.out.Outages, *model.Outage)
			}
		}
	}
	for _, o := range m.out.Outages {
		if o.Case != "" && slices.ContainsFunc(m.out.Waiting, func(t api.WaitingItem) bool { return t.Case == o.Case }) {
			continue
		}
		item := api.WaitingItem{
			Kind:    problem.Outage.Name,
			ID:      o.Model,
			Late:    true,
			Yours:   m.acts(),
			Says:    o.Says,
			Summary: "Model " + outage.Headline(o.Model, o.Cause),
			Step:    o.Step,
			Action:  o.Step.Action,
			Route:   ops.ListModels.Spec.RequestLine(),
		}
		if o.IsBack() {
			item.Late = false
			item.Summary = "Model " + outage.BackHeadline(o.Model)
		}
		if o.Case != "" {
			item.Says += " (case " + o.Case + ")"
		}
		if o.State == api.OutageFailing {
			m.noteHarm(&item)
		}
		m.noteOutage(&item, &o)
		out = append(out, item)
	}
	return slices.Concat(out, m.failovers(got.Models), m.listDeprecations(got.Models), m.listUnlisted()), err
}
