package traffic

import (
	"testing"

	"andon/api"
	"andon/order"
)

func TestGatherPage_AddsUpUncheckedResponses(t *testing.T) {
	t.Parallel()
	ask := order.RequestsAsk{Declined: true, Limit: 5}
	m, err := gatherPage(ask, 3, func(_ *order.RequestsAsk, add func(*order.Requests)) ([]api.MissingRecord, error) {
		acceptAnswer(&ask, &order.Requests{Total: 7, Unchecked: new(int64(2))}, add)
		acceptAnswer(&ask, &order.Requests{Total: 1, Unchecked: new(int64(3))}, add)
		return nil, nil
	})
	if err != nil || m.Total != 8 || m.Unchecked != 5 {
		t.Errorf("%+v, %v", m, err)
	}
}

func TestAddGroups_CountsEachUserOnce(t *testing.T) {
	t.Parallel()
	var reach api.ChangeReach
	addGroups(&reach, []order.ChangeGroup{
		{Org: "globex", Model: "large", Requests: 1, Users: []string{"a"}},
		{Org: "acme", Model: "large", Requests: 2, Users: []string{"a", "b"}},
		{Org: "acme", Model: "small", Requests: 3, Users: []string{"a"}},
	})
	if reach.Users != 3 || reach.Customers != 2 || reach.Orgs[0] != (api.AffectedOrg{Org: "acme", Requests: 5, Users: 2}) {
		t.Errorf("%+v", reach)
	}
}
