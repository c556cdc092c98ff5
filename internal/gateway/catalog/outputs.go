package catalog

import (
	"cmp"
	"slices"

	"andon/internal/gateway/output"
	"andon/internal/lib/slicesx"
	"andon/order"
)

// OutputKey names the counter of the model's output tokens. Versions and fine-tunes count under their configured model.
func (m *Model) OutputKey() output.Key {
	if m.Index == 0 {
		return output.Key{Upstream: m.Upstream}
	}
	return output.Key{Upstream: m.Upstream, Model: m.Name}
}

// FindSecondOutputKey returns the key for the tokens that a response of m reports for another model, such as an advisor.
func (m *Model) FindSecondOutputKey(name string) output.Key {
	other := m.findSecond(name)
	if other == nil || other.Upstream != m.Upstream {
		return output.Key{Upstream: m.Upstream}
	}
	return other.OutputKey()
}

// ListOutputs returns a row without counts for each configured model at each of its upstreams.
func (k *Catalog) ListOutputs() []order.ModelOutput {
	var rows []order.ModelOutput
	for _, m := range k.Models {
		var own []order.ModelOutput
		own = addUpstreamName(own, m.Upstream, m.Name, m.UpstreamModel)
		own = addUpstreamName(own, m.Upstream, m.Name, m.versionModel)
		for _, listed := range m.Versions {
			own = addUpstreamName(own, cmp.Or(listed.Upstream, m.Upstream), m.Name, listed.UpstreamModel)
		}
		rows = append(rows, own...)
	}
	return rows
}

// addUpstreamName adds what an upstream calls a model to that model's rows.
func addUpstreamName(rows []order.ModelOutput, upstream, model, name string) []order.ModelOutput {
	if upstream == "" {
		return rows
	}
	i := slices.IndexFunc(rows, func(row order.ModelOutput) bool { return row.Upstream == upstream })
	if i < 0 {
		return append(rows, order.ModelOutput{Upstream: upstream, Model: model, Names: []string{name}})
	}
	rows[i].Names = slicesx.AppendUnique(rows[i].Names, name)
	return rows
}
