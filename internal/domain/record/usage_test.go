package record

import (
	"fmt"
	"testing"

	"andon/correction"
	"andon/internal/domain/spend"
	"andon/order"
)

func TestUsage_TruncatesRowsButNotTheTotal(t *testing.T) {
	calls := someRequests(3000)
	for i := range calls {
		calls[i].Request.Org = fmt.Sprint("org-", min(i, 2500))
	}
	r := New(Config{Boot: "r-1-", Now: fixed}, names)
	fill(r, calls)
	u := r.Requests(&order.RequestsAsk{Usage: &order.UsageAsk{By: "org"}}).Usage
	var total int64
	for _, n := range u.Total.Outcomes {
		total += n
	}
	if !u.Truncated || len(u.Rows) != order.MaxUsageRows || u.Rows[0].Name != "org-2500" || total != 3000 {
		t.Errorf("truncated %v, %d rows, first %+v, total %d", u.Truncated, len(u.Rows), u.Rows[0], total)
	}
}

func TestUsage_UnknownCosts(t *testing.T) {
	for name, tc := range map[string]struct {
		call             Call
		priced, unpriced int64
	}{
		"served":                   {Call{Input: 5, Output: 5}, 1, 0},
		"no usage reported":        {Call{}, 0, 1},
		"cut before usage arrived": {Call{Outcome: Cut, Output: 5}, 0, 1},
		"refused":                  {Call{Outcome: Refused}, 0, 0},
		"rejected by the provider": {Call{Unused: true}, 0, 0},
		"counts tokens":            {Call{Counts: true, Input: 5}, 0, 0},
	} {
		r := New(Config{Boot: "r-1-", Now: fixed, Tariff: func(_, _, _ string) spend.Tariff { return spend.Tariff{Price: &order.Price{InputPerM: 1}} }}, names)
		c := tc.call
		c.ID, c.Name, c.At, c.Request = "r-1-1", "large", noon, correction.Request{Generates: true, Brings: true}
		fill(r, []Call{c})
		sum, cost := r.Requests(&order.RequestsAsk{Usage: &order.UsageAsk{}}).Usage.Total, r.Requests(&order.RequestsAsk{}).Requests[0].Cost
		if sum.Priced != tc.priced || sum.Unpriced != tc.unpriced || (cost != nil) != (tc.priced > 0) {
			t.Errorf("%s: %+v, cost %v", name, sum, cost)
		}
	}
}
