package fleet

import (
	"strconv"

	"andon/api"
	"andon/internal/control/state"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// viewRecentRequestsFor returns what all callers got. Spend, organizations and the names that callers have written are
// only for those who may read traffic. The caller holds mu.
func (c *Service) viewRecentRequestsFor(op *state.Operator) *api.RecentRequests {
	v := c.viewRecentRequests()
	if op.MayCall(ops.GetTraffic.Spec) != nil {
		v.Spend = 0
		v.Unlisted = nil
	}
	v.Says = describeRecentRequests(v)
	return v
}

// describeRecentRequests returns a line such as "Last 5 minutes: 120 requests, 2 errors, $0.31 spent".
func describeRecentRequests(v *api.RecentRequests) string {
	if v.Total() == 0 {
		return "No requests were reported in the last 5 minutes"
	}
	says := "Last 5 minutes: " + words.Plural(v.Total(), "request") + ", " + words.Plural(v.Failed, "error")
	if v.Declined > 0 {
		says += ", " + words.Number(v.Declined) + " declined by the model"
	}
	if v.Refused > 0 {
		says += ", " + words.Number(v.Refused) + " refused"
	}
	switch {
	case v.Spend >= 0.01:
		says += ", " + words.Dollars(strconv.FormatFloat(v.Spend, 'f', 2, 64)) + " spent"
	case v.Spend > 0:
		says += ", under $0.01 spent"
	}
	return says
}
