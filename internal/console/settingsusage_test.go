package console

import (
	"strings"
	"testing"

	"andon/api"
	"andon/order"
)

func TestProviders_HealthyNeedsServedRequestsAndNoOutage(t *testing.T) {
	t.Parallel()
	servedEarlier := map[string]int64{order.OutcomeServed: 10, order.OutcomeFallback: 90}
	for _, tc := range []struct {
		what     string
		model    api.Model
		outcomes map[string]int64
		want     string
	}{
		{"it serves", api.Model{}, map[string]int64{order.OutcomeServed: 100}, "Healthy"},
		{"a failover hides its failures", api.Model{Failover: &api.Failover{}}, servedEarlier, "Unhealthy"},
		{"retries hide its failures", api.Model{Outage: &api.Outage{State: api.OutageFailedOver}}, servedEarlier, "Unhealthy"},
		{"it was stopped in an outage", api.Model{Outage: &api.Outage{State: api.OutageStopped}}, servedEarlier, "Unknown"},
		{"every client gave up", api.Model{}, map[string]int64{order.OutcomeClientGone: 100}, "Unknown"},
	} {
		model := tc.model
		model.Name = "sim-large"
		model.Upstream = "sim"
		model.Wire = "openai"
		a := answers{
			"/overview":           api.Overview{},
			"/models":             api.ModelList{Models: []api.Model{model}},
			"/usage":              api.Usage{Since: night, Rows: []api.UsageRow{{Name: model.Name, Requests: 100, Outcomes: tc.outcomes}}},
			"/models/corrections": "{}",
		}
		page := a.page(t, "/settings/models")
		if !strings.Contains(page, "% "+tc.want) {
			t.Errorf("%s: want %s in: %s", tc.what, tc.want, page)
		}
	}
}
