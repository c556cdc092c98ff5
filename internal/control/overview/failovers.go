package overview

import (
	"net/url"
	"strings"

	"andon/api"
	"andon/internal/lib/words"
	"andon/order"
)

// failovers notes the models that have failed over, and returns an item for each.
func (m *maker) failovers() (out []api.WaitingItem, err error) {
	var got api.ModelList
	err = m.read("/models", &got)
	for _, model := range got.Models {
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
		out = append(out, api.WaitingItem{Kind: "failover", ID: f.Model, Late: true, Yours: m.may("model.retry"),
			Says:    says,
			Details: "Gateways: " + strings.Join(words.FewItems(f.Gateways, 5), ", "),
			Action:  words.RetryModel.On(f.Model), Route: "POST /api/v1/models/" + url.PathEscape(f.Model) + "/retry"})
	}
	return out, err
}
