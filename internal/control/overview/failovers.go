package overview

import (
	"slices"
	"strings"

	"andon/api"
	"andon/internal/domain/monitoring/problem"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/order"
)

// failovers notes the models that have failed over, and returns an item for each. If the item of an outage already
// reports the failover, that outage gets a hint instead.
func (m *maker) failovers(models []api.Model) (out []api.WaitingItem) {
	for _, model := range models {
		f := model.Failover
		if f == nil {
			continue
		}
		m.out.Failovers = append(m.out.Failovers, *f)
		if model.Outage != nil && model.Outage.Stop != "" {
			continue // No request tries a stopped model, so ending its failover would change nothing.
		}
		trial := "is the model's next request"
		if f.NextTrial.After(m.now) {
			trial = "is at " + f.NextTrial.UTC().Format("15:04:05 UTC")
		}
		name := words.Join(" version ", f.Model, f.Version)
		if outage := m.findFailedOverOutage(f.Model); outage != nil {
			hint := api.Step{Says: "the next trial of " + name + " " + trial + ". To end the failover now", Action: words.RetryModel.On(f.Model)}
			outage.Hints = append(slices.Clip(outage.Hints), hint)
			continue
		}
		summary := "Affected requests for model " + name + " try the fallback " + f.Fallback + ", because " + order.DescribeCause(f.Cause)
		says := summary + `. "` + words.Command("requests", "list", "--model", f.Model) + `" shows whether they are served. The next trial ` + trial
		out = append(out, api.WaitingItem{
			Kind:    problem.Failover.Name,
			ID:      f.Model,
			Late:    true,
			Yours:   m.may(ops.RetryModel.Spec),
			Says:    says,
			Summary: summary,
			Details: "The next trial " + trial + ". Gateways: " + strings.Join(words.FewItems(f.Gateways, 5), ", "),
			Action:  words.RetryModel.On(f.Model),
			Route:   ops.RetryModel.Spec.RequestLine(f.Model),
		})
	}
	return out
}

// findFailedOverOutage returns a model's listed outage if it says that gateways fail over, or nil.
func (m *maker) findFailedOverOutage(model string) *api.Outage {
	for i := range m.out.Outages {
		outage := &m.out.Outages[i]
		if outage.Model == model && outage.State == api.OutageFailedOver {
			return outage
		}
	}
	return nil
}
