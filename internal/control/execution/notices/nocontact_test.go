package notices

import (
	"fmt"
	"testing"

	"andon/internal/control/execution/preview"
	"andon/internal/domain/execution/notice/thread"
	"andon/order"
)

func TestTold_OneRowForCustomersWithoutContact(t *testing.T) {
	affected := map[string]float64{"acme": 0.2, "globex": 0.1, order.EvalOrg: 0}
	for i := range 14 {
		affected[fmt.Sprint("org-", i)] = 0.05
	}
	c := new(Service)
	stop := &thread.Restriction{ID: "c-1"}
	c.records.want(stop).orgs = &preview.Orgs{Shares: affected}
	list := &toldList{
		topic: &topic{dir: &directory{orgs: map[string][]string{"acme-desk": {"acme"}}}},
		byOrg: map[string][]addressed{"globex": nil}, // An operator has written to its address.
	}
	list.Restrictions = []*thread.Restriction{stop}
	rows := c.listWithoutContact(list)
	if len(rows) != 1 || rows[0].Name != "14 customers have no contact" || rows[0].WithoutContact != 14 {
		t.Errorf("the rows are %+v", rows)
	}
}
