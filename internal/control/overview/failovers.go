package overview

import (
	"strings"

	"andon/api"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/order"
)

// failovers notes the models that have failed over, and returns an item for each.
func (m *maker) failovers(models []api.Model) (out []api.WaitingItem) {
	for _, model := range models {
		f := model.Failover
		if f == nil {
			continue
		}
		m.out.Failovers = append(m.out.Failovers, *f)
		trial := "is its next request"
		if f.NextTrial.After(m.now) {
			trial = "is at " + f.NextTrial.UTC().Format("15:04:05 UTC")
		}
		says := "Affected requests for model " + words.Join(" version ", f.Model, f.Version) + " try the fallback " + f.Fallback +
			", because " + order.DescribeCause(f.Cause) + `. "` + words.Command("requests", "--model", f.Model) + `" shows whether they are served. The next trial ` + trial
		out = append(out, api.WaitingItem{
			Kind:    "failover",
			ID:      f.Model,
			Late:    true,
			Yours:   m.may(ops.RetryModel.Spec),
			Says:    says,
			Details: "Gateways: " + strings.Join(words.FewItems(f.Gateways, 5), ", "),
			Action:  words.RetryModel.On(f.Model),
			Route:   ops.RetryModel.Spec.RequestLine(f.Model),
		})
	}
	return out
}
